package lockout

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/lockout/gate"
)

func TestRestartedBridgeGetsItsVLANsBack(t *testing.T) {
	const (
		show   = "bridge -json -compressvlans vlan show"
		native = `"flags":["PVID","Egress Untagged"]`
	)
	f := newFakeHost(t)
	for _, link := range []string{"br0", "tap0/master", "gone/master"} {
		f.must(os.MkdirAll(f.path("/sys/class/net", link, "bridge"), 0o755))
		f.must(os.WriteFile(f.path("/sys/class/net", link, "bridge/vlan_filtering"), []byte("1\n"), 0o644))
	}
	f.answer(map[string]string{show: `[
		{"ifname":"br0","vlans":[{"vlan":1,` + native + `},{"vlan":10,"vlanEnd":20}]},
		{"ifname":"tap0","vlans":[{"vlan":10,` + native + `}]},
		{"ifname":"gone","vlans":[{"vlan":11}]}]`})
	before := f.readLive(t.Context())

	f.must(os.RemoveAll(f.path("/sys/class/net/gone")))
	f.answer(map[string]string{show: `[
		{"ifname":"br0","vlans":[{"vlan":1,` + native + `}]},
		{"ifname":"tap0","vlans":[{"vlan":1,` + native + `},{"vlan":30}]}]`})
	before.restore(t.Context(), map[string]bool{gate.Network: true})
	want := []string{
		"bridge vlan add dev br0 self vid 10-20",
		"bridge vlan del dev tap0 vid 1",
		"bridge vlan add dev tap0 vid 10 pvid untagged",
	}
	if diff := cmp.Diff(want, f.ran("bridge vlan")); diff != "" {
		t.Errorf("commands (-want +got):\n%s", diff)
	}
}
