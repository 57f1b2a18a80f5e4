package reconcile

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/inputs"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
	"volant/internal/panics"
	"volant/internal/wait"
)

const (
	// surveyInterval is how often a dynamic inventory is listed.
	surveyInterval = 30 * time.Second
	// surveyRetry replaces it after a failure in a converging job.
	surveyRetry = 10 * time.Second
	// idleSurveyInterval replaces it for a job without converge or watch.
	idleSurveyInterval = 10 * time.Minute
	// surveyRest is the least time between two surveys of a job, as when many hosts enroll.
	surveyRest = 500 * time.Millisecond
	// requestedRest is the least time before a survey that relist has asked for.
	requestedRest = 5 * time.Second
)

// survey is what this server has found out about the released revision and the inventory of a job.
// That takes checkouts and processes, so it happens in the background.
type survey struct {
	subject
	started, ended time.Time
	// wait says why the revision cannot be applied. If it is "", spec repeats the revision on no hosts yet.
	wait       string
	spec       model.RunSpec
	follow     []string // of the release
	allowEmpty []string // likewise
	listing    *converge.Listing
	unlisted   bool // wait says why the listing has failed
	// projectUnlisted says that a converging job without a usable release could not be listed.
	projectUnlisted bool
	added           addedHosts

	// inventory is that of the listing or, without one, of the project as it is. It is nil if
	// unknown.
	inventory *record.Listing
	parsed    *inputs.Inventory // the same, if there is a listing
	selected  []string          // the sorted hosts of it that the plays select
	variables []string          // whose digests it has
	content   model.Content     // that it was listed from
	static    bool              // only the content and enrollments can change it
	sources   string            // as in model.VisibleHosts
	valid     time.Time         // as in converge.Listing
	listed    time.Time         // the start of the last survey that did not reuse an inventory
}

// subject is what a survey is about. It is repeated if that changes.
type subject struct {
	release     int64 // 0 if only the inventory is wanted
	revision    string
	commit      string // the newest, which has the job's current rules
	inventories uint64 // core.Env.Inventories, if the job has enrolled hosts
	names       string // survey.variables, joined
	lists       bool   // this server decides for the job
}

// surveyOrder says what is to be found out about a job.
type surveyOrder struct {
	subject
	project   string
	job       *jobs.Job
	variables []string
	// Without a release: the run whose prompt values the listing gets. It has read the inventory
	// too.
	lastRun        string
	lastRunStarted time.Time
}

// surveys has the latest survey of each job.
type surveys struct {
	mu        sync.Mutex
	latest    map[string]survey
	running   map[string]bool
	requested map[string]time.Time // see relist
	// changed has the start of the last survey that found a change, by surveyOrder.sourcesKey.
	changed map[string]time.Time
	// turn lets the jobs that do not converge list their inventories one at a time.
	turn chan struct{}
}

func (rc *Service) newOrder(project string, j *jobs.Job, variables []string) surveyOrder {
	o := surveyOrder{project: project, job: j, variables: variables}
	o.subject = subject{commit: rc.Projects.Commit(project), names: strings.Join(variables, "\n"), lists: true}
	if listsEnrolled(j) {
		o.inventories = rc.Inventories.Load()
	}
	return o
}

// sourcesKey is equal for the jobs of a project that have the same inventory.
func (o surveyOrder) sourcesKey() string {
	return o.project + "\n" + strings.Join(runspec.Values(o.job.Inventory), "\n")
}

// relist asks for a survey of PROJECT/JOB that starts after a time.
func (rc *Service) relist(name string, after time.Time) {
	s := &rc.surveys
	s.mu.Lock()
	defer s.mu.Unlock()

	if after.After(s.requested[name]) {
		s.requested[name] = after
	}
}

// surveyOf returns the latest survey of a job, which is zero if there is none yet, and starts
// another one when that is due.
func (rc *Service) surveyOf(ctx context.Context, o surveyOrder) survey {
	name := o.project + "/" + o.job.Name
	s := &rc.surveys
	s.mu.Lock()
	defer s.mu.Unlock()

	now := rc.Now()
	last := s.latest[name]
	if last.static && last.subject == o.subject && o.commit != "" { // a directory may change unannounced
		last.valid = now
	}

	age := now.Sub(last.ended).Abs()
	outdated := last.valid.Before(s.requested[name]) || last.started.Before(s.changed[o.sourcesKey()])
	requested := outdated && age >= requestedRest
	due := requested || o.isDue(last, now)
	if due && !s.running[name] {
		s.running[name] = true
		delete(s.requested, name)
		rc.Work.Go(func() { rc.runSurvey(ctx, o, last, max(surveyRest, convergenceRest(len(last.selected)))-age) }) // ends with ctx
	}

	if last.release != o.release {
		return survey{}
	}
	current := last // a copy, because the goroutine reads last
	if last.listing != nil {
		listing := *last.listing
		listing.Valid = last.valid
		current.listing = &listing
	}
	return current
}

