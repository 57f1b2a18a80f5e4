package status

import (
	"testing"
	"time"

	"volant/controller/server/model"
)

func TestNextAndItsSentence(t *testing.T) {
	at := time.Date(2027, 1, 10, 3, 30, 0, 0, time.UTC)
	after := func(found model.HostStatus, kinds ...model.ReasonKind) Result {
		var f Facts
		f.Record(Visit{Run: "1", At: at, Kind: CheckVisit, Found: found})
		for _, kind := range kinds {
			f.Add(model.Event{Kind: kind, At: at.Add(time.Minute), Undo: model.UndoOutcome{Target: "1", State: "undone"}})
		}
		return Of(Desired{}, f)
	}
	var checked Facts
	checked.Add(model.Event{Kind: model.ReasonInputChanged, At: at})
	checked.Record(Visit{Run: "2", At: at.Add(time.Minute), Kind: CheckVisit, Found: model.HostPending})

	inSync, drifted, missed := after(model.HostInSync), after(model.HostDrifted), after(model.HostUnreachable)
	doubted, undone := after(model.HostInSync, model.ReasonAdhoc), after(model.HostInSync, model.ReasonUndone)
	returned := after(model.HostUnreachable, model.ReasonReconnected)
	due := &Attempt{}

	for name, c := range map[string]struct {
		result   Result
		policy   Policy
		action   Action
		kind     StepKind
		sentence string // "" if it is not compared
	}{
		"in sync": {
			inSync,
			Policy{Checks: true, Remediate: due},
			Nothing, StepDone,
			"The last check found no difference; nothing needs to be done.",
		},
		"doubt": {
			doubted,
			Policy{Checks: true},
			Check, StepDoubt,
			"An ad hoc command may have changed the host; the server will check the host.",
		},
		"doubt without watch or converge": {
			doubted,
			Policy{Remediate: due},
			Nothing, StepUser,
			"An ad hoc command may have changed the host; check or run the job to find out its state.",
		},
		"advice of the reason": {
			after(model.HostInSync, model.ReasonUncheckedChange),
			Policy{Checks: true},
			Nothing, StepUser,
			"A watched resource has changed, but the check has not evaluated its task; run the job.",
		},
		"refused check": {
			doubted,
			Policy{Checks: true, CheckRefusal: "A value is required."},
			Wait, StepBlocked,
			"An ad hoc command may have changed the host; no automatic run starts now: a value is required.",
		},
		"doubt during a run": {
			doubted,
			Policy{Checks: true, Request: 7},
			Wait, StepRequest,
			"An ad hoc command may have changed the host; the server waits for request 7 of the job.",
		},
		"an event that has had its check":  {Of(Desired{}, checked), Policy{Checks: true}, Nothing, StepUser, ""},
		"doubt about an offline host":      {doubted, Policy{Checks: true, Offline: true}, Wait, StepOffline, ""},
		"doubt about an unadmitted host":   {doubted, Policy{Checks: true, Unadmitted: true, Converge: &Attempt{Obstacle: "No."}}, Wait, StepBlocked, ""},
		"doubt before convergence":         {doubted, Policy{Checks: true, Converge: due}, Apply, StepConverge, ""},
		"doubt while convergence waits":    {doubted, Policy{Checks: true, Converge: &Attempt{Obstacle: "No."}}, Check, StepDoubt, ""},
		"doubt in a stopped job":           {doubted, Policy{Checks: true, Converge: &Attempt{Stopped: true}}, Check, StepDoubt, ""},
		"doubt outside the job":            {after(model.HostInSync, model.ReasonAdhoc, model.ReasonUnselected), Policy{Checks: true}, Nothing, StepNotInJob, ""},
		"undo with its hold":               {undone, Policy{Checks: true, Held: true}, Wait, StepHeld, ""},
		"undo after its hold":              {undone, Policy{Checks: true}, Check, StepDoubt, ""},
		"in sync with a hold":              {inSync, Policy{Checks: true, Held: true}, Wait, StepHeld, ""},
		"in sync behind a rejected commit": {inSync, Policy{Held: true, Rejected: true}, Nothing, StepRejected, ""},
		"in sync and offline":              {inSync, Policy{Checks: true, Offline: true}, Nothing, StepDone, ""},
		"drift":                            {drifted, Policy{Checks: true}, Nothing, StepUser, ""},
		"drift with remediate":             {drifted, Policy{Remediate: due}, Apply, StepRemediate, ""},
		"drift after a stop":               {drifted, Policy{Remediate: &Attempt{Stopped: true}}, Wait, StepStopped, ""},
		"drift with an open repair":        {drifted, Policy{Remediate: &Attempt{Request: 3}}, Wait, StepRequest, ""},
		"drift after a rollback":           {drifted, Policy{Rejected: true}, Nothing, StepRejected, ""},
		"pending changes with remediate":   {after(model.HostPending), Policy{Remediate: due}, Nothing, StepUser, ""},
		"missed run":                       {missed, Policy{CatchUp: true, Offline: true}, Wait, StepOffline, ""},
		"missed run after the return":      {returned, Policy{Checks: true, CatchUp: true}, Apply, StepCatchUp, ""},
		"missed run on a held host":        {missed, Policy{CatchUp: true, Held: true}, Wait, StepHeld, ""},
		"return without catch_up":          {returned, Policy{Checks: true}, Check, StepDoubt, ""},
	} {
		step := Next(c.result, c.policy)
		if step.Action != c.action || step.Kind != c.kind {
			t.Errorf("%s: got %+v, want %s for the reason %s", name, step, c.action, c.kind)
		}
		if got := Sentence(c.result, step); c.sentence != "" && got != c.sentence {
			t.Errorf("%s: got %q, want %q", name, got, c.sentence)
		}
	}
}
