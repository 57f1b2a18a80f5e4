package ui

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/runindex"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
	"volant/controller/server/work/scheduler"
)

// jobPage shows a job before it is started: what it would do on which hosts.
type jobPage struct {
	Project    string
	Job        *jobs.Job
	Failures   []model.Failure
	Restore    restoreNotice
	Runs       []*model.Run
	Findings   []*runindex.Finding // of the last run on each host
	Omitted    []runindex.Omitted
	Hosts      int          // of the last run; 0 if that is not known
	Open       bool         // its windows
	Paused     *model.Pause // nil: runs begin
	Limit      string
	Again      string         // a run that this one repeats, or the number of a request
	On         requests.Which // on these of its hosts
	Chosen     model.Options  // the resulting options, including the hosts
	Command    *model.Command // for ad-hoc commands
	Preview    jobPreview
	Modules    []string
	Launch     model.Options // the answers and launch options in the form
	Reason     string
	Anyway     bool              // outside its windows
	Asked      []*model.Request  // the last that had no run, and those that wait for one
	Coming     []scheduler.Times // by its schedules
	Skipped    []model.Firing
	Holds      []holdView
	Revisions  []revisionView
	Approves   []string
	Restricted bool // the project has access
	May        bool // the reader may run it
	Admin      bool

	Selection *selection        // nil unless the hosts were selected in their list
	Last      *model.Run        // nil for none
	Commit    model.Commit      // of the project
	Pipelines []*model.Pipeline // the latest
	Leading   *model.Pipeline   // see model.LeadingPipeline
	Strip     *strip
	Durations *durationChart
	Watching  *jobWatching
	Automatic remediations
	Inventory *inventoryView // nil if the hosts of the run are given

	Convergence convergence
}

func (p *jobPages) job(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	page := &jobPage{Limit: strings.Join(p.wantedHosts(r), ","), Again: q.Get("again"), On: requests.Which(q.Get("on"))}
	if page.Limit == "" && page.Again == "" { // otherwise it is about certain hosts
		inventory, err := p.inventoryView(r)
		if err = cmp.Or(err, listError(inventory.List)); err != nil {
			return err
		}
		page.Inventory = inventory
	}
	return p.showJob(w, r, http.StatusOK, page)
}

// repeats fills in the options that a rerun takes from the earlier run.
func (p *jobPages) repeats(ctx context.Context, page *jobPage) error {
	if page.Again == "" {
		return nil
	}
	before, o, err := p.rerunOptions(ctx, page.Project, page.Job.Name, page)
	if err != nil {
		return err
	}
	page.Chosen, page.Job = o, page.Job.With(page.Job.Schedule(o.Schedule))
	if page.Launch.Answers == nil { // the form has not been sent yet
		page.Launch, page.Reason = o, requests.ReasonToApply(before)
		if o.Check {
			page.Preview.Check = before.Run
		}
	}
	if page.Command == nil {
		page.Command = o.Command
	}
	return nil
}

// rerunOptions returns the request and the options of the run that a page repeats, which must be a
// run of its job.
func (p *jobPages) rerunOptions(ctx context.Context, project, job string, page *jobPage) (*model.Request, model.Options, error) {
	before, o, err := p.repeated(ctx, page.Again, page.On)
	if err == nil && (before.Project != project || before.Job != job) {
		err = model.UserError("That run belongs to another job.")
	} else if err == nil && o.Undo != nil {
		err = model.UserError("That run is an undo. Repeat it from its own page.")
	}
	return before, o, err
}

