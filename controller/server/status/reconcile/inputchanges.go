package reconcile

import (
	"cmp"
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/inputs"
	"volant/controller/server/status/revision"
	"volant/controller/server/work/runspec"
)

const (
	waitOrder   = "Another order alone is not followed. Run the job, or sort the group where it is read."
	waitHandler = "A revision that notifies the handler also applies it."
)

// hostInputs compares what a host has got with the present inputs. A comparison is nil if the
// inputs of its run are unknown.
type hostInputs struct {
	applied *inputs.Comparison // of the run that gave it its revision
	last    *inputs.Comparison // of its last run or check
	check   *inputs.Comparison // last, if that is a later check that has found it in sync
	// changes are those that it has not got, apart from unread, which another run would not read.
	changes, unread []inputs.Change

	visitedSince  bool // last is later than applied
	lastIsCurrent bool // and has had the present inputs
}

// inputsOf returns the hostInputs of a host.
func (e *evidence) inputsOf(host string) hostInputs {
	r, run := e.results[host], e.history.Hosts[host]
	withInventory := e.sharesInventory(run)
	in := hostInputs{applied: e.changesSince(run.Run, withInventory), last: e.changesSince(r.Run, withInventory), visitedSince: r.Run > run.Run}
	switch {
	case !in.visitedSince || in.last == nil:
	case in.last.Check && r.Facts.Last.Found == model.HostInSync: // also one that would only reload
		in.check = in.last
	case !in.last.Check && r.Found() == model.HostInSync: // it has ended since the revisions were read
		in.applied = in.last
	}

	changes := inputs.Outstanding(host, in.applied, in.check)
	changes = append(changes, e.changesSince(e.earlierRun(host), withInventory).Changes(host)...)
	changes = e.skippableOf(run.Revision).AppendOutstanding(changes, host, e.changesSinceFullRun(host, run, in.applied), in.check)
	in.changes, in.unread = inputs.SplitUnread(changes)

	sinceLast, _ := inputs.SplitUnread(in.last.Changes(host))
	in.lastIsCurrent = in.visitedSince && in.last != nil && len(sinceLast) == 0
	return in
}

// sharesInventory reports whether the surveyed inventory is the one that a run would read again. A
// host with a newer revision than the released one may have had other inventory files.
func (e *evidence) sharesInventory(run revision.Applied) bool {
	if e.survey.listing == nil || !e.survey.static || run.Of(e.survey.revision) {
		return true
	}
	return !slices.ContainsFunc(runspec.Values(e.job.Inventory), func(source string) bool { return source != jobs.Enrolled })
}

// inputEvent is the observer of inputs.
func inputEvent(e *evidence, host string) model.Event {
	in, r := e.inputsOf(host), e.results[host]
	checksHosts := e.job.Converge.On || e.job.Watch.On

	// Some inventories have another order in each listing, so a check shows whether it matters.
	checksOrder := checksHosts && inputs.OnlyReorders(in.changes) && r.Found() == model.HostInSync && !in.lastIsCurrent
	neverRecorded := in.applied == nil && in.last == nil && r.Found() == model.HostInSync
	changedBack := in.visitedSince && in.last != nil && !in.lastIsCurrent && r.Found() == model.HostPending

	switch {
	case len(in.changes) > 0 && !checksOrder:
		return model.Event{Kind: model.ReasonInputChanged, Inputs: inputs.Summary(in.changes)}
	case e.awaitsHandler(host, in):
		return model.Event{Kind: model.ReasonInputChanged, Inputs: inputs.Summary(in.unread)}
	case r.Facts.Has(model.ReasonInputChanged) && (!e.isRecorded(host, in) || !e.knowsPresent()):
		return e.stored(host, model.ReasonInputChanged) // nothing shows that the change is gone
	case checksOrder:
		return model.Event{Kind: model.ReasonOrderChanged}
	}
	return eventIf(checksHosts && (neverRecorded || changedBack), model.ReasonInputsUnverified)
}

