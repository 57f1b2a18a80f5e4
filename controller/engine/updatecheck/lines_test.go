package updatecheck

import (
	"testing"

	"volant/internal/updates"
)

func TestIncompleteListsCannotShowThatNoUpdateIsPending(t *testing.T) {
	for _, test := range []struct {
		pending []updates.Update
		reason  string
	}{
		{nil, "frozen"},
		{[]updates.Update{{Name: "tool", Blocked: updates.Held}}, "frozen"},
		{[]updates.Update{{Name: "tool"}}, ""},
	} {
		known := updates.Status{Known: true}
		got := answersOf(&updates.Report{Packages: updates.Packages{Status: known, Security: known, Incomplete: "frozen", Updates: test.pending}})
		if got.Updates.Known != (test.reason == "") || got.Updates.Reason != test.reason || !got.Security.Known {
			t.Errorf("%v: expected the reason %q, and known security updates, got %+v", test.pending, test.reason, got)
		}
	}
}
