package requests

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/inputs"
	"volant/internal/panics"
)

// jobState is a job in one state of its project.
type jobState struct {
	name    string // for messages
	project *projects.Project
	job     *jobs.Job
	request *model.Request // it has the content and the options
}

// stateOf returns the state that a pinned spec runs.
func (rb Rollbacks) stateOf(ctx context.Context, name string, s model.RunSpec, current *projects.Project) (jobState, error) {
	q := &model.Request{RunSpec: s}
	p, err := restoredProject(ctx, rb.Projects, q, current)
	if err != nil {
		return jobState{}, err
	}
	j, err := p.Job(s.Job)
	return jobState{name: name, project: p, job: j, request: q}, err
}

// presentState returns the present job with the prompt values of an earlier state.
func (rb Rollbacks) presentState(p *projects.Project, j *jobs.Job, earlier jobState) (jobState, error) {
	job := *j
	job.Schedules = earlier.job.Schedules
	job.Alerts = earlier.job.Alerts
	job.Prompts = maps.Clone(earlier.job.Prompts)
	for name, prompt := range j.Prompts {
		if _, known := job.Prompts[name]; known || prompt.DefaultText() == "" {
			continue
		}
		if job.Prompts == nil {
			job.Prompts = map[string]jobs.Prompt{}
		}
		job.Prompts[name] = prompt
	}

	q := *earlier.request
	q.Options.LaterInventory = nil
	var err error
	q.Content, _, err = rb.Projects.Content(p)
	return jobState{name: "the present commit", project: p, job: &job, request: &q}, err
}

// viewOf lists what all hosts get in a state.
func (rb Rollbacks) viewOf(ctx context.Context, state jobState) (*inputs.View, error) {
	s := RepetitionOf(state.request, "", model.ByWatch, "")
	s.Options.Remediation = nil
	s.Options.Check = true
	s, err := rb.BuildSpec(s, state.project, state.job, state.request.Content)
	if err != nil {
		return nil, unknownHosts(state, err)
	}
	return rb.viewOfSpec(ctx, state, s)
}

func (rb Rollbacks) viewOfSpec(ctx context.Context, state jobState, s model.RunSpec) (*inputs.View, error) {
	s.Definition = new(*s.Definition)
	s.Definition.SSHKey = "" // its secret may be gone
	s.Options.ListVariables = []string{record.EffectiveVariables}
	text, err := rb.listOutput(ctx, state.request, s, state.project, false)
	if err != nil {
		return nil, unknownHosts(state, err)
	}

	listed, err := parseListed(text)
	if err == nil && listed.Inventory == nil {
		err = model.Errorf("The listing has no variables.")
	}
	if err != nil {
		return nil, unknownHosts(state, err)
	}
	return inputs.NewView(*listed.Inventory, listed.Hosts), nil
}

func unknownHosts(state jobState, err error) error {
	if why := model.Refusal(err); why != "" {
		return model.Conflict(fmt.Sprintf("The hosts and variables of %s are unknown, so the rollback cannot be verified. %s", state.name, why))
	}
	return err
}

// viewsOf is viewOf for several states at the same time.
func (rb Rollbacks) viewsOf(ctx context.Context, states ...jobState) ([]*inputs.View, error) {
	views := make([]*inputs.View, len(states))
	errs := make([]error, len(states))
	var listings sync.WaitGroup
	for i, state := range states {
		listings.Go(func() { // ends with the listing, which has a time limit
			errs[i] = panics.Catch(func() (err error) {
				views[i], err = rb.viewOf(ctx, state)
				return err
			})
		})
	}
	listings.Wait()
	return views, cmp.Or(errs...)
}

// verifyCombination refuses the spec of a rollback unless each host gets what the release or the
// present commit gives it. It sets Rollback.Unselected. p and j are current.
func (rb Rollbacks) verifyCombination(ctx context.Context, s model.RunSpec, release *model.Request, p *projects.Project, j *jobs.Job) error {
	earlier, earlierErr := rb.stateOf(ctx, "that release", release.RunSpec, p)
	combined, err := rb.stateOf(ctx, "that release with the present inventory", s, p)
	if err := cmp.Or(earlierErr, err); err != nil {
		return err
	}
	present, err := rb.presentState(p, j, earlier)
	if err != nil {
		return err
	}

	views, err := rb.viewsOf(ctx, earlier, present, combined)
	if err != nil {
		return err
	}
	r := inputs.Rollback{Earlier: views[0], Present: views[1], Combined: views[2]}
	r.Private = rb.Projects.Settings.Current().Projects[s.Project].HasJobAccess(s.Job)
	if r.Replaced, err = rb.replacedHosts(ctx, s); err != nil {
		return err
	}
	if r.Refusal() != "" {
		if r.PresentAgain, err = rb.viewOf(ctx, present); err != nil {
			return err
		}
		if why := r.Refusal(); why != "" {
			return model.Conflict(why)
		}
	}
	s.Options.Rollback.Unselected = r.Unselected()
	return nil
}

// replacedHosts returns the hosts that run a revision that a rollback replaces, or that an earlier
// one has left behind.
func (rb Rollbacks) replacedHosts(ctx context.Context, s model.RunSpec) (map[string]bool, error) {
	history, historyErr := rb.History.RevisionsWithFormerHosts(ctx, s.Project, s.Job)
	left, err := rb.DB.UnselectedHosts(ctx, s.Project, s.Job)
	hosts := map[string]bool{}
	for _, l := range left {
		hosts[l.Host] = true
	}
	for host, applied := range history.Hosts {
		isApplied := func(r model.ReplacedRevision) bool { return r.ID == applied.Revision }
		if slices.ContainsFunc(s.Options.Rollback.Replaces, isApplied) {
			hosts[host] = true
		}
	}
	return hosts, cmp.Or(historyErr, err)
}

// VerifyConnections returns a refusal if a release reaches hosts in another way than the admitted
// spec of a rollout, whose content p has. The rollback of a rollout repeats the release with its
// own inventory, so its variables and its groups need no comparison.
func (rb Rollbacks) VerifyConnections(ctx context.Context, q *model.Request, spec model.RunSpec, p *projects.Project, release int64) error {
	was, err := rb.RollbackRelease(ctx, q.Project, q.Job, release)
	if err != nil || was.Content.Commit == "" { // a directory is unchanged
		return err
	}
	earlier, err := rb.stateOf(ctx, "that release", was.RunSpec, rb.Projects.Get(q.Project))
	if err != nil {
		return err
	}

	before, err := rb.viewOf(ctx, earlier)
	if err != nil {
		return err
	}
	now, err := rb.viewOfSpec(ctx, jobState{name: "the rollout", project: p, request: q}, spec)
	if err != nil {
		return err
	}
	if name, hosts := inputs.ConnectionChange(before, now); name != "" {
		return model.Errorf("That release has another %s for %s, so it could reach the wrong machine.", name, model.HostList(hosts))
	}
	return nil
}
