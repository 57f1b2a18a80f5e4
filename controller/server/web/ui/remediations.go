package ui

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/runindex"
	"volant/controller/server/work/runspec"
	"volant/internal/plural"
)

// The lengths of the lists about automatic remediation.
const (
	shownStops = 20
	shownNotes = 5 // of one finding
)

// remediations is what automatic remediation does on the hosts of a page.
type remediations struct {
	Stops     []stopView // the first, those of whole jobs before those of hosts
	MoreStops int
	Back      string // the page's address

	byHost map[[2]string]model.RemediationStatus // by PROJECT/JOB and host
}

type stopView struct {
	model.RemediationStatus
	May bool
}

// remediationNote is the status of the first of some hosts that differ only in when they are due.
type remediationNote struct {
	model.RemediationStatus
	Hosts []string // none if it is about all hosts of the finding
}

// remediations reads the statuses of a job, of a host or, without either, all that the reader may view.
func (p *views) remediations(ctx context.Context, project, job, host, back string) (out remediations, err error) {
	list, err := p.Services.Reconciler.RemediationStatuses(ctx, project, job, host)
	out.Back, out.byHost = back, make(map[[2]string]model.RemediationStatus, len(list))
	for _, s := range list {
		out.byHost[[2]string{s.Project + "/" + s.Job, s.Host}] = s
		if s.Stopped {
			out.Stops = append(out.Stops, stopView{RemediationStatus: s})
		}
	}
	slices.SortStableFunc(out.Stops, func(a, b stopView) int { return min(len(a.Host), 1) - min(len(b.Host), 1) })
	out.Stops, out.MoreStops = out.Stops[:min(len(out.Stops), shownStops)], max(0, len(out.Stops)-shownStops)
	for i, s := range out.Stops {
		out.Stops[i].May = p.Services.Requests.MayRun(ctx, s.Project, s.Job)
	}
	return out, err
}

// On returns the note for PROJECT/JOB on a host, if there is one.
func (r remediations) On(job, host string) []remediationNote {
	return r.Of(&runindex.Finding{State: model.HostDrifted, Job: job, Hosts: []string{host}})
}

// Of returns the notes for a finding. Only drift has any.
func (r remediations) Of(f *runindex.Finding) (notes []remediationNote) {
	if f.State != model.HostDrifted || f.Incidental {
		return nil
	}
	for _, host := range f.Hosts {
		s, ok := r.byHost[[2]string{f.Job, host}]
		switch i := slices.IndexFunc(notes, func(n remediationNote) bool { return n.Reason == s.Reason && n.Request == s.Request }); {
		case !ok:
		case i >= 0:
			notes[i].Hosts = append(notes[i].Hosts, host)
			if s.Due.Before(notes[i].Due) {
				notes[i].Due = s.Due
			}
		case len(notes) < shownNotes:
			notes = append(notes, remediationNote{s, []string{host}})
		}
	}
	if len(notes) == 1 && len(notes[0].Hosts) == len(f.Hosts) {
		notes[0].Hosts = nil
	}
	return notes
}

// resumeRemediation ends a stop. The form names a host, or has the scope "all".
func (p *jobPages) resumeRemediation(w http.ResponseWriter, r *http.Request) error {
	host, err := url.QueryUnescape(r.PostForm.Get("host"))
	if err != nil || (host == "") != (r.PostForm.Get("scope") == "all") {
		err = errIncompleteForm
	} else {
		err = p.Services.Reconciler.ResumeRemediation(r.Context(), r.PathValue("project"), r.PathValue("job"), host, r.PostForm.Get("reason"))
	}
	if err != nil {
		return err
	}
	return redirect(w, r, auth.Local(r.PostForm.Get("back")))
}

// triggerRows lists the keys remediate and alerts of a job, as label and value.
func triggerRows(j *jobs.Job) (rows [][2]string) {
	if r := j.Remediate; r.On {
		most := "10% of the hosts (at least 2, at most 20)"
		if r.MaxHosts.Hosts > 0 {
			most = plural.Count(r.MaxHosts.Hosts, "host")
		} else if r.MaxHosts.Percent > 0 {
			most = fmt.Sprint(r.MaxHosts.Percent, "% of the hosts")
		}
		rows = append(rows,
			[2]string{"Automatic remediation", fmt.Sprintf("after %s, on %s at a time", cmp.Or(took(time.Duration(r.Grace)), "0 s"), plural.Count(r.HostsAtATime, "host"))},
			[2]string{"Remediation stops", fmt.Sprintf("when more than %s have drifted, or drift returns after %s in 24 hours", most, plural.Count(r.MaxRepeats, "repair"))})
		if len(r.SkipTags) > 0 {
			rows = append(rows, [2]string{"Remediation skips the tags", strings.Join(r.SkipTags, ", ")})
		}
	}
	if a := j.Alerts; a != nil {
		rows = append(rows,
			[2]string{"Runs on alerts with the labels", strings.Join(runspec.QuotedPairs(a.Match), ", ")},
			[2]string{"Host label of alerts", model.Quote(a.HostLabel)},
			[2]string{"Limits of alerts", fmt.Sprintf("%s at once, with a cooldown of %s", plural.Count(a.MaxHosts, "host"), cmp.Or(took(time.Duration(a.Cooldown)), "0 s"))})
	}
	return rows
}
