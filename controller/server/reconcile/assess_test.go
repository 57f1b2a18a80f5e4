package reconcile

import (
	"testing"
	"time"

	"volant/controller/server/converge"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
)

// In each case, run 1 has released the revision a and found the host in sync.
func TestHostIsDoubtedAfterWhatItsLastRunCannotKnow(t *testing.T) {
	ran := time.Unix(1e9, 0)
	later := ran.Add(time.Hour)
	release := revision.Event{Request: 1, Run: "1", Started: ran, Revision: "a", Verdict: revision.Released, Applied: []string{"h"}}
	failsWith := func(id string, status model.HostStatus) func(*evidence) {
		return func(e *evidence) {
			e.history = revision.Derive([]revision.Event{release, {Request: 2, Run: "2", Started: later, Revision: id, Incomplete: []string{"h"}}})
			e.results["h"] = store.HostResult{Run: "2", Started: later, Status: status}
		}
	}
	hasPartOf := func(id string) func(*evidence) {
		return func(e *evidence) {
			e.history.Hosts["h"] = revision.Applied{Revision: "tagged", PartOf: id, Request: 2, Run: "2", Started: later}
			e.results["h"] = store.HostResult{Run: "2", Started: later, Status: model.HostPending}
		}
	}

	hasOtherRef := func(e *evidence) {
		e.history.Hosts["h"] = revision.Applied{Revision: "hotfix", Request: 2, Run: "2", Started: later}
		e.results["h"] = store.HostResult{Run: "2", Started: later, Status: model.HostUnknown}
	}
	hasTagsOnRejected := func(e *evidence) {
		e.history = revision.Derive([]revision.Event{
			release,
			{Request: 2, Revision: "b", Verdict: revision.Rejected, Applied: []string{"h"}},
			{Request: 3, Revision: "tagged", PartOf: "a", Applied: []string{"h"}},
		})
	}

	for name, c := range map[string]struct {
		edit   func(*evidence)
		status model.HostStatus
		doubt  string
	}{
		"nothing":                    {func(*evidence) {}, "", ""},
		"a restore":                  {func(e *evidence) { e.restore.At = later }, model.HostUnknown, causeRestored + "."},
		"a lost agent":               {func(e *evidence) { e.agentLost = map[string]time.Time{"h": later} }, model.HostUnknown, causeAgentLost + "."},
		"an unchecked change":        {func(e *evidence) { e.unchecked = map[string]runindex.Cause{"h": {Status: model.HostUnknown}} }, model.HostUnknown, ""},
		"a short absence":            {func(e *evidence) { e.rows["h"] = model.Convergence{Arrived: later} }, model.HostUnknown, causeReturned + "."},
		"its first listing":          {func(e *evidence) { e.rows["h"] = model.Convergence{Arrived: later, New: true} }, "", ""},
		"a failure of a newer one":   {failsWith("b", model.HostFailed), "", causeIncomplete + "."},
		"a stop of a newer one":      {failsWith("b", model.HostUnknown), "", "The host may have a part of another revision, whose run or undo is incomplete."},
		"a failure of the release":   {failsWith("a", model.HostFailed), "", ""},
		"tags of a newer one":        {hasPartOf("b"), "", causeTagged + "."},
		"tags on a rejected one":     {hasTagsOnRejected, model.HostPending, "The host runs a rejected revision."},
		"another ref":                {hasOtherRef, "", causeUnreleased + "."},
		"tags of the release":        {hasPartOf("a"), "", ""},
		"a rebuild that a job found": {func(e *evidence) { e.results["h"] = store.HostResult{Run: "1", Started: ran, Rebuilt: later} }, model.HostNew, ""},
	} {
		e := &evidence{
			job: &jobs.Job{}, memory: &jobMemory{}, history: revision.Derive([]revision.Event{release}), rows: converge.State{},
			results: map[string]store.HostResult{"h": {Run: "1", Started: ran, Status: model.HostInSync}},
		}
		c.edit(e)

		if a := e.assessHost("h", nil, nil); a.cause.Status != c.status || a.doubt.Cause != c.doubt {
			t.Errorf("%s: expected the status %q and the doubt %q, got %+v", name, c.status, c.doubt, a)
		}
	}
}
