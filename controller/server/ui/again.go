package ui

import (
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"volant/controller/record"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/requests"
	"volant/controller/server/runindex"
	"volant/controller/server/runspec"
)

// againPage offers the hosts of a run for another one.
type againPage struct {
	ID, Title                string
	All, Failed, Unreachable int
	Stopped, Unfinished      int          // the latter includes those that failed or were unreachable
	Hosts                    []markedHost // those that are not done first
}

type markedHost struct {
	*record.HostRecap
	Outcome record.State
	Place   int // among the hosts by name, see requests.Marked
}

// again shows which hosts a run can be repeated on.
func (p *runPages) again(w http.ResponseWriter, r *http.Request) error {
	report, err := p.report(r.Context(), r.PathValue("run"))
	if err != nil {
		return err
	}
	page := &againPage{ID: report.ID, Title: runindex.Title(report.Summary)}
	places := map[string]int{}
	for i, h := range requests.Participants(report) {
		places[h] = i
	}
	stopped := runindex.StoppedHostsOf(report)
	page.Stopped = stopped.Len()
	for _, h := range stopped.AddTo(report.Recaps()) {
		outcome := stopped.State(h)
		page.Hosts = append(page.Hosts, markedHost{h, outcome, places[h.Host]})
		page.All++
		if !outcome.Succeeded() {
			page.Unfinished++
		}
		if h.Failed > 0 {
			page.Failed++
		}
		if h.IsUnreachable() {
			page.Unreachable++
		}
	}
	slices.SortStableFunc(page.Hosts, func(a, b markedHost) int { return worst(b.HostRecap) - worst(a.HostRecap) })
	return p.show(w, r, http.StatusOK, "again", &Page{Title: "Rerun " + page.Title, Section: "runs", Data: page})
}

// marked redirects to the preview of a run on the marked hosts, which its URL encodes.
func (p *runPages) marked(w http.ResponseWriter, r *http.Request) error {
	report, err := p.report(r.Context(), r.PathValue("run"))
	if err != nil {
		return err
	}
	var places []int
	for _, text := range r.PostForm["on"] {
		i, err := strconv.Atoi(text)
		if err != nil {
			return &statusError{http.StatusBadRequest, model.UserError("The host selection is invalid. Reload the page and select the hosts again.")}
		}
		places = append(places, i)
	}
	which := requests.Marked(places, len(requests.Participants(report)))
	if which == "" {
		return model.UserError("Select at least one host.")
	}
	return redirect(w, r, againURL(report.Summary, which))
}

// againOn redirects to the preview of a run on the hosts of a kind.
func (p *runPages) againOn(w http.ResponseWriter, r *http.Request) error {
	_, s, err := p.History.Summary(r.Context(), r.PathValue("run"))
	if err != nil {
		return err
	}
	return redirect(w, r, againURL(s, requests.Which(r.PathValue("which"))))
}

// againURL is the address of the preview of a run on some hosts of another.
func againURL(s *record.Summary, which requests.Which) string {
	project, job, _ := strings.Cut(s.Job, "/")
	return jobURL(project, job) + "?" + url.Values{"again": {s.ID}, "on": {string(which)}}.Encode()
}

// expected is what a run would probably change, as its last check found.
type expected struct {
	Check    *model.Run
	Since    bool // something ran since, so that it may be different now
	Findings []*record.Finding
	More     int // that are not shown
	Clean    bool

	Unchecked int // the selected hosts that the check did not include
}

// predicts reports whether a check had the commit, limit and prompt values of the page's form.
func (p *jobPages) predicts(check *model.Request, page *jobPage) bool {
	otherCommit := page.Launch.Ref == "" && check.Content.Commit != p.Services.Projects.Commit(page.Project)
	otherLimit := check.Options.Limit != "" && check.Options.Limit != page.Chosen.Limit
	mayOmitHosts := page.Chosen.Hosts == nil && (otherLimit || len(check.Options.Hosts) > 0)
	return !otherCommit && !mayOmitHosts && sameAnswers(page.Job, check.Options.Answers, page.Launch.Answers)
}

// sameAnswers reports whether two sets of answers give each prompt of a job the same value.
func sameAnswers(job *jobs.Job, a, b map[string]string) bool {
	for name, prompt := range job.Prompts {
		if prompt.Type == jobs.Secret { // its answers are not kept
			continue
		}
		valueIn := func(answers map[string]string) any {
			text, answered := answers[name]
			if !answered {
				text = prompt.DefaultText()
			}
			value, _ := prompt.Value(text) // nil if the prompt does not accept it
			return value
		}
		if !reflect.DeepEqual(valueIn(a), valueIn(b)) {
			return false
		}
	}
	return true
}

// expect returns what the last check of a job found on the hosts of a page. It returns nil if there
// was no check, or if the last one does not predict the run.
func (p *jobPages) expect(r *http.Request, job string, page *jobPage) (*expected, error) {
	ctx, hosts := r.Context(), page.Chosen.Hosts
	checks, err := p.History.Index.Runs(ctx, model.RunQuery{Job: job, Check: "yes", NoUndo: true, NoComparison: true, Limit: 1})
	if err != nil || len(checks) == 0 || checks[0].Finished.IsZero() {
		return nil, err
	}
	out := &expected{Check: checks[0]}
	real, err := p.History.Index.Runs(ctx, model.RunQuery{Job: job, Check: "no", Limit: 1})
	if err != nil {
		return nil, err
	}
	out.Since = len(real) > 0 && real[0].ID > out.Check.ID
	report, err := p.report(ctx, out.Check.ID)
	if err != nil || report.Variant != runspec.VariantOf(page.Launch) { // an error: its record was too old
		return nil, nil //nolint:nilerr // nothing is known then
	}
	if check := p.requestOfRun(r, out.Check.ID, report.Request); check != nil && !p.predicts(check, page) {
		return nil, nil
	}
	wanted := map[string]bool{}
	for _, h := range hosts {
		wanted[h] = true
	}
	out.Unchecked = len(wanted)
	for _, h := range report.Recaps() {
		if wanted[h.Host] {
			out.Unchecked--
		}
	}
	if hosts != nil && out.Unchecked == len(wanted) {
		return nil, nil
	}
	failures, _ := report.Failures()
	for _, f := range slices.Concat(failures, report.Changed) {
		some := *f
		if hosts != nil {
			some.Hosts = slices.DeleteFunc(slices.Clone(f.Hosts), func(h string) bool { return !wanted[h] })
		}
		if len(some.Hosts) > 0 {
			out.Findings = append(out.Findings, &some)
		}
	}
	out.Clean = len(out.Findings) == 0
	out.Findings, out.More = firstFindings(out.Findings)
	return out, nil
}
