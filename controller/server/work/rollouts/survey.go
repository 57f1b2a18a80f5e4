package rollouts

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
)

// maxLaterRequests bounds the requests after a release that its undo examines.
const maxLaterRequests = 20_000

// survey finds the hosts that got the revision of a rollout after its release, for its undo.
func (ro *Service) survey(ctx context.Context, q *model.Request, p *model.Pipeline) (*model.Pipeline, error) {
	if !pipeline.HasReleased(p) {
		return ro.surveyUnreleased(ctx, q, p)
	}
	if err := ro.stopConvergence(ctx, q); err != nil {
		return nil, err
	}
	pr, err := ro.presenceOf(ctx, q, p)
	if err != nil {
		return nil, err
	}
	later, err := ro.laterRuns(ctx, q)
	if err != nil {
		return nil, err
	}
	history, err := ro.History.Revisions(model.Unrestricted(ctx), q.Project, q.Job)
	if err != nil {
		return nil, err
	}

	s := newSurveyor(q, p, pr, history)
	if s.Release, err = ro.releaseForNewHosts(ctx, q, p, history); err != nil {
		return nil, err
	}
	s.findNew(later)
	for _, r := range later {
		if err := s.add(r, func() ([]string, error) { return ro.Requests.UndoHosts(ctx, r.Run) }); err != nil {
			return nil, err
		}
	}
	return ro.StoreEvent(ctx, q, p, s.result())
}

// surveyUnreleased is survey for a rollout whose revision only its waves have spread.
func (ro *Service) surveyUnreleased(ctx context.Context, q *model.Request, p *model.Pipeline) (*model.Pipeline, error) {
	history, err := ro.History.Revisions(model.Unrestricted(ctx), q.Project, q.Job)
	if err != nil {
		return nil, err
	}
	release, err := ro.releaseForNewHosts(ctx, q, p, history)
	if err != nil {
		return nil, err
	}

	own := revision.ID(q.RunSpec)
	hosts := slices.DeleteFunc(pipeline.FirstConfigured(p), func(host string) bool {
		applied := history.Hosts[host]
		return applied.Revision != own && applied.Started.After(p.Started) // it must keep a later revision
	})
	return ro.StoreEvent(ctx, q, p, pipeline.Surveyed{New: hosts, Release: release})
}

// laterRuns returns the requests that have spread the revision of a rollout, the latest first.
func (ro *Service) laterRuns(ctx context.Context, q *model.Request) (later []*model.Request, _ error) {
	ids, err := ro.DB.AppliedRequestIDs(ctx, q.Project, q.Job, q.ID+1, maxLaterRequests)
	if err != nil {
		return nil, err
	}
	for chunk := range slices.Chunk(ids, 500) {
		list, err := ro.DB.RequestsByID(ctx, chunk)
		if err != nil {
			return nil, err
		}
		later = append(later, slices.DeleteFunc(list, func(r *model.Request) bool { return !spreads(r, q) })...)
	}
	slices.SortFunc(later, func(a, b *model.Request) int { return cmp.Or(b.Started.Compare(a.Started), cmp.Compare(b.ID, a.ID)) })
	return later, nil
}

// spreads reports whether the run of r has applied the revision of a rollout outside its waves.
// Repairs do not count: undoing one would put the drift back, and make the undo of the run before
// it conflict.
func spreads(r, rollout *model.Request) bool {
	o := r.Options
	ownStage := o.Parent != nil && o.Parent.Pipeline == rollout.ID
	hasRun := r.Run != "" && (o.Plan == nil || r.Run != o.Plan.Run)
	return o.RunsJob() && hasRun && !ownStage && o.Remediation == nil && revision.ID(r.RunSpec) == revision.ID(rollout.RunSpec)
}

// stopConvergence cancels the convergence requests with the revision of a rollout that have not
// started. It returns store.ErrRequestChanged while one is running.
func (ro *Service) stopConvergence(ctx context.Context, q *model.Request) error {
	open, err := ro.DB.OpenRequestsOfJob(ctx, q.Project, q.Job)
	for _, r := range open {
		switch {
		case r.Options.Converge == nil || revision.ID(r.RunSpec) != revision.ID(q.RunSpec):
		case r.State.Pending():
			err = cmp.Or(err, ro.Requests.Apply(ctx, r, queue.Cancel, requests.Because(model.CauseSuperseded, "The release is being undone.")))
		default:
			err = cmp.Or(err, store.ErrRequestChanged)
		}
	}
	return err
}