// isDue reports whether the last survey is too old, or about something else.
func (o surveyOrder) isDue(last survey, now time.Time) bool {
	age := now.Sub(last.ended).Abs()
	changed := last.subject != o.subject
	if o.release != 0 {
		if last.wait != "" {
			return changed || age >= surveyRetry
		}
		return changed || age >= surveyInterval
	}

	inventoryChanged := last.commit != o.commit || last.inventories != o.inventories
	if o.job.Watch.On && inventoryChanged && age >= requestedRest {
		return true
	}

	// The first change after a quiet time is compared at once.
	hasRested := !last.listed.IsZero() && now.Sub(last.listed).Abs() >= surveyInterval
	if last.inventories != o.inventories && hasRested {
		return true
	}

	// A run has read the inventory too, but only a survey compares it for the hosts of other runs.
	if age < surveyInterval || now.Sub(o.lastRunStarted).Abs() < surveyInterval {
		return age >= idleSurveyInterval && !last.ended.IsZero()
	}
	return o.job.Watch.On || last.static || inventoryChanged || age >= idleSurveyInterval
}

func (rc *Service) runSurvey(ctx context.Context, o surveyOrder, last survey, rest time.Duration) {
	if !wait.Sleep(ctx, rest) {
		return
	}
	if o.release == 0 {
		select {
		case rc.surveys.turn <- struct{}{}:
			defer func() { <-rc.surveys.turn }()
		case <-ctx.Done():
			return
		}
	}

	if o.inventories != 0 {
		o.inventories = rc.Inventories.Load()
	}
	next := survey{subject: o.subject, started: rc.Now(), listed: rc.Now(), variables: o.variables}
	err := panics.Catch(func() error { return rc.survey(ctx, o, last, &next) })
	next.ended = rc.Now()
	next.wait = model.Refusal(err)
	if err != nil && next.wait == "" && ctx.Err() == nil {
		rc.Log.Warn("Listing the hosts of a job failed", "project", o.project, "job", o.job.Name, "error", err)
		next.wait = "The hosts of the job could not be listed. See the server log."
	}

	name := o.project + "/" + o.job.Name
	s := &rc.surveys
	foundChange := next.differsFrom(last)
	s.mu.Lock()
	// Otherwise jobs would prompt each other without end if a variable differs in each listing.
	if wasPrompted := last.started.Before(s.changed[o.sourcesKey()]); foundChange && !wasPrompted {
		s.changed[o.sourcesKey()] = next.started
	}
	s.latest[name] = next
	delete(s.running, name)
	s.mu.Unlock()
	if !slices.Equal(next.added.hosts, last.added.hosts) {
		rc.Changed()
	}
	rc.Wake()
}

// survey completes next. Every server repeats it, which also keeps the revision's requirements installed.
func (rc *Service) survey(ctx context.Context, o surveyOrder, last survey, next *survey) error {
	if o.release == 0 {
		return rc.surveyProject(ctx, o, last, next)
	}

	was, err := rc.Requests.ReleaseRequest(ctx, o.project, o.job.Name, o.release)
	if model.Refusal(err) != "" && o.lists && len(o.variables) > 0 {
		_ = rc.surveyProject(ctx, o, last, next) // the inventory stays unknown, and err matters more
	}
	if err != nil {
		return err
	}
	next.added = rc.listAdded(ctx, o, was, last.added)
	if !o.lists {
		return nil
	}

	next.content = was.Content
	if was.Definition.Converge != nil {
		next.follow = was.Definition.Converge.Follow
		next.allowEmpty = was.Definition.Converge.AllowEmpty
	}
	if last.listing != nil && next.reuse(last) {
		next.spec = last.spec
		next.listing = last.listing
		next.parsed = last.parsed
		return nil
	}

	next.spec = requests.ConvergenceSpec(was)
	next.spec.Options.Converge.New = true
	listed, err := rc.Requests.ListInventory(ctx, next.spec, o.variables)
	if err != nil {
		next.unlisted = ctx.Err() == nil && !core.Transient(err)
		return err
	}

	next.take(listed)
	next.spec.Options.Converge.Serial = listed.Serial
	next.listing = next.newListing(listed.Hosts, last.listing)
	return nil
}

