package summary

import (
	"strings"
	"testing"

	"volant/controller/report/record"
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

func TestPreviewDoesNotPromiseToPurgeData(t *testing.T) {
	data := item(wire.UndoRestored, wire.ChangeFile, "/var/lib/app", "", "data")
	u := &record.Undone{Items: []wire.UndoItem{with(data, wire.UndoPurged, "")}}

	preview := Text(u, Style{Check: true, Format: "%s %s"})
	if !strings.HasPrefix(preview, "may purge file /var/lib/app\n") || !strings.Contains(preview, "stay unless") {
		t.Errorf("expected the preview to say that the file may stay, got:\n%s", preview)
	}
	if got := Text(u, Style{Format: "%s %s"}); got != "purged file /var/lib/app\n" {
		t.Errorf("expected a definite result, got:\n%s", got)
	}
}
