package runindex

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// revisionReader turns the requests of a job into events, the latest first.
type revisionReader struct {
	db       store.Reader
	scope    revisionScope
	sets     map[int64]map[int]string     // names of hosts, by set and place
	reversed map[string]map[string]string // results of undos, by run and host
	undos    map[string][]string          // the runs of those undos, by the run that they reverse
	rejected map[string]bool              // the runs whose stored events reject their revision
	released map[int64]bool               // the requests whose stored events release it
	// setsInScope is sets with only the hosts of a run; see namesInScope.
	setsInScope map[int64]map[int]string
	// settled has the hosts that a later run without tags has completed, and settledSets the sets
	// that have only such hosts.
	settled     map[string]bool
	settledSets map[int64]bool
	hasStages   map[int64]bool // by pipeline
	// repeats has the runs that repeated the revision of an earlier run before that was undone,
	// with the earlier runs.
	repeats map[string][]string
	// knownSets are those of an earlier reader, and usedSets those for the next one.
	knownSets, usedSets namedSets
}

func newRevisionReader(db store.Reader, requests []*appliedRequest, stored []revision.Event, reversals []model.Reversal) *revisionReader {
	r := &revisionReader{
		db: db, sets: map[int64]map[int]string{}, reversed: map[string]map[string]string{}, undos: map[string][]string{},
		settled: map[string]bool{}, settledSets: map[int64]bool{}, hasStages: map[int64]bool{}, repeats: map[string][]string{},
		rejected: map[string]bool{}, released: map[int64]bool{}, setsInScope: map[int64]map[int]string{}, usedSets: namedSets{},
	}
	revisionOf := map[string]string{} // by run
	for _, e := range stored {
		revisionOf[e.Run] = e.Revision
		r.rejected[e.Run] = e.Verdict == revision.Rejected
		if e.Verdict == revision.Released && !e.Unfinished {
			r.released[e.Request] = true
		}
	}
	for _, q := range requests {
		revisionOf[q.Run] = q.revision
		if q.Options.Plan != nil { // it has reached the hosts that needed no change
			revisionOf[q.Options.Plan.Run] = q.revision
		}
		if q.Options.Parent != nil && !q.Started.IsZero() { // one whose hosts were all held has passed no gate
			r.hasStages[q.Options.Parent.Pipeline] = true
		}
	}
	for _, v := range reversals {
		if r.reversed[v.Target] == nil {
			r.reversed[v.Target] = map[string]string{}
		}
		alreadyUndone := v.State == string(record.HostUndone) // so it has changed nothing
		for _, host := range v.Hosts {
			alreadyUndone = alreadyUndone && r.reversed[v.Target][host] == v.State
			r.reversed[v.Target][host] = v.State
		}
		r.noteRedone(v)
		if !v.Lockout && !slices.Contains(r.undos[v.Target], v.Run) {
			r.undos[v.Target] = append(r.undos[v.Target], v.Run)
		}
		for run, id := range revisionOf {
			isBetween := v.Target < run && run < v.Run
			if isBetween && !alreadyUndone && id == revisionOf[v.Target] {
				r.repeats[run] = append(r.repeats[run], v.Target)
			}
		}
	}
	return r
}

// noteRedone handles the reversal of an undo or of a lockout revert, which brings back changes of
// the original run.
func (r *revisionReader) noteRedone(v model.Reversal) {
	for run, states := range r.reversed {
		if v.Target != run+model.RevertSuffix && !slices.Contains(r.undos[run], v.Target) {
			continue
		}
		for _, host := range v.Hosts {
			if states[host] != "" {
				states[host] = string(record.HostPartlyUndone)
			}
		}
	}
}

// hasReversal reports whether a run, or one that it has repeated, was reversed on a host at least
// in part.
func (r *revisionReader) hasReversal(run, host string) bool {
	byUndo := func(earlier string) bool {
		state := r.reversed[earlier][host]
		return state != "" && !record.LockoutState(state).Ended()
	}
	return r.reversed[run][host] != "" || slices.ContainsFunc(r.repeats[run], byUndo)
}

// markReversed updates the hosts of a stored event, which may be older than an undo.
func (r *revisionReader) markReversed(e *revision.Event) {
	if len(r.reversed) == 0 {
		return
	}
	applied := e.Applied
	e.Applied = nil
	e.Incomplete = slices.Clone(e.Incomplete)
	for _, host := range applied {
		if r.hasReversal(e.Run, host) {
			e.Incomplete = append(e.Incomplete, host)
		} else {
			e.Applied = append(e.Applied, host)
		}
	}
}

