package ui

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/reconcile"
	"volant/controller/server/status/revision"
	"volant/controller/server/status/runindex"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
)

// maxLimitLength is how long a list of hosts in an address may be: proxies cut longer ones.
const maxLimitLength = 4000

// remediation returns the address of the preview of a finding's job on its hosts. It is "" if no
// job of this server can remediate the finding, or if the reader may not run that job.
func (p *fleetPages) remediation(ctx context.Context, f *runindex.Finding) string {
	if !p.Services.Reconciler.Remediates(f) {
		return ""
	}
	project, name, _ := strings.Cut(f.Job, "/")
	if !p.Services.Requests.MayRun(ctx, project, name) {
		return ""
	}
	return remediateURL(project, name, f.Hosts, url.Values{"finding": {f.ID()}})
}

// remediateURL returns the address of the remediatePage of some hosts. It names them by their
// source if they are too many.
func remediateURL(project, job string, hosts []string, source url.Values) string {
	to, limit := jobURL(project, job)+"/remediate?", strings.Join(hosts, ",")
	switch {
	case len(limit) > maxLimitLength:
		return to + source.Encode()
	case strings.Count(limit, ",") >= len(hosts): // a name has a comma
		return to + url.Values{"host": hosts}.Encode()
	}
	return to + "limit=" + url.QueryEscape(limit)
}

// hostRemediations returns the addresses of the previews for a host, by job.
func (p *fleetPages) hostRemediations(ctx context.Context, h *runindex.Host) map[string]string {
	byJob := map[string]string{}
	for _, j := range h.Jobs {
		if !j.Removed && j.State.Differs() && len(j.Findings) > 0 {
			byJob[j.Job] = p.remediation(ctx, j.Findings[0])
		}
	}
	return byJob
}

// wantedHosts returns the hosts that an address of a job asks for.
func (p *jobPages) wantedHosts(r *http.Request) []string {
	v := r.URL.Query()
	if run := v.Get("run"); run != "" {
		if report, err := p.History.Report(r.Context(), run); err == nil {
			return requests.Participants(report)
		}
	}
	id := v.Get("finding")
	if id == "" {
		return strings.Split(v.Get("limit"), ",")
	}
	if f, err := p.History.FindingToActOn(r.Context(), id, nil); err == nil {
		return f.Hosts
	}
	return []string{"!all"} // an empty limit would mean all hosts
}

// shownRemedies bounds the runs that one page offers, since each needs a preview.
const shownRemedies = 10

// remediatePage previews the runs of a job on hosts that are out of sync.
type remediatePage struct {
	*jobPage
	Names    []string // of the hosts; none if the job has no findings on them
	Verb     string
	Remedies []remedyView
	Later    []string // the hosts of the remedies beyond shownRemedies
	RollBack string   // the address of the job's rollback, or ""
}

// remedyView is a run that the page offers.
type remedyView struct {
	*reconcile.Remedy
	Selection    *selection        // as a limit, a name could match other hosts
	Preview      *requests.Preview // nil if the run is refused
	PromptFields []promptField     // the secrets, which are not stored
}

func (p *jobPages) remediate(w http.ResponseWriter, r *http.Request) error {
	ctx, project, name := r.Context(), r.PathValue("project"), r.PathValue("job")
	job, err := p.Services.Projects.VisibleJob(ctx, project, name)
	if err != nil {
		return err
	}
	page := &remediatePage{jobPage: &jobPage{Project: project, Job: job, May: p.Services.Requests.MayRun(ctx, project, name)}, Verb: "Apply"}
	wanted := r.URL.Query()["host"]
	if wanted == nil {
		wanted = p.wantedHosts(r)
	}
	p.History.ExpireFleet()
	page.Findings, page.Omitted, err = p.History.JobFindings(ctx, project+"/"+name, wanted)
	if err == nil {
		page.Paused, err = p.Services.DB.Pause(ctx)
	}
	if err == nil {
		page.Holds, err = p.holds(ctx, project, name, "", r.URL.RequestURI())
	}
	if err != nil {
		return err
	}
	page.selectHosts(wanted)
	page.Findings = p.withOwnDiffs(ctx, page.Findings)
	if page.May && len(page.Names) > 0 {
		if err := p.addRemedies(ctx, page); err != nil {
			return err
		}
	}
	page.Open = runspec.RulesOf(job).InWindow(p.Services.Now())
	page.Admin = isAdmin(ctx)
	return p.show(w, r, http.StatusOK, "remediate", &Page{Title: "Remediate: " + name, Section: "fleet", Data: page})
}

