package reconcile

import (
	"context"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/revision"
)

const (
	waitCheck   = "A check comes first."
	waitForUser = "Run the job, or roll it back."
	waitTagged  = "Run the job without tags, or roll it back."
)

// doubts returns converge.Facts.Doubts. events are the observed ones, by host.
func (rc *Service) doubts(ctx context.Context, e *evidence, events map[string][]model.Event, follow []string) (map[string]converge.Doubt, error) {
	checked, err := rc.checkedRevisions(ctx, e)
	if err != nil {
		return nil, err
	}

	doubts := map[string]converge.Doubt{}
	for host := range e.results {
		if doubt := e.doubtAbout(host, events[host], follow, checked); doubt.Stands() {
			doubts[host] = doubt
		}
	}
	return doubts, rc.protectClaimedDrift(ctx, e, doubts)
}

// doubtAbout says why its revision is not enough for a host to count as converged, and whether a
// run may change that. Events without a case here affect only its status. A doubt about them would
// keep the host from following its inputs, such as a load balancer from getting new backends.
func (e *evidence) doubtAbout(host string, events []model.Event, follow []string, checked map[string]string) converge.Doubt {
	r := e.results[host]
	observed := func(kind model.ReasonKind) model.Event {
		if i := slices.IndexFunc(events, func(event model.Event) bool { return event.Kind == kind }); i >= 0 {
			return events[i]
		}
		return model.Event{}
	}
	has := func(kind model.ReasonKind) bool { return observed(kind).Kind != "" }
	because := func(kind model.ReasonKind, doubt converge.Doubt) converge.Doubt {
		doubt.Cause = model.Event{Kind: kind}
		return doubt
	}
	ofInputs := e.inputDoubt(host, observed(model.ReasonInputChanged), follow)

	switch {
	case r.Started.Before(r.Rebuilt): // it has no revision, which is enough for convergence
	case r.Started.Before(e.restore.At) && !e.restore.Confirmed:
		return because(model.ReasonRestored, converge.Doubt{Unchecked: true, Wait: waitCheck})
	case r.Started.Before(e.restore.At): // a check may be impossible, and a run tells as much
		return because(model.ReasonRestored, converge.Doubt{Unchecked: true, Wait: e.waitAfterRestore(host)})
	case has(model.ReasonAgentLost):
		return because(model.ReasonAgentLost, converge.Doubt{Unchecked: true, OtherMachine: true, Wait: waitCheck})
	case r.Facts.Has(model.ReasonOtherMachine):
		return because(model.ReasonOtherMachine, converge.Doubt{Unchecked: true, OtherMachine: true, Wait: waitCheck})
	case e.differsAfterRestore(host, checked):
		wait := e.waitAfterRestore(host)
		return because(model.ReasonRestored, converge.Doubt{Wait: wait, Blocked: wait != ""})
	case e.history.RunsRejected(host): // it lacks the release
	case e.keepsRejectedAfterTags(host):
		return because(model.ReasonRejected, converge.Doubt{Wait: waitTagged})
	case has(model.ReasonReturned):
		return because(model.ReasonReturned, converge.Doubt{Unchecked: true, Wait: waitCheck})
	case e.hasPartOfAnotherRevision(host):
		return because(model.ReasonPartOfOther, converge.Doubt{Wait: waitForUser, Blocked: followsAny(follow, ofInputs.Needs)})
	case has(model.ReasonUnselected):
		return because(model.ReasonUnselected, converge.Doubt{Unchecked: true, Wait: "The job no longer runs on it."})
	case ofInputs.Stands():
		return ofInputs
	case e.checkedRelease[host] && r.Found() == model.HostPending:
		return because(model.ReasonDiffers, converge.Doubt{Wait: waitForUser})
	}
	return converge.Doubt{}
}

// checkedRevisions returns the revision of the last run of each host that awaits a check after a
// restore, by run.
func (rc *Service) checkedRevisions(ctx context.Context, e *evidence) (map[string]string, error) {
	var ids []string
	for host, r := range e.results {
		if e.rows[host].Cause == model.ReasonRestored && r.Started.After(e.restore.At) {
			ids = append(ids, r.Run)
		}
	}
	if len(ids) == 0 {
		return nil, nil
	}

	revisions := map[string]string{}
	for _, run := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		q, err := rc.DB.RequestOfRun(ctx, run)
		if err != nil {
			return nil, err
		}
		if q != nil {
			revisions[run] = revision.ID(q.RunSpec)
		}
	}
	return revisions, nil
}

// keepsRejectedAfterTags reports whether a run with tags has replaced only a part of a rejected
// revision on a host.
func (e *evidence) keepsRejectedAfterTags(host string) bool {
	return e.history.Hosts[host].PartOf != "" && len(e.history.EarlierRejected(host)) > 0
}

// hasPartOfAnotherRevision reports whether a run of another revision than the released one has
// ended without completing a host, or was only partly undone there.
func (e *evidence) hasPartOfAnotherRevision(host string) bool {
	applied := e.history.Hosts[host]
	r := e.results[host]
	if !applied.Incomplete || e.history.Released == nil || applied.Of(e.history.Released.ID) {
		return false
	}

	hasEnded := r.Run >= applied.Run
	return hasEnded && (r.Found() != model.HostInSync || e.failedIn[applied.Run][host])
}

// differsAfterRestore reports whether a host of a converging job was visited after a restore, but
// nothing has shown that it has the revision on record.
func (e *evidence) differsAfterRestore(host string, checked map[string]string) bool {
	applied := e.history.Hosts[host]
	if e.rows[host].Cause != model.ReasonRestored || applied.Started.After(e.restore.At) {
		return false
	}

	r := e.results[host]
	isOfItsRevision := checked[r.Run] == applied.Revision || e.checkedRelease[host]
	return r.Found() != model.HostInSync || !isOfItsRevision
}

const waitRestoredGroups = "It reads groups, and enrolled hosts have the groups and variables of the backup. Correct those, and run the job."

// waitAfterRestore says why confirming the release starts no run on a host, or returns "". A
// restore also takes back volant.enrolled, so a load balancer would return to retired hosts.
func (e *evidence) waitAfterRestore(host string) string {
	applied := e.snapshotOf(e.history.Hosts[host].Run)
	readsGroups := applied != nil && len(applied.GroupsOf(host)) > 0
	if !e.restore.Confirmed || !readsGroups || !e.usesEnrolled(host) {
		return ""
	}
	if len(e.absent) > 0 {
		return waitRestoredGroups + " First remove the hosts that have left. These have not connected since the restore: " + model.HostList(e.absent) + "."
	}
	return waitRestoredGroups
}
