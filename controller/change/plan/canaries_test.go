package plan

import (
	"maps"
	"testing"
)

func TestLaterHostsConflictWithCanariesOfTheirPlatform(t *testing.T) {
	for name, c := range map[string]struct {
		other Binding
		want  bool
	}{
		"newer":          {Binding{Hosts: "2", Platform: "debian", Packages: "a 1 3"}, true},
		"same":           {Binding{Hosts: "2", Platform: "debian", Packages: "a 0 2"}, false},
		"second canary":  {Binding{Hosts: "1-2", Platform: "debian", Packages: "a 1 3"}, false},
		"other platform": {Binding{Hosts: "2", Platform: "ubuntu", Packages: "a 1 3"}, false},
		"named version":  {Binding{Hosts: "2", Packages: "a 1 3"}, false},
		"held host":      {Binding{Hosts: "3", Platform: "debian", Packages: "a 1 3"}, false},
	} {
		p := &Plan{Bindings: []Binding{c.other, {Hosts: "0", Platform: "debian", Packages: "a 1 2"}}}
		p.Report.Hosts = []string{"a", "b", "c", "d"}
		if got := p.ConflictWithCanaries(map[string]bool{"a": true, "b": true, "c": false}); (got != nil) != c.want {
			t.Errorf("%s: got %+v, want a conflict: %t", name, got, c.want)
		}
	}
}

func TestOnlyExpectedRebootsCount(t *testing.T) {
	reboot := Task{Module: "ansible.builtin.reboot"}
	r := Report{Entries: []Entry{{Task: reboot, Hosts: []string{"a"}}, {Task: reboot, Hosts: []string{"b"}, Unexpected: true}}}
	if got := r.Rebooted(); !maps.Equal(got, map[string]bool{"a": true}) {
		t.Errorf("got %v, want only a", got)
	}
}
