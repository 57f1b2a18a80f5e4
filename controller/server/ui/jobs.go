package ui

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/executor"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/projects"
	"volant/controller/server/runindex"
	"volant/controller/server/scheduler"
	"volant/controller/server/settings"
)

func (p *Pages) registerJobs(mux *http.ServeMux) {
	mux.HandleFunc("GET /ask", p.askForm)
	mux.HandleFunc("POST /ask", p.askHosts)
	mux.HandleFunc("GET /jobs", p.jobs)
	mux.HandleFunc("GET /runs/{run}/again", p.again)
	mux.HandleFunc("POST /runs/{run}/again", p.marked)
	mux.HandleFunc("GET /runs/{run}/again/{which}", p.againOn)
	mux.HandleFunc("GET /jobs/{project}/{job}", p.job)
	mux.HandleFunc("POST /jobs/{project}/{job}", p.submit)
	mux.HandleFunc("GET /jobs/{project}/{job}/remediate", p.remediate)
	mux.HandleFunc("POST /jobs/{project}/{job}/schedules/{schedule}/pause", p.pauseSchedule)
	mux.HandleFunc("POST /jobs/{project}/{job}/schedules/{schedule}/resume", p.resumeSchedule)
	mux.HandleFunc("POST /jobs/{project}", p.syncProject)
	mux.HandleFunc("GET /servers", p.servers)
	mux.HandleFunc("POST /servers/{server}/drain", p.drain(true))
	mux.HandleFunc("POST /servers/{server}/undrain", p.drain(false))
	mux.HandleFunc("POST /pause", p.pause)
	mux.HandleFunc("POST /hooks/{project}", p.webhook)
	mux.HandleFunc("GET /requests/{request}", p.request)
	mux.HandleFunc("POST /requests/{request}/{action}", p.decide)
}

// jobsPage lists the jobs of all projects.
type jobsPage struct {
	Projects []projectJobs
	Open     []*model.Request
	Paused   *model.Pause
	Settings string // the file that names projects
	Trust    string // which projects are not apart; "" for none
	Shared   bool   // the database is PostgreSQL
	Admin    bool
	SeesAll  bool
	Viewer   bool // the reader has a server-wide role
}

type projectJobs struct {
	*projects.Project
	Lines    []jobLast
	Failures []model.Failure
	Git      bool
	MaySync  bool
}

// jobLast is a job with its last run.
type jobLast struct {
	*jobs.Job
	Last   *model.Run // nil for none
	Next   time.Time  // by its schedules, zero for none
	MayRun bool
}

func (p *Pages) jobs(w http.ResponseWriter, r *http.Request) {
	version, _ := p.History.Changes.Value()
	page := &jobsPage{Settings: filepath.Join(p.Executor.Dir, settings.Name), Shared: p.Executor.DB.Shared()}
	may := model.PermissionsFrom(r.Context())
	if page.SeesAll = may.SeesAll(); page.SeesAll {
		page.Trust = p.Executor.Projects.Trust()
	}
	last, err := p.History.Index.LatestRuns(r.Context())
	next, nerr := p.Scheduler.NextTimes(r.Context())
	failures, ferr := p.Executor.Projects.Failures(r.Context())
	for _, project := range p.Executor.Projects.Visible(r.Context()) {
		of := projectJobs{Project: project, Git: p.Executor.Settings.Current().Projects[project.Name].Git != ""}
		of.MaySync = may.May(model.RightRun, project.Name, "")
		of.Failures = slices.DeleteFunc(slices.Clone(failures), func(f model.Failure) bool { return f.Project != project.Name })
		for _, j := range project.Jobs {
			of.Lines = append(of.Lines, jobLast{Job: j, MayRun: p.Executor.MayRun(r.Context(), project.Name, j.Name), Last: last[project.Name+"/"+j.Name], Next: next[project.Name+"/"+j.Name]})
		}
		page.Projects = append(page.Projects, of)
	}
	open, oerr := p.Executor.DB.OpenRequests(r.Context())
	paused, perr := p.Executor.DB.Pause(r.Context())
	if err = errors.Join(err, nerr, ferr, oerr, perr); err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	page.Open, page.Paused = open, paused
	if who := auth.From(r.Context()); who != nil {
		page.Admin, page.Viewer = who.Role.May(model.Administrator), who.Role.May(model.Viewer)
	}
	p.Render(w, r, http.StatusOK, "jobs", &Page{Title: "Jobs", Section: "jobs", Live: "/live", Version: version, Data: page})
}