// undone reports whether a run was fully reversed on a host.
func (r *revisionReader) undone(run, host string) bool {
	state := r.reversed[run][host]
	return state == string(record.HostUndone) || state == string(record.LockoutReverted) ||
		slices.ContainsFunc(r.repeats[run], func(earlier string) bool { return r.reversed[earlier][host] == string(record.HostUndone) })
}

// events returns the events of requests and the stored ones that they do not replace, the earliest
// first.
func (r *revisionReader) events(ctx context.Context, requests []*appliedRequest, stored []revision.Event) ([]revision.Event, error) {
	type key struct {
		request  int64
		replaced string // the revision that a rollback rejects, or "" for the request's own event
	}
	keyOf := func(e revision.Event) key {
		if e.RolledBack {
			return key{e.Request, e.Revision}
		}
		return key{request: e.Request}
	}

	byKey := map[key]revision.Event{}
	for _, e := range stored {
		isRead := slices.ContainsFunc(requests, func(q *appliedRequest) bool { return q.ID == e.Request })
		if e.Verdict == revision.Released && !isRead {
			if err := r.rejectIfUndone(ctx, &e); err != nil {
				return nil, err
			}
		}
		r.markReversed(&e)
		byKey[keyOf(e)] = e
	}

	// A request that waited for approval or a window may start after a later one.
	for _, q := range slices.SortedStableFunc(slices.Values(requests), func(a, b *appliedRequest) int { return b.Started.Compare(a.Started) }) {
		if !q.Options.RunsJob() || q.PipelineKind() == model.PipelineSteps { // each step is a request of its own job
			continue
		}
		e, err := r.event(ctx, q)
		if err != nil {
			return nil, err
		}
		if e.RolledBack { // it is in addition to the request's own event
			byKey[keyOf(e)] = e
			e.RolledBack = false
		}
		runDeleted := e.Run == "" && byKey[keyOf(e)].Run != ""
		failedPipeline := q.Pipeline != "" && e.Verdict != revision.Released
		if !runDeleted || failedPipeline {
			byKey[keyOf(e)] = e
		}
		for _, rejection := range revision.Rejections(q.Request) {
			byKey[keyOf(rejection)] = rejection
		}
		if byKey[keyOf(e)], err = r.releaseIfUnfinished(ctx, q, byKey[keyOf(e)]); err != nil {
			return nil, err
		}
	}

	events := slices.SortedFunc(maps.Values(byKey), func(a, b revision.Event) int {
		return cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.Request, b.Request), cmp.Compare(keyOf(a).replaced, keyOf(b).replaced))
	})
	rejected := map[string]bool{} // by run
	for i, e := range events {
		rejected[e.Run] = e.Verdict == revision.Rejected
		if slices.ContainsFunc(r.repeats[e.Run], func(earlier string) bool { return rejected[earlier] }) { // the undo came last
			events[i].Verdict = ""
		}
	}
	return events, nil
}

// releaseIfUnfinished makes the event of a rollback that has stopped without success release its
// revision. The rollback has rejected the released one, so new hosts would get nothing.
func (r *revisionReader) releaseIfUnfinished(ctx context.Context, q *appliedRequest, e revision.Event) (revision.Event, error) {
	inProgress := q.State.Open() && q.Pipeline == ""
	if !q.Options.RollsBack() || e.Verdict != "" || inProgress {
		return e, nil
	}
	if q.State.Open() {
		state, err := r.db.PipelineState(ctx, q.ID)
		if state != model.PipelineHalted {
			return e, err
		}
	}

	e.Verdict = revision.Released
	e.Unfinished = true
	return e, nil
}

// rejectIfUndone updates the stored event of a release whose request is no longer among the recent
// ones.
func (r *revisionReader) rejectIfUndone(ctx context.Context, e *revision.Event) error {
	if len(r.reversed) == 0 {
		return nil
	}

	state, err := r.db.PipelineState(ctx, e.Request)
	if err != nil {
		return err
	}
	undone := state == model.PipelineUndone
	if state == model.PipelinePartlyUndone {
		p, err := r.db.PipelineOutline(ctx, e.Request)
		if p == nil {
			return err
		}
		undone = !revision.StaysSucceeded(p)
	}
	if len(r.reversed[e.Run]) > 0 {
		run, err := r.db.RunOutcomes(ctx, e.Run)
		if run == nil {
			return err
		}
		if undone, err = r.undoneAsAWhole(ctx, run); err != nil {
			return err
		}
	}
	if undone {
		e.Verdict = revision.Rejected
	}
	return nil
}

