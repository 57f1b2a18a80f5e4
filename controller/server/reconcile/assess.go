package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/converge"
	"volant/controller/server/inputs"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/runindex"
	"volant/controller/server/runspec"
)

// The causes other than changed inputs.
const (
	causeRestored   = runindex.CauseRestored
	causeAgentLost  = "The resident agent is missing or was reinstalled, so the host may be another machine"
	causeReturned   = "The host was out of the inventory, so it may be another machine"
	causeIncomplete = "The host may have a part of another revision, whose run or undo is incomplete"
	causeTagged     = "A run with tags has applied only a part of another revision"
	causeUnreleased = "The host has another revision than the released one"
	causeWithdrawn  = "The host has an unreleased change that the project no longer has. Run the job"
	causeOutdated   = "The host has an unreleased revision, and the job has changed since. Check or run the job"

	causeUndoneToBackup   = "An undo has returned the host to its state at the restore, which may be newer than the backup"
	causeUncheckedChange  = "A watched resource has changed, but the check has not evaluated its task. Run the job"
	causeUnwatched        = "The agent is unreachable, so changes of the host are not seen"
	causeUncheckedOrder   = "A group has another order, and no check has shown yet whether that matters"
	causeUnreadableSecret = "A secret cannot be read, so it may have changed"
	causeUnlisted         = "The inventory cannot be listed, so it may have changed"
)

var otherCauses = []string{
	causeRestored, causeAgentLost, causeReturned, causeIncomplete, runindex.CauseRebuilt, runindex.CauseOtherMachine, runindex.CauseRejected,
	runindex.CauseUnevaluated, causeCommandSecret, causeUncheckedOrder, causeUnreadableSecret, causeUnlisted,
	causeTagged, causeUncheckedChange, causeUnreleased, runindex.CauseUndoing, runindex.CauseConfigured, runindex.CauseUnselected,
	causeUndoneToBackup, causeUnwatched, causeWithdrawn, causeOutdated, causeDiffers,
}

// isOtherCause reports whether a cause starts with one of otherCauses.
func isOtherCause(cause string) bool {
	return slices.ContainsFunc(otherCauses, func(other string) bool { return strings.HasPrefix(cause, other) })
}

// assessment is what has happened to a host since its last run. The zero value means nothing.
type assessment struct {
	cause runindex.Cause
	// doubt has a Cause if the host's revision is not enough for it to count as converged.
	doubt converge.Doubt
	check bool // a check would tell more
	// afterUndo says that the check is to show whether an undo has left the host as the release
	// would write it.
	afterUndo bool
}

// assess returns the assessment of each host that has one. follow is as in converge.Facts.
func (rc *Service) assess(ctx context.Context, e *evidence, follow []string) (map[string]assessment, error) {
	checked, err := rc.checkedRevisions(ctx, e)
	if err != nil {
		return nil, err
	}

	all := map[string]assessment{}
	for host := range e.results {
		a := e.assessHost(host, follow, checked)
		if a.cause.Text != "" || a.doubt.Cause != "" || a.check {
			all[host] = a
		}
	}
	return all, nil
}

