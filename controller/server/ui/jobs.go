package ui

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/history"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/projects"
	"volant/controller/server/runner"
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
	mux.HandleFunc("POST /jobs/{project}/{job}", p.ask)
	mux.HandleFunc("POST /jobs/{project}", p.syncProject)
	mux.HandleFunc("GET /servers", p.servers)
	mux.HandleFunc("POST /servers/{server}/drain", p.drain(true))
	mux.HandleFunc("POST /servers/{server}/undrain", p.drain(false))
	mux.HandleFunc("POST /pause", p.pause)
	mux.HandleFunc("POST /hooks/{project}", p.webhook)
	mux.HandleFunc("GET /requests/{request}", p.request)
	mux.HandleFunc("POST /requests/{request}/approve", p.decide(p.approve))
	mux.HandleFunc("POST /requests/{request}/cancel", p.decide(p.cancel))
}

// jobsPage lists the jobs of all projects.
type jobsPage struct {
	Projects []projectJobs
	Open     []*runner.Request
	Paused   *runner.Pause
	Settings string // the file that names projects
	Trust    string // which projects are not apart; "" for none
	Shared   bool   // the database is PostgreSQL
	Admin    bool
}

type projectJobs struct {
	*projects.Project
	Lines []jobLast
}

// jobLast is a job with its last run.
type jobLast struct {
	*jobs.Job
	Last *history.Run // nil for none
	Next time.Time    // by its schedules, zero for none
}

func (p *Pages) jobs(w http.ResponseWriter, r *http.Request) {
	version, _ := p.History.Changes.Value()
	page := &jobsPage{Settings: filepath.Join(p.Runner.Dir, settings.Name), Trust: p.Runner.Projects.Trust(), Shared: p.Runner.DB.Shared()}
	last, err := p.History.Latest(r.Context())
	for _, project := range p.Runner.Projects.List() {
		of := projectJobs{Project: project}
		for _, j := range project.Jobs {
			of.Lines = append(of.Lines, jobLast{Job: j, Last: last[project.Name+"/"+j.Name], Next: scheduler.Next(project.Name, j, time.Now())})
		}
		page.Projects = append(page.Projects, of)
	}
	open, oerr := p.Runner.Open(r.Context())
	paused, perr := p.Runner.Paused(r.Context())
	if err = errors.Join(err, oerr, perr); err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	page.Open, page.Paused = open, paused
	if who := auth.From(r.Context()); who != nil {
		page.Admin = who.Role.May(auth.Administrator)
	}
	p.Render(w, r, http.StatusOK, "jobs", &Page{Title: "Jobs", Section: "jobs", Live: "/live", Version: version, Data: page})
}

// jobPage is a job before it is started: what it would do where.
type jobPage struct {
	Project  string
	Job      *jobs.Job
	Runs     []*history.Run
	Looks    []*history.Look // what the last check found
	Hosts    int             // of the last run; 0 if that is not known
	Open     bool            // its windows
	Paused   *runner.Pause   // nil: runs begin
	Limit    string
	Again    string          // a run that this one repeats
	On       runner.Which    // on these of its hosts
	Chosen   runner.Options  // what that comes to
	Command  *runner.Command // for ad-hoc commands
	Expected *expected       // what would probably change; nil: no check says so
	Modules  []string
	Answers  map[string]string
	Reason   string
	Mistake  string
	Anyway   bool              // outside its windows
	Asked    []*runner.Request // the last that had no run, and those that wait for one
	Coming   []scheduler.Times // by its schedules
	Skipped  []model.Firing
	Approves []string
	May      bool // the reader may run it
	Admin    bool
}

func (p *Pages) job(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	p.showJob(w, r, http.StatusOK, &jobPage{Limit: p.limitOf(r), Again: q.Get("again"), On: runner.Which(q.Get("on"))})
}