// releaseForNewHosts returns the request of the release before a rollout, or 0 if none can be
// reproduced.
func (ro *Service) releaseForNewHosts(ctx context.Context, q *model.Request, p *model.Pipeline, history revision.History) (int64, error) {
	release := latestRelease(history, max(q.ID, p.Previous+1))
	if release == nil {
		return 0, nil
	}
	_, err := ro.Requests.RollbackRelease(ctx, q.Project, q.Job, release.Request)
	if model.Refusal(err) != "" {
		return 0, nil
	}
	return release.Request, err
}

// newHosts returns model.Pipeline.New for a rollout that changes some hosts.
func (ro *Service) newHosts(ctx context.Context, q *model.Request, changed map[string][]string) (hosts []string, _ error) {
	if !q.Converges() {
		return nil, nil
	}

	rows, err := ro.DB.Convergences(model.Unrestricted(ctx), q.Project, q.Job, "")
	for _, c := range rows {
		if _, changes := changed[c.Host]; changes && c.New && !c.HasRelease() {
			hosts = append(hosts, c.Host)
		}
	}
	return sortedSet(hosts), err
}

// surveyor sorts the hosts of the runs that have spread a revision.
type surveyor struct {
	pipeline.Surveyed
	presence *presence
	holders  map[string]bool    // the hosts that have the revision according to the history
	undone   map[int64][]string // the sorted hosts on which a stage has undone a request
	isNew    map[string]bool
}

func newSurveyor(q *model.Request, p *model.Pipeline, pr *presence, history revision.History) *surveyor {
	s := &surveyor{presence: pr, holders: map[string]bool{}, undone: map[int64][]string{}, isNew: map[string]bool{}}
	if own := history.ByID(revision.ID(q.RunSpec)); own != nil {
		for _, host := range own.Hosts {
			s.holders[host] = true
		}
	}
	for _, stage := range p.Stages {
		if stage.Kind == model.StageUndo && stage.State == model.StageSucceeded {
			s.undone[stage.Undoes] = sortedSet(slices.Concat(s.undone[stage.Undoes], stage.Hosts))
		}
	}
	for _, host := range s.hostsOf(q, p.New) {
		s.isNew[host] = true
	}
	return s
}

// hostsOf returns the sorted hosts of a run that still have what it wrote, and notes those that
// have departed.
func (s *surveyor) hostsOf(r *model.Request, hosts []string) (present []string) {
	for _, host := range model.Without(hosts, s.undone[r.ID]) {
		switch {
		case !s.holders[host]:
		case s.presence.departed(host, r.Started):
			s.Departed = append(s.Departed, host)
		default:
			present = append(present, host)
		}
	}
	return sortedSet(present)
}

// findNew notes the hosts whose first configuration was one of some runs.
func (s *surveyor) findNew(runs []*model.Request) {
	for _, r := range runs {
		if r.Options.Converge != nil && r.Options.Converge.New {
			for _, host := range s.hostsOf(r, r.Options.Hosts) {
				s.isNew[host] = true
			}
		}
	}
}

// add examines a run. changed reads from its record the sorted hosts that it has changed.
func (s *surveyor) add(r *model.Request, changed func() ([]string, error)) error {
	hosts := r.Options.Hosts
	if hosts == nil {
		hosts = slices.Collect(maps.Keys(s.holders))
	}
	hosts = slices.DeleteFunc(s.hostsOf(r, hosts), func(host string) bool { return s.isNew[host] && s.Release != 0 })
	if len(hosts) == 0 {
		return nil
	}

	switch affected, err := changed(); {
	case core.Transient(err):
		return err
	case err == nil: // without a record, it may have changed any of them
		hosts = model.Within(hosts, affected)
	}
	if r.Options.Converge == nil {
		s.Others = append(s.Others, hosts...)
	} else if len(hosts) > 0 {
		s.Runs = append(s.Runs, pipeline.LaterRun{Request: r.ID, Hosts: hosts, Inputs: r.Options.Converge.Inputs})
	}
	return nil
}

func (s *surveyor) result() pipeline.Surveyed {
	e := s.Surveyed
	e.Others = sortedSet(e.Others)
	e.Departed = sortedSet(e.Departed)
	if e.Release != 0 {
		e.New = slices.Sorted(maps.Keys(s.isNew))
		return e
	}
	for _, run := range e.Runs {
		e.New = append(e.New, slices.DeleteFunc(slices.Clone(run.Hosts), func(host string) bool { return !s.isNew[host] })...)
	}
	e.New = sortedSet(e.New)
	return e
}

// sortedSet sorts hosts in place, and returns them without repetitions.
func sortedSet(hosts []string) []string {
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
