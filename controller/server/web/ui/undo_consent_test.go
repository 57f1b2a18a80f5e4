package ui

import (
	"strings"
	"testing"

	"volant/controller/server/model"
)

func TestUndoFormHasNoDefaultAboutMixedHosts(t *testing.T) {
	exact := &undoPreview{Exact: []string{"db"}}
	both := &undoPreview{Exact: []string{"db"}, Mixed: leftoverGroups{Hosts: []string{"app"}}}
	mixed := &undoPreview{Mixed: leftoverGroups{Hosts: []string{"app"}}}
	for _, c := range []struct {
		preview         *undoPreview
		choice, allowed string
		refused         bool
	}{
		{exact, "", "", false},
		{both, "", "", true},
		{both, withoutMixed, "", false},
		{both, "1", "app", false},
		{both, "2", "", true},
		{mixed, withoutMixed, "", true},
		{mixed, "1", "app", false},
	} {
		page := &undoPage{Preview: c.preview, Options: model.Options{Undo: &model.Undo{}}}
		err := page.readConsent(c.choice)
		if u := page.Options.Undo; (err != nil) != c.refused || !u.Exact || strings.Join(u.AllowMixed, " ") != c.allowed {
			t.Errorf("%q for %+v: expected %q and refused = %t, got %+v and %v", c.choice, c.preview, c.allowed, c.refused, u, err)
		}
	}
}
