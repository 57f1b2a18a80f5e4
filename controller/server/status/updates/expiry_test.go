package updates_test

import (
	"testing"

	"volant/controller/report/record"
	"volant/wire"
)

func TestChangesOfPackagesExpireEarlierAnswers(t *testing.T) {
	s := newSite(t)
	hosts := []host{{Host: "a"}, {Host: "b"}, {Host: "c"}, {Host: "d"}, {Host: "e"}}
	changed := wire.Change{Kind: wire.ChangePackage, Name: "openssl"}
	install := func(job string, daysAgo int) {
		run := s.run(job, daysAgo, hosts...)
		run.Lines = []record.Line{
			&record.Changes{Host: "a", Set: 1, Changes: []wire.Change{changed}},
			&record.Changes{Host: "b", Set: 1},
			&record.Changes{Host: "c", NotUndoable: "undo is off", Command: "dnf -y downgrade openssl"},
			&record.Undone{Host: "d", Items: []wire.UndoItem{{Change: changed}}},
			&record.Changes{Host: "e", Changes: []wire.Change{{Kind: wire.ChangeFile, Name: "/etc/motd"}}},
		}
		s.index(run)
	}
	const current, expired = " [up_to_date]", " [unknown] a later run may have changed packages without asking the host"

	s.ask("infra/patch", 5, hosts...)
	install("infra/site", 6)
	install("shop/deploy", 4) // its hosts may be other machines
	s.wantHosts("a"+current, "b"+current, "c"+current, "d"+current, "e"+current)
	install("infra/site", 3)
	s.wantHosts("a"+expired, "b"+expired, "c"+expired, "d"+expired, "e"+current)
}