// surveyProject lists the inventory as a check of the job would read it now.
func (rc *Service) surveyProject(ctx context.Context, o surveyOrder, last survey, next *survey) (err error) {
	if next.content, _, err = rc.Projects.Content(rc.Projects.Get(o.project)); err != nil {
		return err
	}
	if next.reuse(last) {
		return nil
	}

	// The surveys of a release that cannot be applied are more frequent than listings should be.
	unchanged := last.subject == next.subject && last.content == next.content
	if o.release != 0 && unchanged && next.started.Sub(last.valid).Abs() < surveyInterval {
		next.inventory = last.inventory
		next.selected = last.selected
		next.valid = last.valid
		next.projectUnlisted = last.projectUnlisted
		return nil
	}
	next.valid = next.started

	s := model.RunSpec{Project: o.project, Job: o.job.Name, Requester: model.Trigger(model.ByWatch), Options: model.Options{Check: true}}
	q, err := rc.DB.RequestOfRun(ctx, o.lastRun)
	if err != nil {
		return err
	}
	if requests.IsOfJob(q, o.project, o.job.Name) { // the job may require prompt values
		s.Options.Answers = q.Options.Answers
	}

	listed, err := rc.Requests.ListInventory(ctx, s, o.variables)
	if err == nil {
		next.take(listed)
	}
	hasServerError := err != nil && model.Refusal(err) == "" && ctx.Err() == nil && !core.Transient(err)
	next.projectUnlisted = o.job.Converge.On && (listed.Failed || hasServerError)
	if !o.job.Converge.On { // a job that is not admitted, as for a secret prompt, is never listed
		next.unlisted = listed.Failed
	}
	return err
}

// reuse takes the inventory of the last survey if that cannot have changed, and reports whether it
// has.
func (s *survey) reuse(last survey) bool {
	if !last.static || last.subject != s.subject || last.content != s.content {
		return false
	}

	s.inventory = last.inventory
	s.selected = last.selected
	s.static = true
	s.listed = last.listed
	s.sources = last.sources
	s.valid = s.started
	return true
}

// differsFrom reports whether a dynamic inventory has changed by itself since the last survey.
func (s *survey) differsFrom(last survey) bool {
	bothListed := s.inventory != nil && last.inventory != nil
	sameSources := s.content == last.content && s.inventories == last.inventories
	return bothListed && sameSources && !s.static && s.currentInventory().Differs(last.currentInventory())
}

func (s *survey) take(listed requests.Listed) {
	s.inventory = listed.Inventory
	s.selected = slices.Sorted(slices.Values(listed.Hosts))
	s.static = listed.Static
	s.sources = listed.Sources
	s.valid = s.started
}

// newListing returns the listing of a survey that has its inventory. last may be nil.
func (s *survey) newListing(selected []string, last *converge.Listing) *converge.Listing {
	l := &converge.Listing{Started: s.started, Static: s.static, Hosts: make(map[string]bool, len(selected)), Changed: map[string]time.Time{}}
	for _, host := range selected {
		l.Hosts[host] = true
	}
	if s.inventory == nil {
		return l
	}

	s.parsed = inputs.NewInventory(*s.inventory, s.variables)
	l.Inventory = s.parsed
	for _, host := range l.Inventory.Hosts() {
		l.Changed[host] = s.started
		if last != nil && converge.SameHost(l.Inventory, last.Inventory, host) {
			l.Changed[host] = last.Changed[host]
		}
	}
	return l
}

// currentInventory returns the inventory of a survey, or nil. Only converging jobs keep this larger
// form.
func (s *survey) currentInventory() *inputs.Inventory {
	switch {
	case s.listing != nil:
		return s.parsed
	case s.inventory != nil:
		return inputs.NewInventory(*s.inventory, s.variables)
	}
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
	_, err := rc.Requests.RollbackRelease(ctx, q.Project, q.Job, q.Options.Converge.Release)
	return err == nil
}