// repeats fills in what a run that is asked for once more has from the one before.
func (p *Pages) repeats(ctx context.Context, page *jobPage) error {
	if page.Again == "" {
		return nil
	}
	before, o, err := p.Runner.Again(ctx, page.Again, page.On, nil)
	if err != nil {
		return err
	}
	if before.Project != page.Project || before.Job != page.Job.Name {
		return runner.Mistake("That was a run of another job.")
	}
	page.Chosen = o
	if page.Answers == nil {
		page.Answers = o.Answers
	}
	if page.Command == nil {
		page.Command = o.Command
	}
	return nil
}

func (p *Pages) showJob(w http.ResponseWriter, r *http.Request, status int, page *jobPage) {
	project, name := r.PathValue("project"), r.PathValue("job")
	var err error
	if page.Job, err = p.Runner.Projects.Job(project, name); err != nil {
		p.Error(w, r, http.StatusNotFound, err)
		return
	}
	page.Project = project
	if err := p.repeats(r.Context(), page); err != nil {
		if m, ok := errors.AsType[runner.Mistake](err); ok {
			p.Error(w, r, http.StatusUnprocessableEntity, m)
		} else {
			p.missing(w, r, err)
		}
		return
	}
	if page.Job.Adhoc != nil {
		page.Modules = slices.Concat(page.Job.Adhoc.Modules, jobs.OnHosts())
		if page.Command == nil {
			page.Command = &runner.Command{Module: "command", Pattern: page.Limit}
		}
	}
	page.Open, page.Approves = p.Runner.InWindow(page.Job), p.Runner.Settings.Groups[page.Job.Approve]
	if who := auth.From(r.Context()); who != nil {
		page.May, page.Admin = who.Role.May(auth.Operator), who.Role.May(auth.Administrator)
	}
	full := project + "/" + name
	if page.Runs, err = p.History.Runs(r.Context(), history.Query{Job: full, Most: 10}); err == nil {
		page.Asked, err = p.Runner.Latest(r.Context(), project, name)
	}
	if err == nil {
		page.Coming = scheduler.Upcoming(project, page.Job, time.Now(), 5)
		page.Skipped, err = p.Scheduler.Skipped(r.Context(), project, page.Job)
	}
	if err == nil {
		page.Paused, err = p.Runner.Paused(r.Context())
	}
	if err == nil && page.Again != "" && page.Job.Adhoc == nil {
		page.Expected, err = p.expect(r.Context(), full, page.Chosen.Hosts)
	}
	var fleet *history.Fleet
	if err == nil {
		fleet, err = p.History.Fleet(r.Context(), "")
	}
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	for _, l := range fleet.Looks {
		if l.Job == full && page.Again == "" {
			page.Looks = append(page.Looks, l)
		}
	}
	for _, run := range page.Runs {
		page.Hosts = max(page.Hosts, run.Hosts())
	}
	p.Render(w, r, status, "job", &Page{Title: name, Section: "jobs", Data: page})
}

func (p *Pages) ask(w http.ResponseWriter, r *http.Request) {
	o := runner.Options{Limit: strings.TrimSpace(r.PostForm.Get("limit")), Check: r.PostForm.Get("what") == "check", Anyway: r.PostForm.Get("anyway") != "", Answers: map[string]string{}}
	for name := range r.PostForm {
		if prompt, ok := strings.CutPrefix(name, "prompt."); ok {
			o.Answers[prompt] = r.PostForm.Get(name)
		}
	}
	if r.PostForm.Has("module") {
		o.Command = &runner.Command{
			Pattern: strings.TrimSpace(r.PostForm.Get("pattern")), Module: r.PostForm.Get("module"), Args: r.PostForm.Get("args"), Become: r.PostForm.Get("become") != "",
		}
	}
	if what := r.PostForm.Get("what"); what != "run" && what != "check" { // a form that came in part begins nothing
		p.Error(w, r, http.StatusBadRequest, errors.New("The form is not complete. Send it again.")) //nolint:staticcheck // shown as it is
		return
	}
	reason := strings.TrimSpace(r.PostForm.Get("reason"))
	again, on := r.PostForm.Get("again"), runner.Which(r.PostForm.Get("on"))
	var err error
	if again != "" {
		var before runner.Options
		if _, before, err = p.Runner.Again(r.Context(), again, on, nil); err == nil {
			o.Limit, o.Hosts = before.Limit, before.Hosts
		}
	}
	var q *runner.Request
	if err == nil {
		q, err = p.Runner.AskOnce(r.Context(), r.PathValue("project"), r.PathValue("job"), o, reason)
	}
	if m, ok := errors.AsType[runner.Mistake](err); ok {
		p.showJob(w, r, http.StatusUnprocessableEntity, &jobPage{
			Limit: o.Limit, Again: again, On: on, Command: o.Command, Answers: o.Answers, Reason: reason, Anyway: o.Anyway, Mistake: string(m),
		})
		return
	}
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	http.Redirect(w, r, fmt.Sprintf("/requests/%d", q.ID), http.StatusSeeOther)
}

