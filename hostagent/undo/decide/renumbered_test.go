package decide

import (
	"testing"

	"volant/wire"
)

func TestRenumberedAccountStaysWithItsFiles(t *testing.T) {
	user := Key{Kind: wire.ChangeUser, Name: "app"}
	group := Key{Kind: wire.ChangeGroup, Name: "app"}
	for conflict := range 4 {
		h := &Host{Items: []Item{
			{Key: group, Renumbered: true},
			{Key: user, Renumbered: true, Requires: []Key{group}},
			{Key: Key{Kind: wire.ChangeFile, Name: "/srv/a"}, Requires: []Key{user}},
			{Key: Key{Kind: wire.ChangeFile, Name: "/opt/b"}, Requires: []Key{group}},
		}}
		h.Items[conflict].Obstacle = &Action{Status: wire.UndoConflict}

		for i, action := range Decide(h).Items {
			if action.Verb != Keep {
				t.Errorf("conflict in %v: expected %v to stay, got %+v", h.Items[conflict].Key, h.Items[i].Key, action)
			}
		}
	}
}