func (p *jobPages) showJob(w http.ResponseWriter, r *http.Request, status int, page *jobPage) error {
	project, name := r.PathValue("project"), r.PathValue("job")
	var err error
	if page.Job, err = p.Services.Projects.VisibleJob(r.Context(), project, name); err != nil {
		return err
	}
	page.Project = project
	if page.Job.Steps != nil {
		page.Inventory = nil
	}
	if err := p.repeats(r.Context(), page); err != nil {
		return err
	}
	if page.Selection != nil {
		page.Chosen.Hosts = page.Selection.Hosts
	}
	if page.Job.Adhoc != nil {
		page.Modules = slices.Concat(page.Job.Adhoc.Modules, jobs.OnHosts())
		if page.Command == nil {
			page.Command = &model.Command{Pattern: page.Limit}
			if slices.Contains(page.Modules, "command") {
				page.Command.Module = "command"
			}
			if page.Selection != nil {
				page.Command.Pattern = "all"
			}
		}
	}
	page.Open, page.Restricted = runspec.RulesOf(page.Job).InWindow(p.Services.Now()), p.Services.Settings.Current().Policy().Restricts(project)
	if who := auth.From(r.Context()); who != nil {
		page.May, page.Admin = p.Services.Requests.MayRun(r.Context(), project, name), who.Role.May(model.Administrator)
	}
	full := project + "/" + name
	if err = p.addJobHistory(r.Context(), page, readerZone(r)); err == nil {
		page.Asked, err = p.Services.DB.RequestsWithoutRun(r.Context(), project, name)
	}
	if err == nil {
		page.Failures, err = p.Services.Projects.Failures(r.Context())
		page.Failures = model.FailuresOf(page.Failures, project, name)
	}
	if err == nil {
		page.Restore, page.Failures, err = p.restoreNotice(r.Context(), page.Failures, jobURL(project, name))
	}
	if err == nil {
		page.Coming, err = p.Scheduler.Schedules(r.Context(), project, page.Job, 5)
	}
	if err == nil {
		page.Skipped, err = p.Scheduler.Skipped(r.Context(), project, page.Job)
	}
	if err == nil && page.Job.Approve != "" {
		page.Approves, err = p.Services.Requests.ApproverNames(r.Context(), &model.Request{RunSpec: model.RunSpec{Project: project, Job: name}})
	}
	if err == nil {
		page.Paused, err = p.Services.DB.Pause(r.Context())
	}
	address := jobURL(project, name)
	if err == nil {
		page.Holds, err = p.holds(r.Context(), project, name, "", address)
	}
	if err == nil {
		page.Revisions, err = p.jobRevisions(r.Context(), project, name)
	}
	if err == nil {
		page.Automatic, err = p.remediations(r.Context(), project, name, "", address)
	}
	if err == nil && page.Job.Converge.On {
		var rows []model.Convergence
		rows, err = p.History.Convergences(r.Context(), project, name, "")
		page.Convergence = p.convergence(r.Context(), rows, address)
	}
	if err == nil {
		page.Watching, err = p.jobWatching(r.Context(), page)
	}
	if err == nil {
		err = p.addPreview(r.Context(), page)
	}
	if err == nil && !page.Preselected() {
		page.Findings, page.Omitted, err = p.History.JobFindings(r.Context(), full, strings.Split(page.Limit, ","))
		page.Findings = p.withOwnDiffs(r.Context(), page.Findings)
	}
	if err != nil {
		return err
	}
	return p.show(w, r, status, "job", &Page{Title: name, Section: "jobs", Data: page})
}

