package reconcile

import (
	"context"
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/inputs"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// evidence is what the runs of a job have shown about its hosts, and what has happened since.
type evidence struct {
	project string
	job     *jobs.Job
	jobID   int64 // in the index; 0 before its first run
	memory  *jobMemory
	at      time.Time // when it was read
	next    time.Time // when it changes by itself, or zero; see hasPassed
	private bool      // see inputs.State.Private

	history   revision.History
	rows      converge.State // nil unless it converges
	results   map[string]store.HostResult
	sets      map[string]store.RunInputSet // by run
	restore   model.Restore
	unseen    []string                     // see absentSince; nil unless it converges
	absent    []string                     // likewise
	watched   map[string]model.WatchStatus // the hosts with problems
	failedIn  map[string]map[string]bool   // by run and host; see readFailures
	skippable map[string]*inputs.Skippable // by revision; see skippableOf
	undoing   map[string]*model.Hold       // by host; nil unless an undo is running

	candidates map[string]candidateState // by host; see readCandidates
	// checkedRelease has hosts whose last run is a check of their release.
	checkedRelease map[string]bool
	provenHosts    map[string]bool // see converge.Facts.Checked

	recorded recordedSecrets // see recordSecrets

	// These are set by setPresent.
	survey  survey
	secrets secretReading
	now     inputs.State
	unready []string // the groups whose hosts are all hidden

	enrolled map[string]model.EnrolledHost
}

// jobMemory is what this server remembers about a job between passes. It can be lost at any time.
type jobMemory struct {
	// variables and secrets are the sorted names that runs have read. The variables only grow,
	// since each change repeats the survey.
	variables, secrets []string
	snapshots          map[string]*inputs.Snapshot // by digest

	compared      inputs.State // what comparisons are with
	comparisons   map[comparisonKey]*inputs.Comparison
	candidates    map[candidateKey]candidateState
	releaseChecks map[releaseCheckKey]bool
	reverted      map[revertedKey]bool

	parts *jobParts

	// Of a job that converges: what was decided last.
	horizon   time.Time // see horizonOf
	decided   *converge.Other
	secretUse secretUse
	kept      map[string]string // as from secretKeeper; nil until it is read
	visible   *model.VisibleHosts
	reopened  map[int64]time.Time // since when each restored enrollment link admits hosts

	// Of another job: what was assessed last, and when to do that again even if nothing changes.
	assessed  assessedState
	next      time.Time
	hasInputs bool // of some run
}

// comparisonKey identifies the comparison of a snapshot with those parts of the present state that
// are not older than its run.
type comparisonKey struct {
	digest                       string
	inventory, outdated, secrets bool
}

func (rc *Service) memoryOf(name string) *jobMemory {
	if rc.memories[name] == nil {
		rc.memories[name] = &jobMemory{parts: new(jobParts)}
	}
	return rc.memories[name]
}

// recall returns the value of a key from the current or the earlier assessment of a job, or else
// computes it. It adds the value to current, with which the caller replaces earlier at the end. So
// the keys that no host has any more are forgotten.
func recall[K comparable, V any](current, earlier map[K]V, key K, compute func() (V, error)) (value V, err error) {
	value, known := current[key]
	if known {
		return value, nil
	}
	if value, known = earlier[key]; !known {
		if value, err = compute(); err != nil {
			return value, err
		}
	}
	current[key] = value
	return value, nil
}

// readEvidence reads the results of a job, which may be newer than its history.
func (rc *Service) readEvidence(ctx context.Context, project string, j *jobs.Job, history revision.History, rows converge.State) (e *evidence, err error) {
	name := project + "/" + j.Name
	e = &evidence{project: project, job: j, memory: rc.memoryOf(name), history: history, rows: rows, at: rc.Now()}
	e.private = rc.Settings.Current().Projects[project].HasJobAccess(j.Name)
	if e.restore, err = rc.restoreOf(ctx, project, j.Name, history); err != nil {
		return nil, err
	}
	if e.jobID, err = rc.DB.JobID(ctx, name); err != nil {
		return nil, err
	}
	if e.results, err = rc.DB.HostResults(ctx, e.jobID); err != nil {
		return nil, err
	}
	if e.watched, err = watchProblems(ctx, rc.DB.Reader, project, j); err != nil {
		return nil, err
	}
	maps.DeleteFunc(e.results, func(host string, _ store.HostResult) bool { return rows[host].State == model.ConvergenceDeparted })

	if err := rc.readFailures(ctx, e); err != nil {
		return nil, err
	}
	if err := e.readUndoing(ctx, rc.DB.Reader); err != nil {
		return nil, err
	}
	if err := e.readCandidates(ctx, rc.Requests.Rollbacks()); err != nil {
		return nil, err
	}

	runs := map[string]bool{}
	for host, r := range e.results {
		runs[r.Run] = true
		runs[history.Hosts[host].Run] = true
		runs[e.earlierRun(host)] = true
	}
	for _, fullRuns := range e.fullRuns() {
		for _, run := range fullRuns {
			runs[run] = true
		}
	}
	if e.sets, err = rc.DB.RunInputSets(ctx, slices.Collect(maps.Keys(runs))); err != nil {
		return nil, err
	}
	if err := rc.loadSnapshots(ctx, e); err != nil {
		return nil, err
	}
	return e, e.readReleaseChecks(ctx, rc.Requests.Rollbacks())
}

// hasPassed reports whether a time has come. If not, the evidence changes then.
func (e *evidence) hasPassed(t time.Time) bool {
	if e.at.Before(t) {
		e.next = earliest(e.next, t)
		return false
	}
	return true
}

// readFailures reads the failures of the runs that left a host of a converging job incomplete
// before a check found it in sync.
func (rc *Service) readFailures(ctx context.Context, e *evidence) (err error) {
	if !e.job.Converge.On {
		return nil
	}

	e.failedIn = map[string]map[string]bool{}
	for host, r := range e.results {
		applied := e.history.Hosts[host]
		checkedSince := r.Run > applied.Run && r.Found() == model.HostInSync
		if _, known := e.failedIn[applied.Run]; known || !applied.Incomplete || !checkedSince {
			continue
		}
		if e.failedIn[applied.Run], err = rc.History.FailedHosts(ctx, applied.Run); err != nil {
			return err
		}
	}
	return nil
}

// readUndoing finds the hosts on which an undo of the job is running.
func (e *evidence) readUndoing(ctx context.Context, db store.Reader) error {
	open, err := db.OpenRequestsOfJob(ctx, e.project, e.job.Name)
	undos := map[int64]bool{}
	for _, q := range open {
		if q.Options.Undo != nil && !q.Options.Check && q.State == model.RequestRunning {
			undos[q.ID] = true
		}
	}
	if len(undos) == 0 {
		return err
	}

	holds, err := db.Holds(ctx, e.project, e.job.Name)
	e.undoing = model.HoldsByHost(slices.DeleteFunc(holds, func(h model.Hold) bool { return !undos[h.Request] }))
	return err
}

// earlierRun returns a run whose inputs a host may still have in part, because the run that gave it
// its revision had tags, failed or was interrupted. It is "" if there is none.
func (e *evidence) earlierRun(host string) string {
	applied := e.history.Hosts[host]
	if last := e.results[host].Run; last < applied.Run {
		return last
	}
	if row := e.rows[host]; applied.Incomplete && row.State == model.ConvergenceDone {
		return row.Run
	}
	return ""
}

// loadSnapshots makes the memory hold the snapshots of e, and the names that they have read.
func (rc *Service) loadSnapshots(ctx context.Context, e *evidence) error {
	m := e.memory
	snapshots := make(map[string]*inputs.Snapshot, len(m.snapshots))
	variables := slices.Clone(m.variables)
	for _, set := range e.sets {
		if snapshots[set.Digest] != nil {
			continue
		}

		s := m.snapshots[set.Digest]
		if s == nil {
			var err error
			if s, err = rc.History.Snapshot(ctx, set.Digest); err != nil {
				return err
			}
			if s == nil { // it has just been deleted
				continue
			}
			variables = append(variables, s.Variables()...)
		}
		snapshots[set.Digest] = s
	}

	var secrets []string
	for _, s := range snapshots {
		secrets = append(secrets, s.Secrets()...)
	}
	slices.Sort(secrets)
	slices.Sort(variables)

	m.snapshots = snapshots
	m.secrets = slices.Compact(secrets)
	m.variables = slices.Compact(variables)
	maps.DeleteFunc(m.comparisons, func(key comparisonKey, _ *inputs.Comparison) bool { return snapshots[key.digest] == nil })
	return nil
}

// setPresent gives the evidence the inputs as they are now.
func (e *evidence) setPresent(s survey, secrets secretReading, hidden []string, enrolled map[string]model.EnrolledHost) {
	e.survey = s
	e.secrets = secrets
	e.enrolled = enrolled
	e.now = inputs.State{Inventory: s.currentInventory(), Hidden: hidden, Secrets: map[string]string{}, Private: e.private}
	maps.Copy(e.now.Secrets, secrets.digests)
	maps.Copy(e.now.Secrets, e.recorded.digests)
	e.now.Enrolled = func(host string) bool {
		_, ok := enrolled[host]
		return ok
	}

	if e.now.Inventory != nil && len(hidden) > 0 {
		e.unready = slices.DeleteFunc(e.now.Inventory.GroupsWithin(hidden), e.allowsEmpty)
	}

	m := e.memory
	sameInventory := m.compared.Inventory == e.now.Inventory && slices.Equal(m.compared.Hidden, hidden)
	if m.comparisons == nil || !sameInventory || m.compared.Private != e.private || !maps.Equal(m.compared.Secrets, e.now.Secrets) {
		m.compared = e.now
		m.comparisons = map[comparisonKey]*inputs.Comparison{}
	}
}

// snapshotOf returns the inputs of a run, or nil if they are unknown.
func (e *evidence) snapshotOf(run string) *inputs.Snapshot {
	return e.memory.snapshots[e.sets[run].Digest]
}

// changesSince compares the inputs of a run with the present ones, or returns nil if they are
// unknown.
func (e *evidence) changesSince(run string, withInventory bool) *inputs.Comparison {
	snapshot := e.snapshotOf(run)
	if snapshot == nil {
		return nil
	}

	// What was read before the run may be older than what the run has read.
	set := e.sets[run]
	key := comparisonKey{
		digest:    set.Digest,
		inventory: withInventory,
		outdated:  e.survey.valid.Before(set.Started),
		secrets:   !e.secrets.started.Before(set.Started),
	}
	if e.memory.comparisons[key] == nil {
		now := e.now
		now.Outdated = key.outdated
		if !key.inventory {
			now.Inventory = nil
		}
		if !key.secrets {
			now.Secrets = e.secretsNotOlderThan(snapshot)
		}
		e.memory.comparisons[key] = snapshot.Compare(now)
	}
	return e.memory.comparisons[key]
}

// secretsNotOlderThan returns those present digests that can be compared with a run that has
// started after they were read. A kept value is never newer than the present one.
func (e *evidence) secretsNotOlderThan(run *inputs.Snapshot) map[string]string {
	digests := map[string]string{}
	maps.Copy(digests, e.recorded.digests)
	for name, kept := range e.memory.kept {
		if present, known := e.now.Secrets[name]; known && run.SecretDigest(name) == kept {
			digests[name] = present
		}
	}
	return digests
}

// newerInventory returns the start of the latest run if that has read another inventory than the
// survey before it, or zero.
func (e *evidence) newerInventory() time.Time {
	var latest store.RunInputSet
	for _, set := range e.sets {
		if set.Started.After(latest.Started) {
			latest = set
		}
	}

	run := e.memory.snapshots[latest.Digest]
	isNewer := run != nil && e.now.Inventory != nil && e.survey.valid.Before(latest.Started)
	if isNewer && run.Contradicts(e.now.Inventory) {
		return latest.Started
	}
	return time.Time{}
}

// lastGroupReader returns the start of the latest run that has read the members of a group, or
// zero.
func (e *evidence) lastGroupReader() (started time.Time) {
	for run, set := range e.sets {
		if s := e.snapshotOf(run); s != nil && s.ReadsGroups() && set.Started.After(started) {
			started = set.Started
		}
	}
	return started
}

// readsGroup reports whether a run whose inputs a host has got has read a group.
func (e *evidence) readsGroup(group string) bool {
	for _, s := range e.memory.snapshots {
		if s.ReadsGroup(group) {
			return true
		}
	}
	return false
}

// removedHosts returns converge.Facts.Removed.
func (e *evidence) removedHosts() (hosts []string) {
	if e.survey.parsed == nil {
		return nil
	}

	for host, r := range e.results {
		if _, known := e.rows[host]; known || e.survey.parsed.Has(host) || !e.ranReleasedInventory(host) {
			continue
		}
		s := e.snapshotOf(r.Run) // hosts that tasks add were never in the inventory
		if s != nil && s.Had(host) && e.survey.valid.After(r.Started) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// ranReleasedInventory reports whether a host has had a revision that is not newer than the
// release. Otherwise a later commit may have added it, which the release's listing cannot have.
func (e *evidence) ranReleasedInventory(host string) bool {
	_, hasRevision := e.history.Hosts[host]
	return hasRevision && !e.history.HasNewerInventory(host)
}

// lister returns converge.Visibility.Listed.
func (e *evidence) lister(inventory *inputs.Inventory) func(host string) bool {
	readers := map[*inputs.Snapshot]bool{}
	for host := range e.results {
		if s := e.snapshotOf(e.history.Hosts[host].Run); s != nil && s.ReadsGroups() {
			readers[s] = true
		}
	}

	return func(host string) bool {
		for s := range readers {
			if s.Lists(host, inventory) {
				return true
			}
		}
		return false
	}
}
