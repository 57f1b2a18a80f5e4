package undo

import (
	"testing"
	"time"

	"volant/hostagent/undo/decide"
	"volant/wire"
)

func TestNewGroupStaysForANewerUnit(t *testing.T) {
	for _, c := range []struct {
		file, setting string
		runAge        time.Duration
		stays         bool
	}{
		{"app.service", "Group=web", time.Hour, true},
		{"app.service.d/local.conf", "SupplementaryGroups = adm \\\n web", time.Hour, true},
		{"app.service", "Group=web", -time.Hour, false},
		{"app.service", "#Group=web\nDescription=web\nUser=web", time.Hour, false},
	} {
		h := newHost(t)
		h.put(c.file, "[Service]\n"+c.setting+"\n")
		p := &plan{sim: &undoer{}, index: map[subject]int{{wire.ChangeGroup, "web"}: 0}}
		p.host.Items = []decide.Item{{Key: decide.Key{Kind: wire.ChangeGroup, Name: "web"}, New: true}}

		addUnitAccounts(p, h.root, time.Now().Add(-c.runAge))
		if got := p.host.Items[0].Obstacle; (got != nil) != c.stays {
			t.Errorf("%+v: expected the group to stay: %v, got %+v", c, c.stays, got)
		}
	}
}