// pause holds all runs, or lets them go on.
func (p *Pages) pause(w http.ResponseWriter, r *http.Request) {
	err := p.Runner.SetPause(r.Context(), r.PostFormValue("hold") != "", strings.TrimSpace(r.PostFormValue("reason")))
	if m, ok := errors.AsType[runner.Mistake](err); ok {
		p.Error(w, r, http.StatusUnprocessableEntity, m)
		return
	}
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	http.Redirect(w, r, "/jobs", http.StatusSeeOther)
}

// requestPage is a run that has not begun.
type requestPage struct {
	*runner.Request
	Approves []string // who may agree
	Group    string
	Does     *jobs.Job // nil: it is gone
	May      bool      // the reader may agree
	Waits    string    // what for
}

func (p *Pages) requestOf(w http.ResponseWriter, r *http.Request) *runner.Request {
	id, err := strconv.ParseInt(r.PathValue("request"), 10, 64)
	if err != nil {
		p.Error(w, r, http.StatusNotFound, nil)
		return nil
	}
	q, err := p.Runner.Request(r.Context(), id)
	if m, ok := errors.AsType[runner.Mistake](err); ok {
		p.Error(w, r, http.StatusNotFound, m)
		return nil
	}
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return nil
	}
	return q
}

func (p *Pages) request(w http.ResponseWriter, r *http.Request) {
	version, _ := p.History.Changes.Value()
	q := p.requestOf(w, r)
	if q == nil {
		return
	}
	if q.Run != "" {
		http.Redirect(w, r, "/runs/"+url.PathEscape(q.Run), http.StatusSeeOther)
		return
	}
	page := &requestPage{Request: q, May: p.Runner.MayApprove(r.Context(), q)}
	if q.State == runner.Waiting {
		var err error
		if page.Waits, err = p.Runner.Waits(r.Context(), q); err != nil {
			p.Error(w, r, http.StatusInternalServerError, err)
			return
		}
	}
	if j, err := p.Runner.Projects.Job(q.Project, q.Job); err == nil {
		page.Group, page.Does = j.Approve, j
		for _, name := range p.Runner.Settings.Groups[j.Approve] {
			if name != q.Who {
				page.Approves = append(page.Approves, name)
			}
		}
	}
	p.Render(w, r, http.StatusOK, "request", &Page{Title: q.Job, Section: "jobs", Live: "/live", Version: version, Data: page})
}

// decide does something with a request and shows it again.
func (p *Pages) decide(do func(r *http.Request, q *runner.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		q := p.requestOf(w, r)
		if q == nil {
			return
		}
		err := do(r, q)
		if m, ok := errors.AsType[runner.Mistake](err); ok {
			p.Error(w, r, http.StatusForbidden, m)
			return
		}
		if err != nil {
			p.Error(w, r, http.StatusInternalServerError, err)
			return
		}
		http.Redirect(w, r, fmt.Sprintf("/requests/%d", q.ID), http.StatusSeeOther)
	}
}

func (p *Pages) approve(r *http.Request, q *runner.Request) error {
	return p.Runner.Approve(r.Context(), q.ID)
}

func (p *Pages) cancel(r *http.Request, q *runner.Request) error {
	return p.Runner.Cancel(r.Context(), q.ID)
}
