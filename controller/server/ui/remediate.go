package ui

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/requests"
	"volant/controller/server/runindex"
	"volant/controller/server/runspec"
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
	to := jobURL(project, name) + "/remediate?"
	if limit := strings.Join(f.Hosts, ","); len(limit) <= maxLimitLength {
		if strings.Count(limit, ",") >= len(f.Hosts) { // a name has a comma
			return to + url.Values{"host": f.Hosts}.Encode()
		}
		return to + "limit=" + url.QueryEscape(limit)
	}
	return to + "finding=" + url.QueryEscape(f.ID())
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
	id := v.Get("finding")
	if id == "" {
		return strings.Split(v.Get("limit"), ",")
	}
	if f, err := p.History.FindingToActOn(r.Context(), id, nil); err == nil {
		return f.Hosts
	}
	return []string{"!all"} // an empty limit would mean all hosts
}

// remediatePage previews a run of a job on hosts that are out of sync. Its form is sent to the job.
type remediatePage struct {
	*jobPage
	Names []string // of the hosts; none if the job has no findings on them
	Verb  string
	Mixed []string // see requests.FindingAnswers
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
	if err == nil {
		page.Revisions, err = p.jobRevisions(ctx, project, name)
	}
	if err != nil {
		return err
	}
	page.selectHosts(wanted)
	page.Findings = p.withOwnDiffs(ctx, page.Findings)
	if page.Launch.Answers, page.Mixed, err = requests.FindingAnswers(ctx, p.Services.Env, project, job, page.Names); err != nil {
		return err
	}
	page.FoundBy = p.otherPromptValues(r, job, page.Findings)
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
	page.Selection = &selection{Hosts: page.Names} // as a limit, a name could match other hosts
}
