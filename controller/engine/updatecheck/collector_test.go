package updatecheck

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/internal/transaction"
	"volant/internal/updates"
)

func TestHostWithPlannedUpgradeIsNotUpToDate(t *testing.T) {
	c := New(func(record.Line) {}, nil, true)
	c.Upgradable("planned", []transaction.Change{{Name: "tool", Old: "1", New: "2"}})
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

func TestSecurityUpdatesAreUnknownIfTheListsLackAPlannedUpgrade(t *testing.T) {
	known := updates.Status{Known: true}
	answer := updates.Packages{Status: known, Security: known, Updates: []updates.Update{{Name: "tool", Arch: "noarch", Available: "2"}}}
	for upgrade, want := range map[transaction.Change]bool{
		{Name: "tool", New: "2"}: true, {Name: "tool.noarch", New: "2"}: true,
		{Name: "tool", New: "3"}: false, {Name: "library", New: "2"}: false,
	} {
		c := New(func(record.Line) {}, nil, true)
		c.Upgradable("web1", []transaction.Change{upgrade})
		if got := c.checkAgainstPlan("web1", answer); got.Security.Known != want || len(got.Updates) != 1 {
			t.Errorf("%v: expected one update, and Security.Known to be %t, got %+v", upgrade, want, got)
		}
	}
}

func TestAnswerIncludesUpgradesThatOnlyThePlanHasFound(t *testing.T) {
	for _, test := range []struct{ manager, suffix string }{{"apt", ""}, {"apt", ":i386"}, {"dnf", ".x86_64"}} {
		c := New(func(record.Line) {}, nil, true)
		c.Upgradable("web1", []transaction.Change{
			{Name: "tool" + test.suffix, Old: "1", New: "2"},
			{Name: "php8.4" + test.suffix, Old: "1", New: "3"},
		})
		tool := updates.Update{Name: "tool", Available: "2", Security: true}
		answer := updates.Packages{Status: updates.Status{Known: true}, Updates: []updates.Update{tool}}
		report := updates.Report{Manager: test.manager, Packages: answer}

		c.addPlanned("web1", &report)
		got := report.Packages.Updates
		if len(got) != 2 || got[0].Name != "php8.4" || got[0].Available != "3" || got[1] != tool {
			t.Errorf("%v: expected php8.4 3 and the update of tool, got %+v", test, got)
		}
	}
}

func TestHostIsNotUpToDateAfterASkippedRefresh(t *testing.T) {
	c := New(func(record.Line) {}, nil, true)
	c.RefreshSkipped("skipped")
	known := updates.Status{Known: true}
	for _, test := range []struct {
		host                 string
		age                  time.Duration
		pending              []updates.Update
		known, securityKnown bool
	}{
		{"skipped", time.Hour, nil, false, false},
		{"skipped", time.Hour, []updates.Update{{Name: "tool"}}, true, false},
		{"skipped", 0, nil, true, true},
		{"other", time.Hour, nil, true, true},
	} {
		answer := updates.Packages{Status: known, Security: known, ListsTime: time.Now().Add(-test.age), Updates: test.pending}
		if got := c.checkRefreshed(test.host, answer); got.Known != test.known || got.Security.Known != test.securityKnown {
			t.Errorf("expected %+v, got %+v", test, got)
		}
	}
}
