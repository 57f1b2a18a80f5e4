package summary

import (
	"strings"
	"testing"

	"volant/controller/record"
	"volant/wire"
)

func TestAdviceNamesWhatStays(t *testing.T) {
	upgrade := item(wire.UndoNotReversed, wire.ChangePackage, "a", "1", "2")
	removal := item(wire.UndoNotReversed, wire.ChangePackage, "b", "1", "")
	withoutPurge := item(wire.UndoNotReversed, wire.ChangePackage, "c", "1", "configuration files only")
	command := item(wire.UndoNotReversed, wire.ChangeProgram, "migrate", "", "")
	for want, items := range map[string][]wire.UndoItem{
		"Upgrades stay.":                                               {upgrade},
		"Package removals stay.":                                       {removal, withoutPurge},
		"Upgrades and the effects of commands stay.":                   {upgrade, command},
		"Upgrades, package removals and the effects of commands stay.": {upgrade, removal, command},
	} {
		if got := RollbackAdvice([]*record.Undone{{Items: items}}); !strings.HasPrefix(got, want) {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}

func TestChangedExpiryDateIsNamed(t *testing.T) {
	const expires = ", account expires 2026-01-01"
	for want, states := range map[string][2]string{
		"password":                    {"set" + expires, "locked" + expires},
		"expiry date of":              {"none" + expires, "none"},
		"password and expiry date of": {"set", "set" + expires},
	} {
		if got := Noun(item(wire.UndoRestored, wire.ChangePassword, "ann", states[0], states[1])); got != want {
			t.Errorf("%q: expected %q, got %q", states, want, got)
		}
	}
}