func (r *revisionReader) event(ctx context.Context, q *appliedRequest) (revision.Event, error) {
	o := q.Options
	e := revision.Event{Request: q.ID, Requested: q.Requested, Started: q.Started, Revision: q.revision, Content: q.Content, Repeats: o.Repeats()}
	e.PartOf = revision.PartOf(q.RunSpec)
	e.Rollback = o.Rollback != nil
	isStage := o.Parent != nil && (o.Parent.Kind == model.StageWave || o.Parent.Kind == model.StageSlice)
	whole := !o.Partial() && !e.Repeats && !isStage
	finished := (q.State == model.RequestFinished && q.Error == "") || q.Cause == model.CauseUpgradesKept
	planOnly := o.Plan != nil && (q.Pipeline != "" || q.Run == o.Plan.Run) // it has no run of its own
	if q.Pipeline != "" && !finished {
		p, err := r.db.PipelineOutline(ctx, q.ID)
		if p == nil {
			return e, err
		}
		if finished = revision.StaysSucceeded(p); !finished {
			if revision.FailedGate(p) || p.RolledBack() || (whole && revision.Rejects(p)) {
				e.RolledBack = p.RolledBack()
				e.Verdict = revision.Rejected
				e.Gate = revision.FailedGate(p)
				return e, nil
			}
			if !whole {
				return e, nil
			}
			if finished, err = r.slicesRelease(ctx, q, p); !finished {
				return e, err
			}
		}
	}
	if whole && finished && (q.Pipeline != "" || planOnly) {
		e.Verdict = revision.Released
		e.Empty = (planOnly || q.Converges()) && !r.hasStages[q.ID]
		e.Hostless = e.Empty && !planOnly
	}

	id := q.Run
	if planOnly && finished {
		id = o.Plan.Run
	}
	run, err := r.runOf(ctx, q, id)
	if run == nil || err != nil {
		return e, err
	}
	e.Run = id
	if whole && !planOnly {
		e.Empty = run.Outcomes == ""
		if e.Verdict, err = r.verdict(ctx, run, q.RunSpec, finished); err != nil {
			return e, err
		}
	}
	if e.Verdict == revision.Released {
		if e.Hostless, err = r.hostless(ctx, run); err != nil {
			return e, err
		}
	}

	err = r.addHosts(ctx, &e, run, planOnly)
	if err != nil || !isStage || o.Parent.Kind != model.StageWave {
		return e, err
	}
	state, err := r.db.PipelineState(ctx, o.Parent.Pipeline)
	if state == model.PipelineFailed && e.Rollback {
		parent, err := r.db.Request(ctx, o.Parent.Pipeline)
		if err != nil || (parent != nil && parent.Cause == model.CauseUpgradesKept) {
			return e, err
		}
	}
	if state != model.PipelineSucceeded {
		e.Rollout = o.Parent.Pipeline
		e.Open = state.Open()
	}
	return e, err
}

// runOf returns the run of a request, or nil. It notes in q what cannot change any more.
func (r *revisionReader) runOf(ctx context.Context, q *appliedRequest, id string) (*store.IndexedRun, error) {
	if q.run != nil {
		r.sets[q.run.HostSet] = q.hosts
		return q.run, nil
	}

	run, err := r.db.RunOutcomes(ctx, id)
	isFinal := run != nil && ranToItsEnd(run) && q.Options.Repeats() && !q.State.Open()
	if !isFinal || err != nil {
		return run, err
	}
	if q.hosts, err = r.namesOf(ctx, run); err == nil {
		q.run = new(*run)
		q.run.HostSet = -q.ID // a new index gives the sets other IDs
	}
	return run, err
}

// namesOf returns the hosts of a run by their places. The result must not be modified.
func (r *revisionReader) namesOf(ctx context.Context, run *store.IndexedRun) (map[int]string, error) {
	if names := r.sets[run.HostSet]; names != nil {
		return names, nil
	}
	if names := r.knownSets[run.HostSetDigest]; names != nil {
		r.sets[run.HostSet], r.usedSets[run.HostSetDigest] = names, names
		return names, nil
	}

	names, err := r.db.HostSetNames(ctx, run.HostSet)
	if err != nil {
		return nil, err
	}
	r.sets[run.HostSet] = names
	r.usedSets.add(run.HostSetDigest, names)
	return names, nil
}

func ranToItsEnd(run *store.IndexedRun) bool {
	return slices.Contains([]record.State{record.StateOK, record.StateChanged, record.StateSomeFailed, record.StateSomeUnreachable}, run.State)
}

