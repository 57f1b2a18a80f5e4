package converge

import (
	"slices"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
)

// In each case, max_failures is 1, the host "earlier" counts as failed, and the request of the host
// "latest" has just ended.
func TestMaxFailuresCountsFirstFailuresOfTheReleaseSinceTheLastSuccess(t *testing.T) {
	const oldRelease, release, request = 1, 2, 3
	now := time.Unix(1e9, 0)
	running := func(host string) model.Convergence {
		return model.Convergence{Host: host, State: model.ConvergenceRunning, Request: request, Release: release}
	}
	editHost := func(host string, edit func(*model.Convergence)) func(State, *Facts) {
		return func(s State, _ *Facts) {
			c := s[host]
			edit(&c)
			s[host] = c
		}
	}
	endsWith := func(r Result) func(State, *Facts) {
		return func(_ State, f *Facts) { f.Results[request] = r }
	}
	both := []string{"earlier", "latest"}

	for name, c := range map[string]struct {
		edit    func(State, *Facts)
		counted []string
		stops   bool
	}{
		"a second host stops the job":      {func(State, *Facts) {}, both, true},
		"exactly max_failures is allowed":  {func(_ State, f *Facts) { f.MaxFailures = 2 }, both, false},
		"an error of the whole run counts": {endsWith(Result{Failure: "error"}), both, true},
		"a canceled run does not count":    {endsWith(Result{Canceled: true, Failure: "canceled"}), []string{"earlier"}, false},
		"a missed host does not count":     {endsWith(Result{}), []string{"earlier"}, false},
		"a failed retry does not count": {
			editHost("latest", func(c *model.Convergence) { c.Failures = 1 }), []string{"earlier"}, false,
		},
		"a run of another release does not count": {
			editHost("latest", func(c *model.Convergence) { c.Release = oldRelease }), []string{"earlier"}, false,
		},
		"a new release resets the count": {
			editHost("earlier", func(c *model.Convergence) { c.Release = oldRelease }), []string{"latest"}, false,
		},
		"a departed host still counts": {
			editHost("earlier", func(c *model.Convergence) { c.State = model.ConvergenceDeparted }), both, true,
		},
		"a success resets only earlier failures": {
			func(s State, f *Facts) {
				s["other"] = running("other")
				f.History.Hosts["other"] = revision.Applied{Revision: "a", Request: request}
			}, []string{"latest"}, false,
		},
		"a stopped job does not stop again": {
			func(s State, _ *Facts) { s[""] = model.Convergence{State: model.ConvergenceStopped, Release: release} }, both, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			state := State{
				"earlier": {Host: "earlier", State: model.ConvergenceFailed, Finished: now, Failures: 1, Counted: true, Release: release},
				"latest":  running("latest"),
			}
			facts := Facts{
				Now:         now,
				MaxFailures: 1,
				History:     revision.Derive([]revision.Event{{Request: release, Revision: "a", Verdict: revision.Released}}),
				Results:     map[int64]Result{request: {Failed: map[string]bool{"latest": true}}},
			}
			c.edit(state, &facts)

			d := Decide(state, facts)

			counted := slices.DeleteFunc(slices.Clone(both), func(host string) bool { return !d.State[host].Counted })
			if !slices.Equal(counted, c.counted) {
				t.Errorf("got the counted hosts %v, want %v", counted, c.counted)
			}
			if stops := d.Stopped != nil; stops != c.stops {
				t.Errorf("got a new stop: %t, want %t", stops, c.stops)
			}
		})
	}
}