// awaitsHandler reports whether a host has changes that another run would not read either. A failed
// run is repeated first.
func (e *evidence) awaitsHandler(host string, in hostInputs) bool {
	return len(in.unread) > 0 && !e.history.Hosts[host].Incomplete
}

// isRecorded reports whether the inputs that a host has got are known. A run with tags may have
// read one without applying it everywhere.
func (e *evidence) isRecorded(host string, in hostInputs) bool {
	mayHavePart := e.history.Hosts[host].PartOf != "" && e.results[host].Found() != model.HostInSync
	return (in.applied != nil && !mayHavePart) || in.check != nil
}

// knowsPresent reports whether the inventory and all secrets have been read.
func (e *evidence) knowsPresent() bool { return e.now.Inventory != nil && e.secrets.complete() }

// inputDoubt returns the doubt for the result of inputEvent, or zero.
func (e *evidence) inputDoubt(host string, event model.Event, follow []string) converge.Doubt {
	if event.Kind != model.ReasonInputChanged {
		return converge.Doubt{}
	}

	in := e.inputsOf(host)
	isFollowed := func(c inputs.Change) bool { return slices.Contains(follow, c.Follow()) }
	switch {
	case len(in.changes) > 0 && !event.AwaitsHandler():
		return e.doubtOfChanges(host, event, in, follow)
	case e.awaitsHandler(host, in):
		return converge.Doubt{Cause: event, Wait: waitHandler, Blocked: slices.ContainsFunc(in.unread, isFollowed)}
	case e.isRecorded(host, in):
		return converge.Doubt{Cause: event, Wait: "The present inputs are not known yet."}
	}
	return converge.Doubt{Cause: event, Wait: converge.RunToApply}
}

// doubtOfChanges says what a run needs to apply the changes of a host, and why none may.
func (e *evidence) doubtOfChanges(host string, event model.Event, in hostInputs, follow []string) converge.Doubt {
	run := e.history.Hosts[host]
	sinceApplied, _ := inputs.SplitUnread(in.applied.Changes(host))
	doubt := converge.Doubt{Cause: event, Untried: run.Incomplete && len(sinceApplied) > 0}

	followed := e.history.Released != nil && run.Of(e.history.Released.ID)
	for _, change := range in.changes {
		followed = followed && slices.Contains(follow, change.Follow())
		if !slices.Contains(doubt.Needs, change.Follow()) {
			doubt.Needs = append(doubt.Needs, change.Follow())
		}
		if name := change.Secret(); name != "" {
			doubt.Secrets = append(doubt.Secrets, name)
		}
		if len(e.job.Converge.SkipTags) > 0 && e.skippableOf(run.Revision).Reads(change) {
			doubt.Wait = waitSkippable
		}
		if change.Emptied != "" && !e.allowsEmpty(change.Emptied) && slices.Contains(follow, model.FollowInventory) {
			doubt.Wait = fmt.Sprintf(waitEmptied, change.Emptied)
		}
	}
	if inputs.OnlyReorders(in.changes) && !run.Incomplete { // the next listing may have yet another
		doubt.Wait = cmp.Or(doubt.Wait, waitOrder)
	}
	doubt.Blocked = followsAny(follow, doubt.Needs) && (!followed || doubt.Wait != "")
	if in.applied != nil && followed {
		doubt.Groups = slices.DeleteFunc(in.applied.GroupsOf(host), e.allowsEmpty)
	}

	// A variable may switch a load balancer to a group that it would find empty.
	mayReadOtherGroup := len(doubt.Groups) > 0 && slices.ContainsFunc(in.changes, inputs.Change.MayRedirect)
	if mayReadOtherGroup && len(e.unready) > 0 {
		doubt.Wait = cmp.Or(doubt.Wait, fmt.Sprintf("No host of the group %s has converged yet, and the host may need that group now.", e.unready[0]))
	}
	return doubt
}

func followsAny(follow, needs []string) bool {
	return slices.ContainsFunc(needs, func(input string) bool { return slices.Contains(follow, input) })
}
