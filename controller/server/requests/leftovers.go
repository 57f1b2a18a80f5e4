package requests

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
)

// maxConvergenceRequests bounds the search for hosts that have converged to a replaced revision.
const maxConvergenceRequests = 2000

// replacedRun is what a run of a replaced revision has done to a host.
type replacedRun struct {
	id         string
	steps      []change.Step
	unrecorded bool
}

// leftoverSearch compares the runs that a rollback replaces with its own. The maps are by host.
type leftoverSearch struct {
	Rollbacks
	rollback  *model.Request
	revisions []string // the sorted IDs of the replaced ones

	changed   map[string][]replacedRun
	restored  map[string][]change.Step
	completed map[string]bool // the rollback has nothing more to do there

	ownRuns []string // of the restored revision
	managed ManagedFiles
}

// storeLeftovers stores what the replaced revisions have changed and a rollback has not, as far as
// it has got. It does nothing unless q is a rollback or a wave of one, whose run has ended.
func (rb Rollbacks) storeLeftovers(ctx context.Context, q *model.Request) (err error) {
	if o := q.Options; o.Rollback == nil || len(o.Rollback.Replaces) == 0 || !o.RunsJob() || o.Repeats() {
		return nil
	}
	ctx = model.Unrestricted(ctx)
	if parent := q.Options.Parent; parent != nil {
		if q, err = rb.DB.Request(ctx, parent.Pipeline); q == nil || !q.Options.RollsBack() {
			return err
		}
	}

	s := &leftoverSearch{
		Rollbacks: rb, rollback: q, changed: map[string][]replacedRun{},
		restored: map[string][]change.Step{}, completed: map[string]bool{},
	}
	for _, r := range q.Options.Rollback.Replaces {
		s.revisions = append(s.revisions, r.ID)
	}
	slices.Sort(s.revisions)
	if err := s.readRuns(ctx); err != nil {
		return err
	}
	converged, err := rb.DB.LastConvergenceRequests(ctx, q.Project, q.Job, maxConvergenceRequests)
	if err != nil {
		return err
	}
	if err := s.readRemovals(ctx, converged); err != nil {
		return err
	}
	if err := s.readManagedFiles(ctx); err != nil {
		return err
	}
	names := s.names()
	s.addConvergedHosts(converged, names)

	var list []store.Leftovers
	revisions := strings.Join(s.revisions, " ")
	for host := range names {
		list = append(list, store.Leftovers{Request: q.ID, Host: host, Revisions: revisions, Names: model.HostList(names[host]), At: q.Requested})
	}
	defer rb.Changed()
	return rb.DB.Update(ctx, func(tx *store.Tx) error {
		if err := tx.ResetLeftovers(ctx, q.Project, q.Job, revisions); err != nil {
			return err
		}
		return runindex.SaveLeftovers(ctx, tx, q.Project, q.Job, list, rb.Now())
	})
}

// readRuns reads the runs since the release that the rollback restores.
func (s *leftoverSearch) readRuns(ctx context.Context) error {
	later, err := s.requestsSinceRelease(ctx, s.rollback)
	if err != nil {
		return err
	}
	for _, q := range later {
		if err := s.addRun(ctx, q); err != nil {
			return err
		}
	}
	return s.addCompleted(ctx, firstRunOf(s.rollback), record.OK)
}

func (s *leftoverSearch) addRun(ctx context.Context, q *model.Request) error {
	if parent := q.Options.Parent; parent != nil {
		state, err := s.DB.PipelineState(ctx, parent.Pipeline)
		if err != nil || state == model.PipelineRolledBack { // it has stored its own leftovers
			return err
		}
	}
	changes, err := s.changesOf(ctx, q)
	if err != nil {
		return err
	}

	target := s.rollback.Options.Rollback
	switch id := revision.ID(q.RunSpec); {
	case !q.Options.RunsJob():
	case id == target.Revision:
		s.ownRuns = append(s.ownRuns, q.Run)
		for _, h := range changes.Hosts {
			s.restored[h.Name] = append(s.restored[h.Name], h.Steps...)
		}
		return s.addCompleted(ctx, q.Run, record.OK, record.Changed)
	case q.ID > target.Release || slices.Contains(s.revisions, id):
		s.addReplaced(q, changes)
	}

	for run, hosts := range changes.Reversed {
		for _, host := range hosts {
			s.changed[host] = slices.DeleteFunc(s.changed[host], func(r replacedRun) bool { return r.id == run })
		}
	}
	return nil
}

// changesOf returns the changes of a request's run. If its record is gone, it may have changed each
// of its hosts.
func (s *leftoverSearch) changesOf(ctx context.Context, q *model.Request) (*runindex.RunChanges, error) {
	changes, err := s.History.ChangesOf(ctx, q.Run)
	if err == nil || errors.Is(err, store.ErrUnavailable) {
		return changes, err
	}
	listing := &change.Listing{Incomplete: err.Error()}
	hosts, err := s.hostsOf(ctx, q)
	return &runindex.RunChanges{Listing: listing, Affected: slices.Sorted(maps.Keys(hosts))}, err
}