// checkedRevisions returns the revision of the last run of each host that awaits a check after a
// restore, by run.
func (rc *Service) checkedRevisions(ctx context.Context, e *evidence) (map[string]string, error) {
	var ids []string
	for host, r := range e.results {
		if e.rows[host].Cause == causeRestored+"." && r.Started.After(e.restore.At) {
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

func (e *evidence) assessHost(host string, follow []string, checked map[string]string) assessment {
	r := e.results[host]
	unknown := func(cause string) assessment {
		return assessment{
			cause: runindex.Cause{Text: cause, Status: model.HostUnknown},
			doubt: converge.Doubt{Cause: cause + ".", Unchecked: true, Wait: "A check comes first."},
		}
	}

	switch {
	case r.Started.Before(r.Rebuilt): // it has no revision, which is enough for convergence
		return assessment{cause: runindex.Cause{Text: runindex.CauseRebuilt, Status: model.HostNew}}
	case r.Started.Before(e.restore.At):
		a := unknown(causeRestored)
		a.check = true
		if e.restore.Confirmed { // a check may be impossible, and a run tells as much
			a.doubt.Wait = e.waitAfterRestore(host)
		}
		return a
	case r.Started.Before(e.agentLost[host]): // package watch requests the check
		a := unknown(causeAgentLost)
		a.doubt.OtherMachine = true
		return a
	case e.mayBeOtherMachine(host):
		a := unknown(runindex.CauseOtherMachine)
		a.doubt.OtherMachine = true
		a.check = true
		return a
	case e.differsAfterRestore(host, checked):
		wait := e.waitAfterRestore(host)
		return assessment{
			cause: runindex.Cause{Text: causeRestored, Status: model.HostPending},
			doubt: converge.Doubt{Cause: causeRestored + ".", Wait: wait, Blocked: wait != ""},
			check: r.Status == model.HostUnreachable,
		}
	case e.staysFailedByGate(host):
		return assessment{cause: runindex.Cause{Text: r.Cause, Status: model.HostFailed}}
	case e.history.RunsRejected(host):
		return assessment{cause: runindex.Cause{Text: runindex.CauseRejected, Status: model.HostPending}}
	case e.keepsRejectedAfterTags(host):
		return assessment{
			cause: runindex.Cause{Text: runindex.CauseRejected, Status: model.HostPending},
			doubt: converge.Doubt{Cause: runindex.CauseRejected + ".", Wait: waitTagged},
		}
	case e.hasReturned(host):
		a := unknown(causeReturned)
		a.check = true
		return a
	case e.hasPartOfAnotherRevision(host):
		a := assessment{doubt: converge.Doubt{Cause: causeIncomplete + ".", Wait: "Run the job, or roll it back."}}
		changed := e.assessInputs(host, follow).doubt.Needs
		a.doubt.Blocked = slices.ContainsFunc(changed, func(input string) bool { return slices.Contains(follow, input) })
		if r.Found() == model.HostInSync { // no check shows that the rest of the run is not needed
			a.cause = runindex.Cause{Text: causeIncomplete, Status: model.HostFailed}
		}
		return a
	}

	// These causes have no doubt, because that would keep the host from following its inputs.
	a := e.assessInputs(host, follow)
	if r.Found() == model.HostInSync {
		a.cause = cmp.Or(a.cause, e.candidates[host].outdated)
		a.cause = cmp.Or(a.cause, e.unevaluatedOf(host), e.unverifiedSecretOf(host), e.unreadableInputOf(host), e.unchecked[host], e.undoing[host], e.configuredOf(host))
		a.cause = cmp.Or(a.cause, e.unwatched[host])
	}
	if a.doubt.Cause == "" && e.awaitsRunWithoutTags(host) {
		a.doubt = converge.Doubt{Cause: causeTagged + ".", Wait: waitTagged}
	}
	if a.doubt.Cause == "" && e.isUnknownOnOtherRevision(host) {
		a.doubt = converge.Doubt{Cause: causeUnreleased + ".", Wait: "Run the job, or roll it back."}
	}
	if a.doubt.Cause == "" && e.isUndoneToBackup(host) {
		a.doubt = converge.Doubt{Cause: causeUndoneToBackup + ".", Wait: "Run the job, or roll it back."}
	}
	if a.doubt.Cause == "" && e.differing[host] {
		a.doubt = converge.Doubt{Cause: causeDiffers + ".", Wait: "Run the job, or roll it back."}
	}
	return e.addUnverified(host, a)
}

// isUndoneToBackup reports whether an undo has removed all that a host has got since a restore, and
// no check has found it in sync since. It may have had a newer state than the backup says.
func (e *evidence) isUndoneToBackup(host string) bool {
	applied, r := e.history.Hosts[host], e.results[host]
	knownFromBackup := applied.Run != "" && applied.Started.Before(e.restore.At)
	if !knownFromBackup || r.Found() == model.HostInSync {
		return false
	}

	justUndone := r.Found() == model.HostPending && e.snapshotOf(r.Run) == nil // an undo has no inputs
	return justUndone || e.rows[host].Cause == causeUndoneToBackup+"."
}

// isUnknownOnOtherRevision reports whether a host has a newer revision than the released one from a
// run that does not represent the job, such as one of another ref.
func (e *evidence) isUnknownOnOtherRevision(host string) bool {
	hasNewer := e.history.Released != nil && e.history.IsAhead(host)
	return hasNewer && e.results[host].Found() == model.HostUnknown
}

// keepsRejectedAfterTags reports whether a run with tags has replaced only a part of a rejected
// revision on a host.
func (e *evidence) keepsRejectedAfterTags(host string) bool {
	return e.history.Hosts[host].PartOf != "" && len(e.history.EarlierRejected(host)) > 0
}

// awaitsRunWithoutTags reports whether a host is pending or unknown after a run with some tasks of
// another revision than the released one.
func (e *evidence) awaitsRunWithoutTags(host string) bool {
	applied, released := e.history.Hosts[host], e.history.Released
	hasOtherPart := applied.PartOf != "" && released != nil && !applied.Of(released.ID)
	found := e.results[host].Found()
	return hasOtherPart && (found == model.HostPending || found == model.HostUnknown)
}

// unevaluatedOf returns runindex.CauseUnevaluated if a host still has it, or zero. A plan that has
// nothing to do on the host ends it by giving the host its revision.
func (e *evidence) unevaluatedOf(host string) runindex.Cause {
	if r := e.results[host]; r.Cause == runindex.CauseUnevaluated && e.history.Hosts[host].Run < r.Run {
		return runindex.Cause{Text: r.Cause, Status: model.HostUnknown}
	}
	return runindex.Cause{}
}

// unreadableInputOf returns the cause of a host with an input that the server has failed to read
// since its last run, or zero.
func (e *evidence) unreadableInputOf(host string) runindex.Cause {
	lastRun := e.results[host].Started
	for _, name := range e.secrets.failed {
		if e.hasSecret(host, name) && !e.secrets.started.Before(lastRun) {
			return runindex.Cause{Text: causeUnreadableSecret + ": " + name, Status: model.HostUnknown}
		}
	}
	listingFailed := e.survey.unlisted || e.survey.projectUnlisted
	if listingFailed && !e.survey.started.Before(lastRun) {
		return runindex.Cause{Text: causeUnlisted, Status: model.HostUnknown}
	}
	return runindex.Cause{}
}

// mayBeOtherMachine reports whether another job has found a sign of a rebuild, and no run of this
// one has reached the host since.
func (e *evidence) mayBeOtherMachine(host string) bool {
	r := e.results[host]
	missedSince := r.Status == model.HostUnreachable && e.rows[host].Cause == runindex.CauseOtherMachine+"."
	return r.Cause == runindex.CauseOtherMachine || missedSince
}

// staysFailedByGate reports whether the index has given a host the status Failed only because its
// revision has failed a gate, and that still holds.
func (e *evidence) staysFailedByGate(host string) bool {
	r := e.results[host]
	applied := e.history.ByID(e.history.Hosts[host].Revision)
	failedGate := applied != nil && applied.Status == revision.Rejected && applied.Gate
	return failedGate && r.Caused && r.Status == model.HostFailed
}

// hasReturned reports whether a host was out of its inventory since its last run, and does not get
// the release again. It was out of a dynamic one too briefly, or the job does not converge.
func (e *evidence) hasReturned(host string) bool {
	enrolledSince := e.results[host].Started.Before(e.enrolled[host].Enrolled)
	if enrolledSince && !e.job.Converge.On {
		return true
	}

	row := e.rows[host]
	converges := row.Enrolled || row.New || row.Unverified
	return !converges && e.results[host].Started.Before(row.Arrived)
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
	if e.rows[host].Cause != causeRestored+"." || applied.Started.After(e.restore.At) {
		return false
	}

	r := e.results[host]
	return r.Found() != model.HostInSync || checked[r.Run] != applied.Revision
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

// assessInputs compares what a host has got with the present inputs.
func (e *evidence) assessInputs(host string, follow []string) (a assessment) {
	r := e.results[host]
	run := e.history.Hosts[host]
	withInventory := e.sharesInventory(run)
	applied := e.changesSince(run.Run, withInventory)
	last := e.changesSince(r.Run, withInventory)
	visitedSince := r.Run > run.Run

	var check *inputs.Comparison
	switch {
	case !visitedSince || last == nil:
	case last.InSync(host):
		check = last
	case !last.Check && r.Found() == model.HostInSync: // it has ended since the revisions were read
		applied = last
	}
	changes := inputs.Outstanding(host, applied, check)
	changes = append(changes, e.changesSince(e.earlierRun(host), withInventory).Changes(host)...)
	skippable := e.skippableOf(run.Revision)
	changes = skippable.AppendOutstanding(changes, host, e.changesSinceFullRun(host, run, applied), check)
	sinceLast, _ := inputs.SplitUnread(last.Changes(host))
	lastIsCurrent := visitedSince && last != nil && len(sinceLast) == 0
	changes, unread := inputs.SplitUnread(changes)

	// Some inventories have another order in each listing, so a check shows whether it matters.
	checksHosts := e.job.Converge.On || e.job.Watch.On
	checksOrder := checksHosts && inputs.OnlyReorders(changes) && r.Found() == model.HostInSync && !lastIsCurrent

	if len(changes) == 0 || checksOrder {
		// A run with tags may have read an input without applying it everywhere.
		mayHavePart := run.PartOf != "" && r.Found() != model.HostInSync
		a = e.keepCause(host, (applied != nil && !mayHavePart) || check != nil)
		neverRecorded := applied == nil && last == nil && r.Found() == model.HostInSync
		changedBack := visitedSince && last != nil && !lastIsCurrent && r.Found() == model.HostPending
		undone := visitedSince && last == nil && applied != nil && r.Found() == model.HostPending // an undo has no inputs
		a.afterUndo = undone && e.job.Converge.On && run.Of(e.survey.revision)
		a.check = neverRecorded || changedBack || a.afterUndo || checksOrder
		if checksOrder && a.cause.Text == "" {
			a.cause = runindex.Cause{Text: causeUncheckedOrder, Status: model.HostUnknown}
		}
		if len(unread) > 0 && !run.Incomplete { // a failed run is repeated first
			a.cause, a.doubt = awaitHandler(unread, follow)
		}
		return a
	}

	sinceApplied, _ := inputs.SplitUnread(applied.Changes(host))
	a.cause = runindex.Cause{Text: inputs.Describe(changes), Status: model.HostPending}
	a.doubt = converge.Doubt{Cause: a.cause.Text + ".", Untried: run.Incomplete && len(sinceApplied) > 0}
	followed := e.history.Released != nil && run.Of(e.history.Released.ID)
	for _, change := range changes {
		followed = followed && slices.Contains(follow, change.Follow())
		if !slices.Contains(a.doubt.Needs, change.Follow()) {
			a.doubt.Needs = append(a.doubt.Needs, change.Follow())
		}
		if name := change.Secret(); name != "" {
			a.doubt.Secrets = append(a.doubt.Secrets, name)
		}
		if len(e.job.Converge.SkipTags) > 0 && skippable.Reads(change) {
			a.doubt.Wait = waitSkippable
		}
		if change.Emptied != "" && !e.allowsEmpty(change.Emptied) && slices.Contains(follow, model.FollowInventory) {
			a.doubt.Wait = fmt.Sprintf(waitEmptied, change.Emptied)
		}
	}
	if inputs.OnlyReorders(changes) && !run.Incomplete { // the next listing may have yet another
		a.doubt.Wait = cmp.Or(a.doubt.Wait, waitOrder)
	}
	expectsRun := slices.ContainsFunc(a.doubt.Needs, func(input string) bool { return slices.Contains(follow, input) })
	a.doubt.Blocked = expectsRun && (!followed || a.doubt.Wait != "")
	if applied != nil && followed {
		a.doubt.Groups = slices.DeleteFunc(applied.GroupsOf(host), e.allowsEmpty)
	}

	// A variable may switch a load balancer to a group that it would find empty.
	mayReadOtherGroup := len(a.doubt.Groups) > 0 && slices.ContainsFunc(changes, inputs.Change.MayRedirect)
	if mayReadOtherGroup && len(e.unready) > 0 {
		a.doubt.Wait = cmp.Or(a.doubt.Wait, fmt.Sprintf("No host of the group %s has converged yet, and the host may need that group now.", e.unready[0]))
	}

	// A host that is known to differ needs no further check.
	mayBeInSync := r.Found() == model.HostInSync && !lastIsCurrent
	willRun := followed && a.doubt.Wait == ""
	a.check = !willRun && (mayBeInSync || r.Status == model.HostUnreachable)
	return a
}

const (
	waitTagged  = "Run the job without tags, or roll it back."
	waitOrder   = "Another order alone is not followed. Run the job, or sort the group where it is read."
	waitHandler = "A revision that notifies the handler also applies it."
)

// awaitHandler returns the cause and the doubt for changes that another run would not read either.
func awaitHandler(unread []inputs.Change, follow []string) (runindex.Cause, converge.Doubt) {
	cause := runindex.Cause{Text: inputs.Describe(unread) + runindex.CauseOfHandler, Status: model.HostPending}
	isFollowed := func(c inputs.Change) bool { return slices.Contains(follow, c.Follow()) }
	return cause, converge.Doubt{Cause: cause.Text + ".", Wait: waitHandler, Blocked: slices.ContainsFunc(unread, isFollowed)}
}

// sharesInventory reports whether the surveyed inventory is the one that a run would read again. A
// host with a newer revision than the released one may have had other inventory files.
func (e *evidence) sharesInventory(run revision.Applied) bool {
	if e.survey.listing == nil || !e.survey.static || run.Of(e.survey.revision) {
		return true
	}
	return !slices.ContainsFunc(runspec.Values(e.job.Inventory), func(source string) bool { return source != jobs.Enrolled })
}

// keepCause returns the changed inputs that were found earlier, unless they are known to be gone.
// recorded says that the inputs that the host has got are known.
func (e *evidence) keepCause(host string, recorded bool) assessment {
	r := e.results[host]
	_, cause := runindex.SplitUnverified(r.Cause)
	if r.Found() != model.HostInSync { // a later check has ended r.Cause, but not the change
		cause = cmp.Or(cause, strings.TrimSuffix(e.rows[host].Cause, "."))
	}

	isOfGate := r.Caused && r.Status == model.HostFailed
	isOfInputs := cause != "" && !isOfGate && !isOtherCause(cause)
	presentKnown := e.now.Inventory != nil && e.secrets.complete()
	if !isOfInputs || (recorded && presentKnown) {
		return assessment{}
	}

	a := assessment{cause: runindex.Cause{Text: cause, Status: model.HostPending}, doubt: converge.Doubt{Cause: cause + "."}}
	a.doubt.Wait = "The present inputs are not known yet."
	if !recorded {
		a.doubt.Wait = converge.RunToApply
	}
	return a
}

// storeCauses shows the assessments of a job as statuses and findings.
func (rc *Service) storeCauses(ctx context.Context, e *evidence, assessments map[string]assessment) error {
	causes := make(map[string]runindex.Cause, len(assessments))
	for host, a := range assessments {
		causes[host] = a.cause
	}
	return rc.History.SetCauses(ctx, e.jobID, e.results, causes, rc.Now())
}
