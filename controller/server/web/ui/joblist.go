package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/controller/server/work/runspec"
)

// jobsPage lists the jobs of all projects, and the projects.
type jobsPage struct {
	List, ProjectList *List

	Jobs     []*listedJob
	Projects []*projectLine
	Problems []*projectLine // projects with failures, errors or warnings

	AllJobs int
	Open    int // requests

	Paused   *model.Pause
	Settings string // the file that names projects
	Trust    string // which projects are not isolated; "" for none
	Shared   bool   // the database is PostgreSQL
	Admin    bool
	SeesAll  bool
}

type projectLine struct {
	*projects.Project
	Failures []model.Failure
	Head     model.Commit
	MaySync  bool
}

type listedJob struct {
	*jobs.Job
	Project, FullName string
	Last              *model.Run      // nil for none
	Next              time.Time       // by its schedules, zero for none
	Pipeline          *model.Pipeline // see model.LeadingPipeline
	Strip             *strip
	MayRun            bool
	PausedSchedules   int
	Held              []string // hosts
}

// Playbooks returns the playbooks or steps of the job, separated by commas.
func (j *listedJob) Playbooks() string {
	names := runspec.Values(j.Playbook)
	for _, at := range j.Steps {
		names = append(names, cmp.Or(at.Value.Job, "approval"))
	}
	return strings.Join(names, ", ")
}

func (j *listedJob) searchText() string {
	return j.FullName + " " + j.Description + " " + j.Playbooks()
}

// jobStatuses are the classes of the statuses of a last run, the most severe first.
var jobStatuses = []string{"failed", "lost", "none", "changed", "going", "ok", "never"}

func (j *listedJob) status() string {
	if j.Pipeline != nil {
		return strings.Replace(pipelineLabels[j.Pipeline.State].Class, "waits", "going", 1)
	}
	if j.Last == nil {
		return "never"
	}
	class := listedRunLabel(j.Last).Class
	if class == "applied" || class == "planned" {
		return "changed"
	}
	return class
}

const projectsPerPage = 20

func (p *jobPages) jobs(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	version, _ := p.History.Changes.Value()
	page := &jobsPage{Settings: filepath.Join(p.Services.Dir, settings.Name), Shared: p.Services.DB.Shared()}
	if page.SeesAll = model.PermissionsFrom(ctx).SeesAll(); page.SeesAll {
		page.Trust = p.Services.Projects.Trust()
	}
	page.Admin = isAdmin(ctx)
	visible := p.Services.Projects.Visible(ctx)
	page.List, page.ProjectList = newList(r, "", "Filter jobs"), newList(r, "projects.", "Filter projects")
	open, openErr := p.Services.DB.OpenRequests(ctx)
	page.Open = len(slices.DeleteFunc(open, func(q *model.Request) bool { return q.Options.PartOf() != 0 }))
	var err error
	page.Paused, err = p.Services.DB.Pause(ctx)
	if err = errors.Join(err, openErr, p.listJobs(ctx, page, visible, readerZone(r)), p.listProjects(ctx, page, visible)); err != nil {
		return err
	}
	return p.show(w, r, http.StatusOK, "jobs", &Page{Title: "Jobs", Section: "jobs", Live: "/live", Version: version, Data: page}, page.List, page.ProjectList)
}

