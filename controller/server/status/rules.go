package status

import (
	"slices"

	"volant/controller/server/model"
)

// Rule is a row of the table that decides statuses.
type Rule struct {
	Status model.HostStatus
	// Description is the sentence that the manual prints.
	Description string

	// events returns why the rule applies to a host, or nothing.
	events func(Desired, Facts) []model.Event
}

// Rules is the table. The first rule that applies decides.
var Rules = []Rule{
	{model.HostUnknown, "The host has left a job with `converge`, or is a delegate whose change has ended, so the job does not count it.", departed},
	{model.HostNew, "A run has found another machine under the host's name since the job's last run.", rebuilt},
	{model.HostFailed, "The host's rollout has failed a gate, or its last convergence run has failed.", failedRelease},
	{model.HostUnreachable, "The last run could not reach the host, or its watched agent is gone, and it has not responded since.", unreachable},
	{model.HostFailed, "A task or an undo has failed, a lockout timer was not disarmed, a handler is due, or the host is still drained.", failed},
	{model.HostDrifted, "The last check has found a difference in a task that is the same as when the host got it.", drifted},
	{model.HostNew, "The last check has found a difference on a host that no job has configured, or the host has yet to converge.", neverApplied},
	{model.HostPending, "The last check has found only differences that follow from changes that the project still has.", changed},
	{model.HostPending, "The host runs a rejected or withdrawn revision, a run was undone, or an input has changed.", pending},
	{model.HostPending, "The host lacks the released revision of a job with `converge`.", lacksRelease},
	{model.HostUnknown, "Any other event casts doubt on the last run or check.", doubted},
	{model.HostUnknown, "The last check has failed, was stopped, or flagged only tasks that it cannot evaluate.", inconclusive},
	{model.HostInSync, "The last run has applied the whole job, or the last check has found no difference.", proven},
}

// Result is a status with its reasons.
type Result struct {
	Status model.HostStatus
	// Reasons has those of the deciding rule, and then those of the later rules that apply too.
	// It is never empty.
	Reasons []model.Reason
}

// Of returns the status of a host in a job.
func Of(d Desired, f Facts) Result {
	var reasons []model.Reason
	for _, rule := range Rules {
		if rule.Status == model.HostInSync && len(reasons) > 0 {
			continue
		}
		for _, e := range rule.events(d, f) {
			reasons = append(reasons, model.Reason{Event: e, Status: rule.Status, Check: wantsCheck(e) && !d.Departed})
		}
	}

	if len(reasons) == 0 {
		reasons = []model.Reason{{Event: model.Event{Kind: model.ReasonNoProof}, Status: model.HostUnknown}}
	}
	return Result{Status: reasons[0].Status, Reasons: reasons}
}

// wantsCheck reports whether an event awaits a check. It gets only one that reaches the host, or an
// event that only a run can end would cause checks without end.
func wantsCheck(e model.Event) bool { return kindOf(e).check && !e.Visited && !e.AwaitsHandler() }

// Reason returns the reason of a kind, if the result has one.
func (r Result) Reason(kind model.ReasonKind) (model.Reason, bool) {
	i := slices.IndexFunc(r.Reasons, func(reason model.Reason) bool { return reason.Kind == kind })
	if i < 0 {
		return model.Reason{}, false
	}
	return r.Reasons[i], true
}

// Has reports whether the result has a reason of a kind.
func (r Result) Has(kind model.ReasonKind) bool {
	_, has := r.Reason(kind)
	return has
}

// when returns a reason without details if a condition holds.
func when(holds bool, kind model.ReasonKind) []model.Event {
	if !holds {
		return nil
	}
	return []model.Event{{Kind: kind}}
}

// ifFound returns a reason about the last run if that has found a status on the present machine.
func (f Facts) ifFound(found model.HostStatus, kind model.ReasonKind) []model.Event {
	if f.Found() != found || f.Last.Kind == UndoVisit || f.Last.At.Before(f.Rebuilt) {
		return nil
	}
	return []model.Event{{Kind: kind, At: f.Last.At.UTC(), Run: f.Last.Run, Finding: f.Last.Finding}}
}

// eventsOf returns the events that give a status, except one kind and those of a replaced machine.
func (f Facts) eventsOf(status model.HostStatus, except model.ReasonKind) (events []model.Event) {
	for _, e := range f.Events {
		k := kindOf(e)
		ofOldMachine := e.At.Before(f.Rebuilt) && k.ending != byOwner
		if k.status == status && e.Kind != except && !ofOldMachine {
			events = append(events, e)
		}
	}
	return events
}

func departed(d Desired, f Facts) []model.Event {
	if f.Last.Kind == DelegateVisit {
		return when(len(f.Events) == 0, model.ReasonDeparted)
	}
	return when(d.Departed, model.ReasonDeparted)
}

func rebuilt(_ Desired, f Facts) []model.Event {
	if !f.Last.At.Before(f.Rebuilt) {
		return nil
	}
	return []model.Event{{Kind: model.ReasonRebuilt, At: f.Rebuilt.UTC()}}
}

func failedRelease(d Desired, f Facts) []model.Event {
	gate := slices.DeleteFunc(f.eventsOf(model.HostFailed, ""), func(e model.Event) bool { return e.Kind != model.ReasonGateFailed })
	return append(gate, when(d.Failed, model.ReasonConvergenceFailed)...)
}

func unreachable(_ Desired, f Facts) []model.Event {
	agent := f.eventsOf(model.HostUnreachable, "")
	if f.Has(model.ReasonReconnected) {
		return agent
	}
	return append(f.ifFound(model.HostUnreachable, model.ReasonUnreachable), agent...)
}

func failed(_ Desired, f Facts) []model.Event {
	return f.eventsOf(model.HostFailed, model.ReasonGateFailed)
}

func drifted(_ Desired, f Facts) []model.Event {
	return f.ifFound(model.HostDrifted, model.ReasonDrift)
}

func neverApplied(d Desired, f Facts) []model.Event {
	if found := f.ifFound(model.HostNew, model.ReasonNeverApplied); found != nil {
		return found
	}
	return when(d.New, model.ReasonNeverApplied)
}

func changed(_ Desired, f Facts) []model.Event {
	return f.ifFound(model.HostPending, model.ReasonChanges)
}

func pending(_ Desired, f Facts) []model.Event { return f.eventsOf(model.HostPending, "") }

func lacksRelease(d Desired, _ Facts) []model.Event {
	return when(d.Lacks && !d.New, model.ReasonLacksRelease)
}

func doubted(d Desired, f Facts) []model.Event {
	var harmless model.ReasonKind
	if f.Found() == model.HostInSync { // the host is as before the plan
		harmless = model.ReasonPlanAbandoned
	}
	return append(f.eventsOf(model.HostUnknown, harmless), when(d.Unverified, model.ReasonUnverified)...)
}

func inconclusive(_ Desired, f Facts) []model.Event {
	if f.Last.Kind != CheckVisit || f.Last.Found != model.HostUnknown {
		return nil
	}
	return f.ifFound(model.HostUnknown, model.ReasonInconclusive)
}

func proven(_ Desired, f Facts) []model.Event {
	if f.Last.Partial {
		return nil
	}
	if f.Last.Kind == CheckVisit {
		return f.ifFound(model.HostInSync, model.ReasonChecked)
	}
	return f.ifFound(model.HostInSync, model.ReasonApplied)
}
