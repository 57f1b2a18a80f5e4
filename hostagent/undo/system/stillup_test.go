package system

import (
	"os"
	"slices"
	"testing"
)

func TestOnlyActiveUnitsWithTheSameStartAreStillUp(t *testing.T) {
	links := t.TempDir() + "/invocation:"
	for unit, invocation := range map[string]string{"same": "1", "restarted": "2", "stopping": "1", "unlisted": "1", "started": "1", "emptied": "1"} {
		if err := os.Symlink(invocation, links+unit+".service"); err != nil {
			t.Fatal(err)
		}
	}
	const listed = `same.service loaded active running Same
restarted.service loaded active running Restarted
started.service loaded active running Started
stopping.service loaded deactivating stop Stopping
unlinked.service loaded active running Without a link
emptied.service loaded active exited Without its process
same.socket loaded active listening Socket
`
	earlier := []ServiceStatus{{Name: "started", Condition: ServiceChanging, Unit: Unit{Invocation: "1"}}}
	for _, name := range []string{"same", userScope + "same", "restarted", "stopping", "unlisted", "unlinked", "emptied", "same.socket", "unlisted.socket"} {
		earlier = append(earlier, ServiceStatus{Name: name, Condition: ServiceUp, Ports: []Port{{Number: 80}}, Unit: Unit{Invocation: "1", Resident: true}})
	}

	var names []string
	for _, s := range stillUp(earlier, listed, links) {
		names = append(names, s.Name)
		if len(s.Ports) > 0 {
			t.Errorf("expected %s without its earlier ports, got %v", s.Name, s.Ports)
		}
	}
	if want := []string{"same", "same.socket"}; !slices.Equal(names, want) {
		t.Errorf("expected %v, got %v", want, names)
	}
}
