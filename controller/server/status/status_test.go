package status

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
)

func at(minute int) time.Time { return time.Date(2026, 1, 1, 0, minute, 0, 0, time.UTC) }

// visit returns a run that starts in a minute from 1 to 9.
func visit(minute int, kind VisitKind, found model.HostStatus) Visit {
	partial := found == model.HostFailed || found == model.HostUnknown
	return Visit{Run: strconv.Itoa(minute), At: at(minute), Kind: kind, Found: found, Partial: partial}
}

// after returns a host that was applied in minute 1, and has had an event in minute 2.
func after(e model.Event) Facts {
	var f Facts
	f.Record(visit(1, ApplyVisit, model.HostInSync))
	e.At = at(2)
	f.Add(e)
	return f
}

func expect(t *testing.T, when string, f Facts, want model.HostStatus) {
	t.Helper()
	if got := Of(Desired{}, f); got.Status != want {
		t.Errorf("%s: expected %s, got %+v", when, want.Label(), got)
	}
}

func TestManualPrintsTheTable(t *testing.T) {
	want := "| | status | rule |\n|---|---|---|\n"
	for i, rule := range Rules {
		want += fmt.Sprintf("| %d | %s | %s |\n", i+1, rule.Status.Label(), rule.Description)
	}
	page, err := os.ReadFile("../../../docs/reference/drift.md")
	if err != nil || !strings.Contains(string(page), "\n\n"+want+"\n") {
		t.Errorf("expected this table in docs/reference/drift.md (error: %v):\n%s", err, want)
	}
}

func TestInSyncNeedsProof(t *testing.T) {
	expect(t, "without facts", Facts{}, model.HostUnknown)
	expect(t, "after an event of a later release", after(model.Event{Kind: "future"}), model.HostUnknown)

	partial := visit(1, ApplyVisit, model.HostInSync)
	partial.Partial = true
	expect(t, "after a part of the job", Facts{Last: partial}, model.HostUnknown)
	expect(t, "after an undo", Facts{Last: visit(1, UndoVisit, model.HostInSync)}, model.HostUnknown)

	applied := Facts{Last: visit(1, ApplyVisit, model.HostInSync)}
	expect(t, "after a complete run", applied, model.HostInSync)
	for d, want := range map[Desired]model.HostStatus{
		{Departed: true}: model.HostUnknown, {Unverified: true}: model.HostUnknown, {Failed: true}: model.HostFailed,
		{Lacks: true}: model.HostPending, {Lacks: true, New: true}: model.HostNew,
	} {
		if got := Of(d, applied).Status; got != want {
			t.Errorf("with %+v: expected %s, got %s", d, want.Label(), got.Label())
		}
	}
}

func TestEveryEventEndsByTheSameRule(t *testing.T) {
	for name, k := range kinds {
		if name == model.ReasonPlanAbandoned { // it only matters with pending changes
			continue
		}
		e := model.Event{Kind: name}
		expect(t, string(name), after(e), k.status)
		if e.Text() == (model.Event{}).Text() {
			t.Errorf("expected a text for %s", name)
		}

		for _, c := range []struct {
			what string
			v    Visit
			ends bool
		}{
			{"a run that had started before", Visit{Run: "2", At: at(1), Kind: ApplyVisit, Found: model.HostInSync}, false},
			{"a complete run", visit(3, ApplyVisit, model.HostInSync), k.ending != byOwner},
			{"a clean check", visit(3, CheckVisit, model.HostInSync), k.ending != byOwner && k.ending != byApply},
			{"a failed run", visit(3, ApplyVisit, model.HostFailed), k.ending == byContact},
			{"a run that missed the host", visit(3, ApplyVisit, model.HostUnreachable), name == model.ReasonReconnected},
		} {
			f := after(e)
			f.Record(c.v)
			if f.Has(name) == c.ends {
				t.Errorf("%s after %s: expected it to end: %t", name, c.what, c.ends)
			}
		}
	}
}

