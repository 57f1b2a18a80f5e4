package fleet

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// queueUpgrades lets n hosts wait for g. The result returns the answers that have arrived.
func queueUpgrades(t *testing.T, g *Upgrades, n int) func() []*Upgrade {
	answers := make(chan *Upgrade, n)
	for range n {
		go func() { answers <- g.Begin(t.Context(), "web1") }() // ends with the test
	}
	return func() (list []*Upgrade) {
		synctest.Wait()
		for len(answers) > 0 {
			list = append(list, <-answers)
		}
		return list
	}
}

func TestUpgradesBeginWithTwoHostsAndStopAtAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var warnings []string
		g := &Upgrades{Warn: func(text string) { warnings = append(warnings, text) }}
		answers := queueUpgrades(t, g, 20)
		expect := func(when string, want int) []*Upgrade {
			t.Helper()
			got := answers()
			if len(got) != want {
				t.Fatalf("expected %d answers %s, got %d", want, when, len(got))
			}
			return got
		}

		first := expect("at first", 2)
		first[0].End(nil)
		expect("after one success", 0)
		first[1].Skip()
		expect("in place of a skipped host", 1)[0].End(nil)

		expect("after two successes", 8)[0].End(errors.New("it crashed"))
		for _, u := range expect("after a failure", 9) {
			if u != nil {
				t.Error("expected the remaining hosts to be refused")
			}
		}
		if len(warnings) != 1 || !strings.Contains(warnings[0], "it crashed") {
			t.Errorf("expected one warning with the cause, got %q", warnings)
		}
	})
}

func TestFailedUpgradeStopsLaterRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		stopped := func(release string) bool { return (&Upgrades{StateDir: dir, Release: release}).Stopped() != nil }
		retry := func(result error) {
			t.Helper()
			g := &Upgrades{StateDir: dir, Release: "1.0.0", Retry: true}
			g.Begin(t.Context(), "web1").End(result)
			if err := g.Resume(); err != nil {
				t.Fatal(err)
			}
		}

		retry(errors.New("it crashed"))
		if !stopped("1.0.0") || stopped("1.0.1") {
			t.Error("expected only the upgrades to the failed release to stop")
		}
		retry(nil)
		if stopped("1.0.0") {
			t.Error("expected a successful retry to resume upgrades")
		}
		retry(errors.New("it crashed"))
		time.Sleep(upgradesStopFor) // of the fake clock
		if stopped("1.0.0") {
			t.Error("expected upgrades to resume after a day")
		}
	})
}