func (p *jobPages) listJobs(ctx context.Context, page *jobsPage, visible []*projects.Project, zone *time.Location) error {
	last, lastErr := p.History.Index.LatestRuns(ctx)
	next, nextErr := p.Scheduler.NextTimes(ctx)
	pipelines, pipelinesErr := p.Services.DB.LatestPipelines(ctx)
	var names []string
	for _, project := range visible {
		names, page.AllJobs = append(names, project.Name), page.AllJobs+len(project.Jobs)
	}
	l := page.List
	only := l.chooseName("project", "Project", "All projects", names)
	status := l.choose("status", "Status of the last run", "", "All statuses", "succeeded", "Succeeded", "changed", "Changed or would change", "failed", "Failed",
		"unreachable", "Unreachable", "running", "Running", "canceled", "Canceled or interrupted", "never", "Never run")
	status = cmp.Or(map[string]string{"succeeded": "ok", "unreachable": "lost", "running": "going", "canceled": "none"}[status], status)
	var lines []*listedJob
	for _, project := range visible {
		for _, j := range project.Jobs {
			name := project.Name + "/" + j.Name
			line := &listedJob{Job: j, Project: project.Name, FullName: name, Last: last[name], Next: next[name], Pipeline: model.LeadingPipeline(pipelines[name], last[name])}
			if (only == "" || only == project.Name) && (status == "" || status == line.status() && j.Adhoc == nil) {
				lines = append(lines, line)
			}
		}
	}
	page.Jobs = pageOf(l, lines, (*listedJob).searchText,
		byText("name", func(j *listedJob) string { return j.FullName }),
		byNumber("status", func(j *listedJob) int { return slices.Index(jobStatuses, j.status()) }),
		byNumber("-last_run", func(j *listedJob) string {
			if j.Last == nil {
				return ""
			}
			return j.Last.ID
		}),
		byNumber("next_run", func(j *listedJob) int64 {
			if j.Next.IsZero() {
				return math.MaxInt64
			}
			return j.Next.Unix()
		}))
	names = nil
	for _, j := range page.Jobs {
		names = append(names, j.FullName)
	}
	recent, err := p.History.Index.RecentRuns(ctx, names, stripRuns)
	for _, j := range page.Jobs {
		j.Strip, j.MayRun = newStrip(recent[j.FullName], zone), p.Services.Requests.MayRun(ctx, j.Project, j.Name)
	}
	return errors.Join(lastErr, nextErr, pipelinesErr, err, p.addStops(ctx, page.Jobs))
}

// addStops adds the paused schedules and the holds of the listed jobs.
func (p *jobPages) addStops(ctx context.Context, listed []*listedJob) error {
	paused, pausedErr := p.Scheduler.PausedSchedules(ctx)
	holds, holdsErr := p.Services.DB.Holds(ctx, "", "")
	held := map[string][]string{}
	for _, h := range holds {
		held[h.Project+"/"+h.Job] = append(held[h.Project+"/"+h.Job], h.Hosts...)
	}
	for _, j := range listed {
		j.PausedSchedules, j.Held = paused[j.FullName], slices.Compact(slices.Sorted(slices.Values(held[j.FullName])))
	}
	return errors.Join(pausedErr, holdsErr)
}

func (p *jobPages) listProjects(ctx context.Context, page *jobsPage, visible []*projects.Project) error {
	failures, err := p.Services.Projects.Failures(ctx)
	var lines []*projectLine
	for _, project := range visible {
		line := &projectLine{Project: project}
		line.Failures = slices.DeleteFunc(slices.Clone(failures), func(f model.Failure) bool { return f.Project != project.Name })
		lines = append(lines, line)
		if len(line.Failures)+len(project.Errors)+len(project.Warnings) > 0 {
			page.Problems = append(page.Problems, line)
		}
	}
	page.ProjectList.Size, page.ProjectList.Anchor = projectsPerPage, "projects"
	name := func(l *projectLine) string { return l.Name }
	page.Projects = pageOf(page.ProjectList, lines, name, byText("name", name), byNumber("-jobs", func(l *projectLine) int { return len(l.Jobs) }))
	for _, line := range page.Projects {
		line.Head = commitOf(ctx, p.Services.Projects, line.Name, line.Commit)
		line.MaySync = p.Services.Settings.Current().Projects[line.Name].Git != "" && model.PermissionsFrom(ctx).May(model.RightRun, line.Name, "")
	}
	return err
}

// syncProject fetches a project. The page Jobs shows the result.
func (p *jobPages) syncProject(w http.ResponseWriter, r *http.Request) error {
	if err := p.Services.Requests.SyncProject(r.Context(), r.PathValue("project")); err != nil {
		return err
	}
	return redirect(w, r, "/jobs")
}

// maxWebhook is the largest payload that GitHub sends.
const maxWebhook = 25 << 20

// webhook receives the call of a git host after a push. The signature authenticates it.
func (p *jobPages) webhook(w http.ResponseWriter, r *http.Request) {
	err := p.Services.Projects.Webhook(model.Unrestricted(r.Context()), r.PathValue("project"), r.Header, http.MaxBytesReader(w, r.Body, maxWebhook))
	if err == nil {
		w.WriteHeader(http.StatusAccepted)
		return
	}
	status := http.StatusForbidden
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		status, err = http.StatusRequestEntityTooLarge, fmt.Errorf("the body is larger than %d MB", maxWebhook>>20)
	}
	p.Log.Warn("A webhook was refused", "project", fmt.Sprintf("%.100s", r.PathValue("project")), "error", err)
	http.Error(w, "The webhook was rejected. See the server log for the reason.", status)
}
