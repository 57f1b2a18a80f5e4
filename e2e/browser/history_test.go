package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"volant/internal/testkit/testwait"
)

// collect returns a JavaScript expression of e for each element that matches a selector.
func (s *Site) collect(selector, expression string) []string {
	s.t.Helper()
	values, err := chromedp.Run(s.Ctx, chromedp.Evaluate[[]string](fmt.Sprintf("[...document.querySelectorAll(%q)].map(e => %s)", selector, expression)))
	if err != nil {
		s.t.Fatal(err)
	}
	return values
}

// shows waits until the elements that match a selector have these texts, apart from yesterday's counts.
func (s *Site) shows(selector string, want ...string) {
	s.t.Helper()
	var got []string
	if !testwait.Poll(testwait.Timeout, func() bool {
		got = s.collect(selector, `e.textContent.replace(/\d+ yesterday/, "").replace(/\s+/g, " ").trim()`)
		return slices.Equal(got, want)
	}) {
		s.t.Errorf("expected %s to show %q, got %q", selector, want, got)
	}
}

func TestChartsShowRealRuns(t *testing.T) {
	s, fleet := NewFleetSite(t)
	const link = `e.getAttribute("href").replace("/runs/", "")`
	lastBar := func(path, want string) {
		t.Helper()
		s.Open(path)
		bars := s.collect("#trend .plot a", `e.querySelector("title").textContent`)
		if len(bars) == 0 || !strings.HasSuffix(bars[len(bars)-1], want) {
			t.Fatalf("%s: expected the last bar to have %s, got %q", path, want, bars)
		}
	}
	for _, period := range []string{"24h", "7d", "30d"} {
		lastBar("/?period="+period+"&group=web", "1 drifted, 0 failed, 1 unreachable")
	}
	if runs := s.collect("#trend .plot a", link); runs[len(runs)-1] <= fleet.Unreachable || runs[len(runs)-1] > fleet.DriftCheck {
		t.Errorf("expected the last bar to link to a check that found the drift, got %q", runs)
	}
	s.Open("/?group=db#history")
	s.says("Highest counts: 0 drifted, 1 failed, 0 unreachable.")

	want := []string{fleet.First, fleet.Converged, fleet.CleanCheck, fleet.Failed, fleet.Unreachable}
	if got := s.collect("#tab-jobs .runstrip a", link); len(got) <= len(want) || !slices.Equal(got[:len(want)], want) || got[len(got)-1] != fleet.DriftCheck {
		t.Errorf("expected the strip to start with %q and end with %s, got %q", want, fleet.DriftCheck, got)
	}
	s.shows("#tab-jobs .runstrip a:not(.check):has(.cross) title", s.collect(`#tab-jobs .runstrip a[href$="`+fleet.Failed+`"] title`, "e.textContent")...)

	s.Open("/hosts/web1#history")
	s.shows("#status-changes .state", "Drifted", "In sync")
	s.follow("24 hours", "24 hours")
	s.shows(".periods [aria-current]", "24 hours")
	if got := s.collect("#timeline a", link); len(got) != 2 || got[0] != fleet.First {
		t.Errorf("expected two spans, the first of the run %s, got %q", fleet.First, got)
	}
	s.click("Overview")
	s.says("Status by job")
	s.follow("Remediate on this host…", "Remediate on web1")
	s.says("worker_connections")
	s.shows("form.form button", "Preview", "Run on 1 host")
	for _, query := range []string{"", "?limit=web2", "?limit=all", "?finding=0"} {
		s.Open("/jobs/infra/site/remediate" + query)
		s.says("Nothing to remediate")
		s.shows("form.form")
	}
}
