package servers_test

import (
	"cmp"
	"flag"
	"testing"
)

var older = flag.String("servers.older", "", "the volant that TestRollingUpgrade begins with; default: this one")

// TestRollingUpgrade upgrades one server while the other has a run. Both take runs afterwards.
func TestRollingUpgrade(t *testing.T) {
	slow(t)
	s := newSite(t, 1, retried)
	s.program = cmp.Or(*older, program("volant"))
	a, b := s.add(), s.add()
	a.serve("drain")
	held, release := a.askHeld("site")
	a.kill(false)
	s.program = program("volant")
	a.start()
	a.serve("undrain")
	release()
	if q := s.ends(held, "changed"); q.server != b.id || q.retry != 0 {
		t.Errorf("the run during the upgrade: %+v", q)
	}
	for drained, other := range map[*node]*node{a: b, b: a} {
		drained.serve("drain")
		q := s.ends(drained.ask("site"), "changed")
		if s.must(drained.call("/runs/"+q.run, "", nil)); q.server != other.id {
			t.Errorf("a drained server ran %+v", q)
		}
		drained.serve("undrain")
	}
}