// addJobHistory adds the runs of a job to its page.
func (p *jobPages) addJobHistory(ctx context.Context, page *jobPage, zone *time.Location) (err error) {
	full := page.Project + "/" + page.Job.Name
	if page.Runs, err = p.History.Index.Runs(ctx, model.RunQuery{Job: full, Adhoc: page.Job.Adhoc != nil, Drift: "no", Limit: 10}); err != nil {
		return err
	}
	byJob, err := p.History.Index.RecentRuns(ctx, []string{full}, durationRuns)
	recent := byJob[full]
	if page.Job.Adhoc != nil {
		recent = page.Runs
	}
	if len(recent) > 0 {
		page.Last, page.Strip, page.Durations = recent[0], newStrip(recent, zone), newDurationChart(recent, zone)
	}
	whole := slices.DeleteFunc(slices.Clone(recent), func(run *model.Run) bool { // these are for single hosts
		return slices.Contains([]model.RequesterKind{model.ByWatch, model.ByRemediation, model.ByAlert, model.ByConverge}, model.RequesterKind(run.User))
	})
	if err == nil && len(page.Job.Launch.Inventories) == 0 { // else the number depends on the choice
		page.Hosts, err = p.mostHosts(ctx, whole[:min(len(whole), 10)])
	}
	p.Services.Projects.DescribeRuns(ctx, page.Runs...)
	page.Commit = commitOf(ctx, p.Services.Projects, page.Project, p.Services.Projects.Commit(page.Project))
	if err == nil {
		page.Pipelines, err = p.Services.Rollouts.Pipelines(ctx, model.PipelineQuery{Project: page.Project, Job: page.Job.Name, Limit: 5})
		page.Leading = model.LeadingPipeline(cmp.Or(page.Pipelines...), page.Last)
	}
	return cmp.Or(err, p.History.Index.SetParents(ctx, page.Runs))
}

// Preselected reports whether the hosts come from an earlier run or from their list, not from the form.
func (page *jobPage) Preselected() bool { return page.Again != "" || page.Selection != nil }

// Definition returns how the job is defined, as label and value.
func (page *jobPage) Definition() ([][2]string, error) {
	rows, err := jobRows(page.Job)
	rows = slices.Concat(rows, convergeRows(page.Job), triggerRows(page.Job))
	if names := page.Job.PromptNames(); len(names) > 0 {
		rows = append(rows, [2]string{"Prompts", strings.Join(names, ", ")})
	}
	return rows, err
}

func (p *jobPages) pauseSchedule(w http.ResponseWriter, r *http.Request) error {
	return p.backToSchedules(w, r, p.Scheduler.Pause(r.Context(), r.PathValue("project"), r.PathValue("job"), r.PathValue("schedule"), r.PostFormValue("reason")))
}

func (p *jobPages) resumeSchedule(w http.ResponseWriter, r *http.Request) error {
	return p.backToSchedules(w, r, p.Scheduler.Resume(r.Context(), r.PathValue("project"), r.PathValue("job"), r.PathValue("schedule")))
}

// backToSchedules answers an action on a schedule of a job.
func (p *jobPages) backToSchedules(w http.ResponseWriter, r *http.Request, err error) error {
	if err != nil {
		return err
	}
	p.History.Changes.Add()
	return redirect(w, r, jobURL(r.PathValue("project"), r.PathValue("job"))+"#schedules")
}

// inventoryView is the inventory on a job's page.
type inventoryView struct {
	model.Inventory
	List   *List
	Page   []model.InventoryHost
	Sizes  map[string]int // of all groups
	Names  []string       // of the first groups
	Reload string
}

const (
	inventoryPageSize = 20
	shownGroups       = 30
)

func (p *jobPages) inventoryView(r *http.Request) (*inventoryView, error) {
	inventory, err := p.Services.Remote.VisibleInventory(r.Context(), r.PathValue("project"), r.PathValue("job"))
	v := &inventoryView{Inventory: inventory, List: newList(r, "hosts.", "Filter by host or group"), Sizes: inventory.Groups()}
	names := slices.SortedFunc(maps.Keys(v.Sizes), runindex.CompareNames)
	v.List.Size, v.List.Anchor, v.Names = inventoryPageSize, "inventory", first(shownGroups, names)
	hosts := inventory.Hosts
	if group := v.List.chooseName("group", "Group", "All groups", names); group != "" {
		hosts = slices.DeleteFunc(slices.Clone(hosts), func(h model.InventoryHost) bool { return !slices.Contains(h.Groups, group) })
	}
	groups := func(h model.InventoryHost) string { return strings.Join(h.Groups, " ") }
	v.Page = pageOf(v.List, hosts, func(h model.InventoryHost) string { return h.Name + " " + groups(h) },
		byText("name", func(h model.InventoryHost) string { return h.Name }), byText("groups", groups))
	v.Reload = r.URL.RequestURI()
	return v, err
}