// hostless reports whether a run had no other host than the controller.
func (r *revisionReader) hostless(ctx context.Context, run *store.IndexedRun) (bool, error) {
	const controllerNames = 2
	for place := range run.Outcomes.All {
		if place == controllerNames {
			return false, nil
		}
	}
	names, err := r.namesOf(ctx, run)
	return !model.HasManagedHost(slices.Collect(maps.Values(names))), err
}

// undoneAsAWhole reports whether a run was reversed on all hosts that it changed, or a user has
// asked for that. A host that had left before an undo does not count. One that leaves later does,
// or an undo on a single host would reject the revision once the others have been replaced.
func (r *revisionReader) undoneAsAWhole(ctx context.Context, run *store.IndexedRun) (bool, error) {
	if len(r.reversed[run.ID]) == 0 {
		return false, nil
	}
	if r.rejected[run.ID] { // the findings that showed it may have expired
		return true, nil
	}
	remaining, err := r.notReversed(ctx, run)
	if err != nil {
		return false, err
	}
	if len(remaining) == 0 {
		return true, nil
	}

	undos, err := r.db.RunsByID(ctx, r.undos[run.ID])
	if err != nil {
		return false, err
	}
	for _, undo := range undos {
		q, requestErr := r.db.RequestOfRun(ctx, undo.ID)
		departed, err := r.db.HostsDepartedBetween(ctx, run.Started, undo.Started)
		if err := errors.Join(requestErr, err); err != nil {
			return false, err
		}
		forAllHosts := q != nil && q.Options.Undo != nil && !q.Options.Limited()
		othersHadLeft := !slices.ContainsFunc(remaining, func(host string) bool { return !departed[host] })
		if forAllHosts || othersHadLeft {
			return true, nil
		}
	}
	return false, nil
}

// notReversed returns the hosts that a run may have changed, and on which it was not reversed.
func (r *revisionReader) notReversed(ctx context.Context, run *store.IndexedRun) ([]string, error) {
	names, namesErr := r.namesOf(ctx, run)
	hasFindings, findingsErr := r.db.HasFindings(ctx, run.ID)
	changedFirst, err := changedBefore(ctx, r.db, run, record.Failed, record.Unreachable)
	if err := errors.Join(namesErr, findingsErr, err); err != nil {
		return nil, err
	}

	var hosts []string
	for place, outcome := range run.Outcomes.All {
		mayBeChanged := outcome == record.Changed
		if outcome == record.Failed || outcome == record.Unreachable {
			mayBeChanged = changedFirst[place] || !hasFindings
		}
		if mayBeChanged && r.reversed[run.ID][names[place]] == "" {
			hosts = append(hosts, names[place])
		}
	}
	return hosts, nil
}

// addHosts adds the hosts on which no later run has fully replaced a run. A plan counts for those
// that need no change. Whatever it reads must be in revisionBasis.
func (r *revisionReader) addHosts(ctx context.Context, e *revision.Event, run *store.IndexedRun, isPlan bool) error {
	if err := r.scope.basis.addRun(ctx, r.db, e.Request, run, isPlan); err != nil {
		return err
	}
	if r.settledSets[run.HostSet] || r.scope.isEmpty() {
		return nil
	}
	names, err := r.namesInScope(ctx, run)
	if len(names) == 0 || err != nil { // as for another slice
		r.settledSets[run.HostSet] = true
		return err
	}
	stopped := stoppedPlaces(run)
	var lost map[int]bool
	if !isPlan && !e.Repeats { // convergence and remediation retry such hosts
		if lost, err = changedBefore(ctx, r.db, run, record.Unreachable); err != nil {
			return err
		}
	}

	interrupted := !ranToItsEnd(run) && !isPlan
	r.settledSets[run.HostSet] = true
	for place, outcome := range run.Outcomes.All {
		host := names[place]
		missed := outcome == record.Unreachable && !lost[place]
		endedEarly := outcome == record.Failed || interrupted || stopped[place] || lost[place]
		switch {
		case !r.scope.has(host), r.settled[host]:
			continue
		case r.undone(run.ID, host) || missed || (isPlan && outcome != record.OK):
		case endedEarly || r.hasReversal(run.ID, host):
			e.Incomplete = append(e.Incomplete, host)
		default:
			e.Applied = append(e.Applied, host)
			r.settled[host] = e.PartOf == ""
		}
		if !r.settled[host] {
			r.settledSets[run.HostSet] = false
		}
	}
	return nil
}
