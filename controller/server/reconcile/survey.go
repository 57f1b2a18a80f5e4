package reconcile

import (
	"context"
	"slices"
	"sync"
	"time"

	"volant/controller/server/converge"
	"volant/controller/server/core"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/requests"
	"volant/controller/server/revision"
	"volant/controller/server/runspec"
	"volant/controller/server/store"
	"volant/internal/panics"
)

const (
	// surveyInterval is how often a dynamic inventory is listed.
	surveyInterval = 30 * time.Second
	// surveyRetry replaces it after a failure.
	surveyRetry = 10 * time.Second
	// surveyRest is the least time between two surveys of a job, as when many hosts enroll.
	surveyRest = 500 * time.Millisecond
)

// survey is what this server has found out about the released revision of a job. That takes
// checkouts and processes, so it happens in the background.
type survey struct {
	subject
	ended time.Time
	// wait says why the revision cannot be applied. If it is "", spec repeats the revision on no hosts yet.
	wait     string
	spec     model.RunSpec
	listing  *converge.Listing
	unlisted bool // wait says why the listing has failed
	static   bool // only enrollments can change the listing
}

// subject is what a survey is about. It is repeated at once if that changes.
type subject struct {
	release     int64
	revision    string
	commit      string // the newest, which has the job's current rules
	inventories uint64 // core.Env.Inventories, if the job has enrolled hosts
	lists       bool   // this server decides for the job
}

// surveys has the latest survey of each job.
type surveys struct {
	mu      sync.Mutex
	latest  map[string]survey
	running map[string]bool
}

// surveyOf returns the latest survey of a job's released revision, which is zero if there is none
// yet, and starts another one when that is due.
func (rc *Service) surveyOf(ctx context.Context, project string, j *jobs.Job, released *revision.Revision, lists bool) survey {
	name := project + "/" + j.Name
	now := subject{release: released.Request, revision: released.ID, commit: rc.Projects.Commit(project), lists: lists}
	if slices.Contains(runspec.Values(j.Inventory), jobs.Enrolled) {
		now.inventories = rc.Inventories.Load()
	}

	s := &rc.surveys
	s.mu.Lock()
	defer s.mu.Unlock()

	last := s.latest[name]
	interval := surveyInterval
	if last.wait != "" {
		interval = surveyRetry
	}
	age := rc.Now().Sub(last.ended).Abs()
	due := last.subject != now || age >= interval
	if due && !s.running[name] {
		s.running[name] = true
		rc.Work.Go(func() { rc.runSurvey(ctx, project, j, last, now, surveyRest-age) }) // ends with ctx
	}

	if last.release != now.release {
		return survey{}
	}
	return last
}

func (rc *Service) runSurvey(ctx context.Context, project string, j *jobs.Job, last survey, now subject, rest time.Duration) {
	select {
	case <-time.After(rest):
	case <-ctx.Done():
		return
	}

	if now.inventories != 0 {
		now.inventories = rc.Inventories.Load()
	}
	next := survey{subject: now}
	err := panics.Catch(func() error { return rc.survey(ctx, project, j, last, &next) })
	next.ended = rc.Now()
	next.wait = model.Refusal(err)
	if err != nil && next.wait == "" && ctx.Err() == nil {
		rc.Log.Warn("Listing the hosts of a converging job failed", "project", project, "job", j.Name, "error", err)
		next.wait = "The hosts of the job could not be listed. See the server log."
	}

	name := project + "/" + j.Name
	s := &rc.surveys
	s.mu.Lock()
	s.latest[name] = next
	delete(s.running, name)
	s.mu.Unlock()
	rc.Wake()
}

// survey completes next. Every server repeats it, which also keeps the revision's requirements installed.
func (rc *Service) survey(ctx context.Context, project string, j *jobs.Job, last survey, next *survey) error {
	was, err := rc.Requests.ReleaseRequest(ctx, project, j.Name, next.release)
	if err != nil || !next.lists {
		return err
	}

	next.spec = requests.ConvergenceSpec(was)
	next.spec.Options.Converge.New = true
	if last.static && last.subject == next.subject {
		next.spec = last.spec
		next.listing = last.listing
		next.static = true
		return nil
	}

	listing := &converge.Listing{Started: rc.Now(), Hosts: map[string]bool{}}
	hosts, serial, static, err := rc.Requests.ListConverging(ctx, next.spec)
	if err != nil {
		next.unlisted = ctx.Err() == nil && !core.Transient(err)
		return err
	}
	for _, host := range hosts {
		listing.Hosts[host] = true
	}
	next.listing = listing
	next.static = static
	next.spec.Options.Converge.Serial = serial
	return nil
}

// reportListing records the failure of a job whose hosts a survey could not list, or clears it.
func (rc *Service) reportListing(ctx context.Context, project, job string, s survey) error {
	f := model.Failure{Project: project, Job: job, Kind: model.FailureConvergence, Since: rc.Now()}
	if s.unlisted {
		f.Message = s.wait
	}

	current, err := rc.DB.Failures(ctx)
	recorded := slices.ContainsFunc(current, func(c model.Failure) bool { return c.Project == project && c.Job == job && c.Kind == f.Kind })
	if err != nil || recorded == s.unlisted {
		return err
	}

	if s.unlisted {
		rc.Log.Warn("A converging job cannot find new hosts", "project", project, "job", job, "error", s.wait)
	}
	defer rc.Changed()
	return rc.DB.Update(ctx, func(tx *store.Tx) error { return tx.SetFailure(ctx, "", f) })
}

// Reproduces reports whether this server can run a convergence request.
func (rc *Service) Reproduces(ctx context.Context, q *model.Request) bool {
	_, err := rc.Requests.ReleaseRequest(ctx, q.Project, q.Job, q.Options.Converge.Release)
	return err == nil
}