func TestCheckEndsOnlyWhatItEvaluates(t *testing.T) {
	skipping := func(minute int, tasks ...string) Visit {
		v := visit(minute, CheckVisit, model.HostInSync)
		v.Skipped, v.Unevaluated = true, tasks
		return v
	}

	f := after(model.Event{Kind: model.ReasonRestored})
	f.Record(skipping(3))
	f.Record(visit(4, CheckVisit, model.HostUnreachable))
	f.Record(skipping(5))
	expect(t, "a restore after checks that skip commands", f, model.HostUnknown)
	f.Record(visit(6, CheckVisit, model.HostInSync))
	expect(t, "after a check that skips nothing", f, model.HostInSync)

	f = after(model.Event{Kind: model.ReasonTaskFailed, Names: []string{"Migrate"}})
	f.Record(skipping(3, "Migrate"))
	expect(t, "a failure after a check that skips its task", f, model.HostFailed)
	f.Record(skipping(4))
	expect(t, "after a check that evaluates it", f, model.HostInSync)
}

func TestEachEventWantsOneCheck(t *testing.T) {
	f := after(model.Event{Kind: model.ReasonInputChanged})
	f.Record(visit(3, CheckVisit, model.HostUnreachable))
	if !owesCheck(Of(Desired{}, f), Policy{}) {
		t.Error("expected a check to be wanted until one reaches the host")
	}
	f.Record(visit(4, CheckVisit, model.HostInSync))
	if r := Of(Desired{}, f); owesCheck(r, Policy{}) || r.Status != model.HostPending {
		t.Errorf("expected the change to stand without another check, got %+v", r)
	}
}

func TestLateEventIsJudgedByTheRunsSince(t *testing.T) {
	var f Facts
	f.Record(visit(3, ApplyVisit, model.HostInSync))
	f.Record(visit(5, CheckVisit, model.HostInSync))
	f.Add(model.Event{Kind: model.ReasonGateFailed, At: at(2)})
	f.Add(model.Event{Kind: model.ReasonAdhoc, At: at(4)})
	expect(t, "events that later runs have settled", f, model.HostInSync)
	f.Add(model.Event{Kind: model.ReasonGateFailed, At: at(4)})
	expect(t, "an event that only a run ends", f, model.HostFailed)
}

func TestAbandonedPlanLeavesTheHostAsItWas(t *testing.T) {
	planned := func(f Facts, kind model.ReasonKind) Facts {
		f.Record(visit(3, CheckVisit, model.HostPending))
		expect(t, "after the plan", f, model.HostPending)
		f.Set(model.Event{Kind: kind, At: at(3), Run: "3"})
		return f
	}

	inSync := Facts{Last: visit(1, ApplyVisit, model.HostInSync)}
	expect(t, "a host that was in sync", planned(inSync, model.ReasonPlanAbandoned), model.HostInSync)
	expect(t, "a host in doubt", planned(after(model.Event{Kind: model.ReasonAdhoc}), model.ReasonPlanAbandoned), model.HostUnknown)
	expect(t, "a withdrawn commit", planned(inSync, model.ReasonWithdrawn), model.HostUnknown)
}

func TestRebuiltHostLosesItsPast(t *testing.T) {
	f := after(model.Event{Kind: model.ReasonTaskFailed, Names: []string{"Migrate"}})
	f.Rebuilt = at(3)
	expect(t, "another machine", f, model.HostNew)

	check := visit(4, CheckVisit, model.HostInSync)
	check.Unevaluated = []string{"Migrate"}
	f.Record(check)
	expect(t, "after a clean check", f, model.HostInSync)
}

func TestAnswerToAnotherJobDuringARunIsNoDoubt(t *testing.T) {
	f := Facts{Last: visit(1, ApplyVisit, model.HostUnreachable)}
	f.Add(model.Event{Kind: model.ReasonReconnected, At: at(3)})
	expect(t, "after the answer", f, model.HostUnknown)
	f.Record(visit(2, ApplyVisit, model.HostInSync))
	expect(t, "after the run", f, model.HostInSync)
}