func (s *leftoverSearch) addReplaced(q *model.Request, changes *runindex.RunChanges) {
	steps := map[string][]change.Step{}
	for _, h := range changes.Hosts {
		steps[h.Name] = h.Steps
	}
	for _, host := range changes.Affected {
		s.changed[host] = append(s.changed[host], replacedRun{q.Run, steps[host], changes.Incomplete != ""})
		delete(s.restored, host)
		delete(s.completed, host)
	}
}

// readRemovals reads the last convergence runs on hosts with leftovers, since those may have
// removed some, as when a playbook deletes the directories of other releases.
func (s *leftoverSearch) readRemovals(ctx context.Context, converged []*model.Request) error {
	names := s.names()
	for _, q := range converged[:min(len(converged), maxExaminedRequests)] {
		followsLeftovers := func(host string) bool { return len(names[host]) > 0 && s.changed[host][0].id < q.Run }
		if !slices.ContainsFunc(q.Options.Hosts, followsLeftovers) {
			continue
		}
		changes, err := s.changesOf(ctx, q)
		if err != nil {
			return err
		}
		for _, h := range changes.Hosts {
			if followsLeftovers(h.Name) {
				s.addLaterChanges(q.Run, h.Name, h.Steps, names[h.Name])
			}
		}
	}
	return nil
}

// addLaterChanges adds what a run has done to the leftovers of a host, in the order of the runs.
func (s *leftoverSearch) addLaterChanges(run, host string, steps []change.Step, leftovers []string) {
	var later []change.Step
	for _, step := range steps {
		kept := change.Step{Task: step.Task, Path: step.Path, Action: step.Action}
		for _, c := range step.Changes {
			if slices.Contains(leftovers, effectName(c)) {
				kept.Changes = append(kept.Changes, c)
			}
		}
		later = append(later, kept)
	}
	s.changed[host] = append(s.changed[host], replacedRun{id: run, steps: later})
	slices.SortStableFunc(s.changed[host], func(a, b replacedRun) int { return strings.Compare(a.id, b.id) })
}

// readManagedFiles sets managed for the hosts that would have leftovers without it.
func (s *leftoverSearch) readManagedFiles(ctx context.Context) (err error) {
	replaced := map[string]bool{}
	for host := range s.names() {
		for _, r := range s.changed[host] {
			replaced[r.id] = true
		}
	}
	if len(replaced) == 0 {
		return nil
	}

	own := append([]string{firstRunOf(s.rollback)}, s.ownRuns...)
	s.managed, err = ReadManagedFiles(ctx, s.History, slices.Collect(maps.Keys(replaced)), slices.Compact(own))
	return err
}

// addCompleted counts the hosts with some outcomes in a run as completed.
func (s *leftoverSearch) addCompleted(ctx context.Context, id string, outcomes ...byte) error {
	run, err := s.DB.RunOutcomes(ctx, id)
	if run == nil {
		return err
	}
	names, err := s.DB.HostSetNames(ctx, run.HostSet)
	for place, outcome := range run.Outcomes.All {
		if slices.Contains(outcomes, outcome) {
			s.completed[names[place]] = true
		}
	}
	return err
}

// names returns the leftovers of each host that has any. A host that gets the release later, such
// as an offline one, is expected to have the same things restored as the others.
func (s *leftoverSearch) names() map[string][]string {
	restoredElsewhere := Touched(s.restored)
	byHost := map[string][]string{}
	for host, runs := range s.changed {
		var steps []change.Step
		for _, r := range runs {
			steps = s.managed.Append(steps, r.id, host, r.steps)
		}
		names := Unrestored(steps, s.restored[host])
		if !s.completed[host] {
			names = model.Without(names, restoredElsewhere)
		}
		if slices.ContainsFunc(runs, func(r replacedRun) bool { return r.unrecorded }) {
			names = append(names, UnrecordedChanges)
		}
		if len(names) > 0 {
			byHost[host] = names
		}
	}
	return byHost
}

// addConvergedHosts gives the leftovers of all others to the hosts that got a replaced revision by
// convergence. Their own runs do not tell: on a new host, those create what both revisions manage.
func (s *leftoverSearch) addConvergedHosts(converged []*model.Request, names map[string][]string) {
	all := slices.Concat(slices.Collect(maps.Values(names))...)
	if len(all) == 0 {
		return
	}
	slices.Sort(all)
	all = slices.Compact(all)

	for _, q := range converged {
		if !slices.Contains(s.revisions, revision.ID(q.RunSpec)) {
			continue
		}
		for _, host := range q.Options.Hosts {
			if _, known := s.changed[host]; !known {
				names[host] = all
			}
		}
	}
}

// Conclude calls storeLeftovers for a request that is about to be closed, and returns the result
// of KeptUpgrades.
func (rb Rollbacks) Conclude(ctx context.Context, q *model.Request) (keptUpgrades string, _ error) {
	if err := rb.storeLeftovers(ctx, q); err != nil {
		return "", err
	}
	return rb.KeptUpgrades(ctx, q)
}
