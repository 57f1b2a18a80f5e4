package lockout

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/wire"
)

// answer replaces the output of the commands that begin with some words.
func (f *fakeHost) answer(outputs map[string]string) {
	f.runner = func(ctx context.Context, c command) ([]byte, error) {
		for prefix, out := range outputs {
			if strings.HasPrefix(strings.Join(c.args, " "), prefix) {
				f.commands = append(f.commands, c)
				return []byte(out), nil
			}
		}
		return f.runProgram(ctx, c)
	}
}

// ran returns the commands that begin with one of some words.
func (f *fakeHost) ran(prefixes ...string) (lines []string) {
	for _, c := range f.commands {
		line := strings.Join(c.args, " ")
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(line, prefix) }) {
			lines = append(lines, line)
		}
	}
	return lines
}

func restoredFile(file string) func(...string) bool {
	return func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(file, prefix) })
	}
}

func TestRestoredFileDisturbsOnlyWhatItConfigures(t *testing.T) {
	for _, c := range []struct {
		unit, file string
		want       []string
	}{
		{"wicked.service", "/etc/sysconfig/network/ifcfg-eth0", []string{"wicked ifreload all"}},
		{"network.service", scriptsDir + "ifcfg-eth0", []string{"ifdown eth0", "ifup eth0"}},
		{"systemd-networkd.service", "/etc/systemd/network/a.network", []string{"networkctl reload"}},
		{"systemd-networkd.service", "/etc/systemd/networkd.conf", []string{"systemctl restart systemd-networkd.service"}},
		{"systemd-networkd.service", "/etc/netplan/a.yaml", []string{"netplan generate", "networkctl reload"}},
		{"nftables.service", "/etc/nftables.conf", nil},
		{firewalldUnit, "/etc/firewalld/zones/public.xml", []string{"firewall-cmd --reload"}},
		{"sshd.service", "/etc/crypto-policies/config", []string{"systemctl restart sshd.service"}},
		{"ssh.socket", "/etc/ssh/sshd_config", []string{"systemctl stop ssh.socket ssh.service", "systemctl restart ssh.socket"}},
	} {
		f := newFakeHost(t)
		f.answer(map[string]string{
			"systemctl list-units": c.unit + " loaded active\n", "nft -s list": "table inet firewalld {\n}\n",
			"wicked": "", "ifup": "", "ifdown": "", "networkctl": "", "netplan": "", "firewall-cmd": "",
		})
		before := f.readLive(t.Context())
		before.armed = before
		f.must(os.MkdirAll(filepath.Dir(f.path(c.file)), 0o755))
		f.must(os.WriteFile(f.path(c.file), []byte("restored"), 0o644))

		before.reload(t.Context(), restoredFile(c.file), map[string]bool{})
		got := f.ran("systemctl restart", "systemctl stop", "wicked", "ifup", "ifdown", "networkctl", "netplan", "firewall-cmd --reload")
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("commands for %s and %s (-want +got):\n%s", c.unit, c.file, diff)
		}
	}
}

func TestArmingWarnsOfAnUnsupportedNetworkManager(t *testing.T) {
	for units, want := range map[string]string{
		"wicked.service\n":                      "",
		"ssh.service\n":                         "No supported network manager",
		"connman.service\nnetworking.service\n": "connman.service is not supported",
	} {
		f := newFakeHost(t)
		f.answer(map[string]string{"systemctl list-units": units})
		got := strings.Join(f.request(wire.LockoutArm, guardID, "run").Warnings, " ")
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("with the units %q, got the warnings %q, want %q", units, got, want)
		}
	}
}

func TestArmingRequiresSystemd(t *testing.T) {
	f := newFakeHost(t)
	f.must(os.Remove(f.path("/run/systemd/system")))
	_, err := f.serve(t.Context(), wire.LockoutRequest{Op: wire.LockoutArm, Guard: guardID, Within: duration})
	if err == nil || !strings.Contains(err.Error(), "does not run systemd") {
		t.Errorf("got the error %v, want a refusal", err)
	}
	f.wantFiles("after the refusal")
}

func TestAddressIsRemovedFromANewBridge(t *testing.T) {
	f := newFakeHost(t)
	before := f.readLive(t.Context())
	f.addresses = "3: br0    inet 192.0.2.7/24 scope global br0\n4: docker0    inet 172.17.0.1/16 scope global docker0\n"
	f.answer(map[string]string{"ip -o link show": "2: eth0: <UP> mtu 1500 master br0 state UP\n3: br0: <UP> mtu 1500\n4: docker0: <UP> mtu 1500\n"})

	before.restoreNetwork(t.Context())
	want := []string{"ip address del 192.0.2.7/24 dev br0", "ip link set dev eth0 nomaster", "ip address add 192.0.2.7/24 dev eth0"}
	if diff := cmp.Diff(want, f.ran("ip address", "ip link")); diff != "" {
		t.Errorf("commands (-want +got):\n%s", diff)
	}
}

func TestOnlyFailedLoginsOfTheRunAreReset(t *testing.T) {
	const own = "2026-01-02 03:04:05 RHOST 192.0.2.1 V\n2026-01-02 03:04:06 SVC sudo V\n"
	for _, c := range []struct {
		file, tally string
		reset       bool
	}{
		{"/etc/authselect/password-auth", own, true},
		{"/etc/motd", own, false},
		{"/etc/pam.d/sshd", "", false},
		{"/etc/pam.d/sshd", own + "2026-01-02 03:04:07 RHOST 203.0.113.9 V\n", false},
	} {
		f := newFakeHost(t)
		f.answer(map[string]string{"id -nu": "ops\n", "faillock": "ops:\nWhen Type Source Valid\n" + c.tally})
		g := &guard{host: f.host, Connection: parseConnection("192.0.2.1 4000 192.0.2.7 22")}
		removed := g.resetFailedLogins(t.Context(), restoredFile(c.file))
		if reset := len(f.ran("faillock --user ops --reset")) > 0; reset != c.reset || (removed != nil) != c.reset {
			t.Errorf("%s with %q: reset is %v and the verdict has %q, want reset = %v", c.file, c.tally, reset, removed, c.reset)
		}
	}
}

func TestSettingsThatDenyALogin(t *testing.T) {
	l := login{name: "ops", groups: []string{"ops", "domain users"}, client: parseConnection("192.0.2.1 4000 192.0.2.7 22").Client}
	for settings, want := range map[string]string{
		"permitrootlogin no":                       "",
		"denyusers o*":                             "DenyUsers",
		"denyusers ops@203.0.113.*":                "",
		"allowusers admin":                         "AllowUsers",
		"allowusers admin\nallowusers op?":         "",
		"allowusers ops@192.0.2.0/24":              "",
		"allowusers ops@203.0.113.0/24":            "AllowUsers",
		"allowusers ops@*.example.org\nusedns yes": "",
		"allowgroups domain users":                 "",
		"allowgroups wheel":                        "AllowGroups",
		"denygroups ops":                           "DenyGroups",
	} {
		if got := strings.Join(l.deniedBy(settings), ", "); got != want {
			t.Errorf("%q denies the login with %q, want %q", settings, got, want)
		}
	}
}