// selectHosts restricts the page to those of the wanted hosts that have findings.
func (page *remediatePage) selectHosts(wanted []string) {
	found := make(map[string]bool, len(wanted))
	for _, host := range wanted {
		found[host] = false
	}
	page.Findings = slices.DeleteFunc(page.Findings, func(f *runindex.Finding) bool {
		f.Hosts = slices.DeleteFunc(f.Hosts, func(host string) bool { _, ok := found[host]; return !ok })
		for _, host := range f.Hosts {
			if !found[host] {
				found[host], page.Names = true, append(page.Names, host)
			}
		}
		if f.State == model.HostDrifted && len(f.Hosts) > 0 {
			page.Verb = "Remediate"
		}
		return len(f.Hosts) == 0
	})
}

// addRemedies adds the runs for the hosts of a page.
func (p *jobPages) addRemedies(ctx context.Context, page *remediatePage) error {
	remedies, err := p.Services.Reconciler.Remedies(ctx, page.Project, page.Job.Name, page.Names, nil)
	if err != nil {
		return err
	}
	for i, r := range remedies {
		o := r.Spec.Options
		if i >= shownRemedies {
			page.Later = append(page.Later, o.Hosts...)
			continue
		}

		view := remedyView{Remedy: r, Selection: &selection{Hosts: o.Hosts}}
		if !r.Repeats() {
			fields := (&jobPage{Job: page.Job, Launch: o, Chosen: o}).PromptFields()
			view.PromptFields = slices.DeleteFunc(fields, func(f promptField) bool { return f.Type != jobs.Secret })
		}
		if r.Refusal == "" {
			if view.Preview, err = p.Services.Reconciler.PreviewOf(ctx, r); err != nil {
				return err
			}
		}
		page.Remedies = append(page.Remedies, view)
	}

	history, err := p.History.Revisions(ctx, page.Project, page.Job.Name)
	if slices.ContainsFunc(history.Targets(), func(r revision.Release) bool { return r.Revision.Content.Commit != "" }) {
		page.RollBack = jobURL(page.Project, page.Job.Name) + "/rollback"
	}
	return err
}

// submitRemedy requests one run of a remediatePage, or its check.
func (p *jobPages) submitRemedy(w http.ResponseWriter, r *http.Request) error {
	form, project, job := r.PostForm, r.PathValue("project"), r.PathValue("job")
	if err := p.Services.Requests.RequireOnJob(r.Context(), model.RightRun, project, job); err != nil {
		return err
	}
	o := model.Options{Check: form.Get("what") == "check", Force: form.Get("anyway") != "", Binding: model.Binding{Shown: form.Get("shown")}}
	if isRun := form.Get("what") == "run" && o.Binding.Shown != ""; !isRun && !o.Check { // a partial form starts nothing
		return &statusError{http.StatusBadRequest, errIncompleteForm}
	}
	selected, err := decodeSelection(form["selected"])
	if err != nil {
		return err
	}

	o.Hosts = selected.Hosts
	readLaunch(form, &o)
	q, err := p.Services.Reconciler.Remediate(r.Context(), project, job, o, form.Get("reason"))
	if err != nil {
		return err
	}
	return redirect(w, r, fmt.Sprint("/requests/", q.ID))
}
