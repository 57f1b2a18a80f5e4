package reconcile

import (
	"slices"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// resultOf returns the result of a host whose last run has found a status.
func resultOf(run string, started time.Time, found model.HostStatus, events ...model.Event) store.HostResult {
	facts := status.Facts{Last: status.Visit{Run: run, At: started, Found: found}, Events: events}
	return store.HostResult{Run: run, Started: started, Status: found, Facts: facts}
}

func (e *evidence) doubtOf(host string, follow ...string) converge.Doubt {
	return e.doubtAbout(host, e.observe(host), follow, nil)
}

// textOf describes an event, or returns "" for none.
func textOf(event model.Event) string {
	if event.Kind == "" {
		return ""
	}
	return event.Text()
}

func (e *evidence) kindsOf(host string) (kinds []model.ReasonKind) {
	for _, event := range e.observe(host) {
		kinds = append(kinds, event.Kind)
	}
	return kinds
}

// In each case, run 1 has released the revision a and found the host in sync.
func TestHostIsDoubtedAfterWhatItsLastRunCannotKnow(t *testing.T) {
	ran := time.Unix(1e9, 0)
	later := ran.Add(time.Hour)
	release := revision.Event{Request: 1, Run: "1", Started: ran, Revision: "a", Verdict: revision.Released, Applied: []string{"h"}}
	failsWith := func(id string, found model.HostStatus) func(*evidence) {
		return func(e *evidence) {
			e.history = revision.Derive([]revision.Event{release, {Request: 2, Run: "2", Started: later, Revision: id, Incomplete: []string{"h"}}})
			e.results["h"] = resultOf("2", later, found)
		}
	}
	checkedAfterFailure := func(e *evidence) {
		failsWith("b", model.HostFailed)(e)
		e.results["h"] = resultOf("3", later, model.HostInSync)
		e.failedIn = map[string]map[string]bool{"2": {"h": true}}
	}
	hasTagsOnRejected := func(e *evidence) {
		e.history = revision.Derive([]revision.Event{
			release,
			{Request: 2, Revision: "b", Verdict: revision.Rejected, Applied: []string{"h"}},
			{Request: 3, Revision: "tagged", PartOf: "a", Applied: []string{"h"}},
		})
	}
	watches := func(s model.WatchStatus) func(*evidence) {
		return func(e *evidence) { e.watched = map[string]model.WatchStatus{"h": s} }
	}
	stores := func(kind model.ReasonKind) func(*evidence) {
		return func(e *evidence) { e.results["h"] = resultOf("1", ran, model.HostInSync, model.Event{Kind: kind}) }
	}
	checksAfterRestore := func(ofRelease bool) func(*evidence) {
		return func(e *evidence) {
			e.restore.At = ran.Add(time.Minute)
			e.rows["h"] = model.Convergence{Cause: model.ReasonRestored}
			e.results["h"] = resultOf("2", later, model.HostInSync)
			e.checkedRelease = map[string]bool{"h": ofRelease}
		}
	}
	isSelectedAgain := func(e *evidence) {
		stores(model.ReasonUnselected)(e)
		e.survey.selected = []string{"h"}
	}

	for name, c := range map[string]struct {
		edit         func(*evidence)
		event, doubt model.ReasonKind
	}{
		"nothing":                   {func(*evidence) {}, "", ""},
		"a restore":                 {func(e *evidence) { e.restore.At = later }, "", model.ReasonRestored},
		"a check of a newer commit": {checksAfterRestore(false), "", model.ReasonRestored},
		"an equivalent check":       {checksAfterRestore(true), "", ""},
		"a lost agent":              {watches(model.WatchStatus{AgentLost: later}), model.ReasonAgentLost, model.ReasonAgentLost},
		"an unchecked change":       {watches(model.WatchStatus{Unchecked: true}), model.ReasonUncheckedChange, ""},
		"another machine":           {stores(model.ReasonOtherMachine), "", model.ReasonOtherMachine},
		"an ad hoc command":         {stores(model.ReasonAdhoc), "", ""},
		"other groups":              {stores(model.ReasonUnselected), model.ReasonUnselected, model.ReasonUnselected},
		"its groups again":          {isSelectedAgain, model.ReasonRejoined, ""},
		"a short absence":           {func(e *evidence) { e.rows["h"] = model.Convergence{Arrived: later} }, model.ReasonReturned, model.ReasonReturned},
		"its first listing":         {func(e *evidence) { e.rows["h"] = model.Convergence{Arrived: later, New: true} }, "", ""},
		"a failure of a newer one":  {failsWith("b", model.HostFailed), "", model.ReasonPartOfOther},
		"a stop of a newer one":     {failsWith("b", model.HostUnknown), "", model.ReasonPartOfOther},
		"a check after that":        {checkedAfterFailure, model.ReasonPartOfOther, model.ReasonPartOfOther},
		"a failure of the release":  {failsWith("a", model.HostFailed), "", ""},
		"tags on a rejected one":    {hasTagsOnRejected, "", model.ReasonRejected},
	} {
		e := &evidence{
			job: &jobs.Job{}, memory: &jobMemory{}, history: revision.Derive([]revision.Event{release}), rows: converge.State{},
			results: map[string]store.HostResult{"h": resultOf("1", ran, model.HostInSync)},
		}
		c.edit(e)

		want := slices.DeleteFunc([]model.ReasonKind{c.event}, func(kind model.ReasonKind) bool { return kind == "" })
		if events, doubt := e.kindsOf("h"), e.doubtOf("h"); !slices.Equal(events, want) || doubt.Cause.Kind != c.doubt {
			t.Errorf("%s: expected the event %q and the doubt %q, got %q and %+v", name, c.event, c.doubt, events, doubt)
		}
		if c.event != "" && !slices.Contains(observedKinds, c.event) {
			t.Errorf("%s: nothing would end the event %q", name, c.event)
		}
	}
}