// jobPage is a job before it is started: what it would do where.
type jobPage struct {
	Project    string
	Job        *jobs.Job
	Failures   []model.Failure
	Runs       []*model.Run
	Findings   []*runindex.Finding // of the last run on each host
	Omitted    []runindex.Omitted
	FoundBy    []string     // see otherPromptValues
	Hosts      int          // of the last run; 0 if that is not known
	Open       bool         // its windows
	Paused     *model.Pause // nil: runs begin
	Limit      string
	Again      string         // a run that this one repeats
	On         executor.Which // on these of its hosts
	Chosen     model.Options  // what that comes to
	Command    *model.Command // for ad-hoc commands
	Expected   *expected      // what would probably change; nil: no check says so
	Modules    []string
	Launch     model.Options // the answers and launch options in the form
	Reason     string
	Mistake    string
	Anyway     bool              // outside its windows
	Asked      []*model.Request  // the last that had no run, and those that wait for one
	Coming     []scheduler.Times // by its schedules
	Skipped    []model.Firing
	Scan       *jobs.ScanResult // nil unless the job is guarded
	Approves   []string
	Restricted bool // the project has access
	May        bool // the reader may run it
	Admin      bool
}

func (p *Pages) job(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	p.showJob(w, r, http.StatusOK, &jobPage{Limit: p.limitOf(r), Again: q.Get("again"), On: executor.Which(q.Get("on"))})
}

// repeats fills in what a run that is asked for once more has from the one before.
func (p *Pages) repeats(ctx context.Context, page *jobPage) error {
	if page.Again == "" {
		return nil
	}
	o, err := p.rerunOptions(ctx, page.Project, page.Job.Name, page)
	if err != nil {
		return err
	}
	page.Chosen, page.Job = o, page.Job.With(page.Job.Schedule(o.Schedule))
	if page.Launch.Answers == nil {
		page.Launch = o
	}
	if page.Command == nil {
		page.Command = o.Command
	}
	return nil
}

// rerunOptions returns the options of the run that a page repeats, which must be a run of its job.
func (p *Pages) rerunOptions(ctx context.Context, project, job string, page *jobPage) (model.Options, error) {
	before, o, err := p.Executor.Rerun(ctx, page.Again, page.On, nil)
	if err == nil && (before.Project != project || before.Job != job) {
		err = model.UserError("That was a run of another job.")
	}
	return o, err
}

func (p *Pages) showJob(w http.ResponseWriter, r *http.Request, status int, page *jobPage) {
	project, name := r.PathValue("project"), r.PathValue("job")
	var err error
	if page.Job, err = p.Executor.Projects.VisibleJob(r.Context(), project, name); err != nil {
		p.requestError(w, r, err)
		return
	}
	page.Project = project
	if err := p.repeats(r.Context(), page); err != nil {
		p.requestError(w, r, err)
		return
	}
	if page.Job.Adhoc != nil {
		page.Modules = slices.Concat(page.Job.Adhoc.Modules, jobs.OnHosts())
		if page.Command == nil {
			page.Command = &model.Command{Module: "command", Pattern: page.Limit}
		}
	}
	page.Open, page.Restricted = executor.RulesOf(page.Job).InWindow(p.Executor.Now()), p.Executor.Settings.Current().Policy().Restricts(project)
	if who := auth.From(r.Context()); who != nil {
		page.May, page.Admin = p.Executor.MayRun(r.Context(), project, name), who.Role.May(model.Administrator)
	}
	if page.Job.Guarded() {
		page.Scan = p.Executor.Projects.Scan(r.Context(), project, page.Job)
	}
	full := project + "/" + name
	if page.Runs, err = p.History.Index.Runs(r.Context(), model.RunQuery{Job: full, Limit: 10}); err == nil {
		page.Asked, err = p.Executor.DB.RequestsWithoutRun(r.Context(), project, name)
	}
	if err == nil {
		page.Failures, err = p.Executor.Projects.Failures(r.Context())
		page.Failures = model.FailuresOf(page.Failures, project, name)
	}
	if err == nil {
		page.Coming, err = p.Scheduler.Schedules(r.Context(), project, page.Job, 5)
	}
	if err == nil {
		page.Skipped, err = p.Scheduler.Skipped(r.Context(), project, page.Job)
	}
	if err == nil && page.Job.Approve != "" {
		page.Approves, err = p.Executor.ApproverNames(r.Context(), &model.Request{RunSpec: model.RunSpec{Project: project, Job: name}})
	}
	if err == nil {
		page.Paused, err = p.Executor.DB.Pause(r.Context())
	}
	if err == nil && page.Again != "" && page.Job.Adhoc == nil {
		page.Expected, err = p.expect(r.Context(), full, page.Chosen.Hosts, executor.VariantOf(page.Launch))
	}
	if err == nil && page.Again == "" {
		page.Findings, page.Omitted, err = p.History.JobFindings(r.Context(), full, strings.Split(page.Limit, ","))
		page.FoundBy = p.otherPromptValues(r, page.Job, page.Findings)
	}
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	for _, run := range page.Runs {
		if len(page.Job.Launch.Inventories) == 0 { // else the number depends on the choice
			page.Hosts = max(page.Hosts, run.Hosts())
		}
	}
	p.Render(w, r, status, "job", &Page{Title: name, Section: "jobs", Data: page})
}
