package updatecheck

import (
	"testing"

	"volant/controller/record"
	"volant/internal/updates"
)

func TestHostWithPlannedUpgradeIsNotUpToDate(t *testing.T) {
	c := New(func(record.Line) {}, nil, true)
	c.Upgradable("planned")
	for _, test := range []struct {
		host    string
		pending []updates.Update
		known   bool
	}{
		{"planned", nil, false},
		{"planned", []updates.Update{{Name: "tool", Blocked: updates.Held}}, false},
		{"planned", []updates.Update{{Name: "tool"}}, true},
		{"other", nil, true},
	} {
		answer := updates.Packages{Status: updates.Status{Known: true}, Updates: test.pending}
		if got := c.checkAgainstPlan(test.host, answer); got.Known != test.known {
			t.Errorf("%s with %v: expected known to be %v, got %+v", test.host, test.pending, test.known, got)
		}
	}
}
