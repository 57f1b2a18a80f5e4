package record

import "testing"

func TestHostThatNeverAnsweredIsUnreachableDespiteIgnoreUnreachable(t *testing.T) {
	hosts := []string{"down", "returned", "rebooted", "delegating"}
	end := &End{}
	for _, host := range hosts {
		end.Hosts = append(end.Hosts, &HostRecap{Host: host, OK: 2, Ignored: 1})
	}
	b := NewBuilder(&Summary{Run: &Run{}})
	for _, l := range []Line{
		&Play{Hosts: hosts},
		&Task{ID: 1, Action: "ping"}, &Result{Task: 1, Host: "down", Outcome: "u"}, &Outcomes{Task: 1, Outcomes: "uu.s"},
		&Task{ID: 2, Action: "shell"}, &Outcomes{Task: 2, Outcomes: "s.us"},
		&Task{ID: 3, Action: "ansible.builtin.debug"}, &Outcomes{Task: 3, Outcomes: "...."},
		&Task{ID: 4, Action: "ping", Delegate: "other"}, &Outcomes{Task: 4, Outcomes: "...u"},
		end,
	} {
		b.Line(l)
	}
	for _, h := range b.Report().Recaps() {
		if unreachable := h.State() == StateUnreachable; unreachable != (h.Host == "down") {
			t.Errorf("%s is %s", h.Host, h.State())
		}
	}
}

func TestHostThatMissesItsLastTasksIsLost(t *testing.T) {
	for outcomes, want := range map[string]bool{".uss": true, "..uu": true, "...u": false, ".uu.": false} {
		b := NewBuilder(&Summary{Run: &Run{}})
		b.Line(&Play{Hosts: []string{"a"}})
		for i, action := range []string{"ping", "copy", "shell", "ansible.builtin.shell"} {
			b.Line(&Task{ID: uint64(i + 1), Action: action})
			b.Line(&Result{Task: uint64(i + 1), Host: "a", Outcome: outcomes[i : i+1]})
			b.Line(&Outcomes{Task: uint64(i + 1), Outcomes: outcomes[i : i+1]})
		}
		b.Line(&End{Hosts: []*HostRecap{{Host: "a", OK: 2, Changed: 1, Ignored: 1}}})
		if h := b.Report().Recaps()[0]; h.IsUnreachable() != want || h.NeverReached {
			t.Errorf("%s: expected lost to be %t, got %+v", outcomes, want, h)
		}
	}
}
