package undo

import (
	"slices"
	"testing"

	"volant/controller/change"
	"volant/wire"
)

func TestLaterCommandsCountForARelease(t *testing.T) {
	for _, c := range []struct {
		file             string
		readsOnly, mixed bool
	}{{"/srv/current", false, true}, {"/srv/current", true, false}, {"/etc/motd", false, false}} {
		h := &hostPlan{steps: []change.Step{{Changes: []wire.Change{{Kind: wire.ChangeFile, Name: c.file, Before: "link"}}}}}
		command := change.Step{Command: "drop table carts", ReadsOnly: c.readsOnly, Changes: []wire.Change{{Kind: wire.ChangeProgram}}}
		h.addLater("later", &hostPlan{steps: []change.Step{command}})
		if got := h.laterMigration(); (got != "") != c.mixed {
			t.Errorf("%+v: got the reason %q", c, got)
		}
		if got := h.removedNames(); slices.Contains(got, "carts") == c.readsOnly {
			t.Errorf("%+v: got the names %q", c, got)
		}
	}
}
