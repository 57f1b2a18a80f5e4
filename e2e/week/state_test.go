package week

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// state is the model of what the hosts have and what the server reports. Each step updates it.
type state struct {
	Config map[string]string // by host: the shop's file, which its service must also serve
	Motd   map[string]string // by host

	Status    map[string]string // by "JOB on HOST"
	Requests  map[int64]string  // without checks and stages, as "JOB by REQUESTER[, approved by USER]: STATUS"
	Pipelines map[int64]string  // their statuses
	Revisions map[string]string // of the job site, by the commit's subject, as "STATUS on HOSTS"
	Held      []string          // as "JOB on HOST"
	Watched   []string
	Enrolled  []string // and connected
}

// hostStatus returns the worst status of each host among its jobs.
func (s state) hostStatus() map[string]string {
	order, worst := []string{"in_sync", "unknown", "pending_changes", "drifted"}, map[string]string{}
	for key, status := range s.Status {
		if _, host, _ := strings.Cut(key, " on "); slices.Index(order, status) > slices.Index(order, worst[host]) {
			worst[host] = status
		}
	}
	return worst
}

// verify waits until the API, the metrics and the pages agree with the model. The hosts must then agree at once.
func (w *team) verify() {
	w.t.Helper()
	w.until(func() string {
		got := w.reported()
		if diff := cmp.Diff(w.want, got, cmpopts.EquateEmpty(), cmpopts.IgnoreFields(got, "Config", "Motd")); diff != "" {
			return "expected the API to report the model (-want +got):\n" + diff
		}
		return w.unfinishedWork()
	})
	w.until(w.wrongFleet)
	w.until(w.wrongPages)
	w.verifyRuns()
	w.verifyAuditLog()
	w.verifyHosts()
	w.until(w.wrongMetrics) // last, because the server repeats its counts for five seconds
}

func (w *team) verifyHosts() {
	w.t.Helper()
	for host, config := range w.want.Config {
		if got := w.lab.MustExec(host, "cat /etc/shop.conf"); strings.TrimSpace(got) != config {
			w.t.Errorf("expected %s to have the file %q, got %q", host, config, got)
		}
		if got := w.served(host); got != config {
			w.t.Errorf("expected %s to serve %q, got %q", host, config, got)
		}
	}
	for host, motd := range w.want.Motd {
		if got := w.lab.MustExec(host, "cat /etc/motd"); strings.TrimSpace(got) != motd {
			w.t.Errorf("expected %s to have the message %q, got %q", host, motd, got)
		}
	}
}

func (w *team) served(host string) string {
	w.t.Helper()
	web := &http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := web.Get("http://" + w.addresses[host] + ":8080/")
	w.must(err)
	defer resp.Body.Close() //nolint:errcheck // only read
	body, err := io.ReadAll(resp.Body)
	w.must(err)
	return strings.TrimSpace(string(body))
}

// reported returns the state according to the API.
func (w *team) reported() state {
	type item struct {
		ID                               int64
		Name, Host, Job, Status, Problem string
		Hosts                            []string
		Connected                        bool
		Watched                          int `json:"watched_count"`
	}
	s := state{Status: map[string]string{}, Requests: map[int64]string{}, Pipelines: map[int64]string{}, Revisions: map[string]string{}}
	for _, h := range list[item](w, "hosts") {
		for _, job := range api[struct{ Jobs []item }](w, "hosts/"+h.Name, "").Jobs {
			s.Status[strings.TrimPrefix(job.Job, "shop/")+" on "+h.Name] = job.Status
		}
	}
	for _, q := range list[request](w, "requests?limit=500") {
		if q.Options.Check || q.Pipeline != 0 && q.Pipeline != q.ID {
			continue
		}
		who := q.By.Kind
		if who == "user" {
			who = q.By.Name
		}
		if q.ApprovedBy != "" {
			who += ", approved by " + q.ApprovedBy
		}
		s.Requests[q.ID] = fmt.Sprintf("%s by %s: %s", q.Job, who, q.Status)
	}
	for _, p := range list[item](w, "pipelines") {
		s.Pipelines[p.ID] = p.Status
	}
	for _, hold := range list[item](w, "holds") {
		for _, host := range hold.Hosts {
			s.Held = append(s.Held, hold.Job+" on "+host)
		}
	}
	slices.Sort(s.Held)
	for _, watch := range list[item](w, "jobs/shop/site/watches") {
		if watch.Watched > 0 {
			s.Watched = append(s.Watched, strings.TrimSpace(watch.Host+" "+watch.Problem))
		}
	}
	for _, h := range list[item](w, "enrolled-hosts") {
		if h.Connected {
			s.Enrolled = append(s.Enrolled, h.Name)
		}
	}
	type revision struct {
		Status  string
		Hosts   []string
		Content struct{ Commit string }
	}
	for _, r := range list[revision](w, "jobs/shop/site/revisions") {
		text := r.Status
		if len(r.Hosts) > 0 {
			text += " on " + strings.Join(r.Hosts, " ")
		}
		s.Revisions[w.git.Git("log", "-1", "--format=%s", r.Content.Commit)] += text
	}
	return s
}

// unfinishedWork describes the requests that are queued or running, including checks.
func (w *team) unfinishedWork() (problems string) {
	for _, q := range list[request](w, "requests?limit=500") {
		if q.Status == "queued" || q.Status == "running" {
			problems += fmt.Sprintf("expected the request to end: %+v\n", q)
		}
	}
	return problems
}

func (w *team) wrongFleet() string {
	fleet := api[struct {
		Hosts    map[string]int
		Failures []any
	}](w, "fleet", "")
	want := map[string]int{}
	for _, status := range w.want.hostStatus() {
		want["total"]++
		want[status]++
	}
	maps.DeleteFunc(fleet.Hosts, func(_ string, n int) bool { return n == 0 })
	if !maps.Equal(fleet.Hosts, want) || len(fleet.Failures) > 0 {
		return fmt.Sprintf("expected a fleet of %v without failures, got %+v\n", want, fleet)
	}
	return ""
}

// hostStatuses has the name of each status in the metrics and on the pages.
var hostStatuses = map[string]struct{ metric, label string }{
	"in_sync": {"ok", "In sync"}, "drifted": {"drifted", "Drifted"}, "pending_changes": {"intended", "Pending changes"},
	"unknown": {"unknown", "Unknown"},
}

func (w *team) wrongMetrics() string {
	want := map[string]int{
		"held_hosts": len(w.want.Held), "agents_connected": len(w.want.Enrolled), "remediation_stops": 0,
		`watch_hosts{state="listening"}`: len(w.want.Watched), `watch_hosts{state="problem"}`: 0, `servers{state="up"}`: 1, `servers{state="down"}`: 0,
	}
	for _, status := range w.want.hostStatus() {
		want[fmt.Sprintf("hosts{state=%q}", hostStatuses[status].metric)]++
	}
	for _, status := range w.want.Pipelines {
		want[fmt.Sprintf("pipelines{state=%q}", status)]++
	}
	want["pending_approvals"] = strings.Count(fmt.Sprint(w.want.Requests), "awaiting_approval")
	var lines []string
	for name, n := range want {
		lines = append(lines, fmt.Sprintf("\nvolant_server_%s %d\n", name, n))
	}
	metrics := w.send(w.ana, "/metrics", "").Body
	return lacks("/metrics", regexp.MustCompile(`(?m)^(#|.*_bucket).*\n`).ReplaceAllString(metrics, ""), lines...)
}

func (w *team) wrongPages() (problems string) {
	pages := map[string][]string{"/": nil, "/jobs": {"site", "motd"}, "/runs": nil, "/jobs/shop/site": {fmt.Sprint(len(w.want.Watched), " hosts watched")}}
	for host, status := range w.want.hostStatus() {
		pages["/hosts/"+host] = []string{hostStatuses[status].label}
	}
	for id := range w.want.Requests {
		pages[fmt.Sprint("/requests/", id)] = nil
	}
	for id, status := range w.want.Pipelines {
		pages[fmt.Sprint("/pipelines/", id)] = []string{strings.ToUpper(status[:1]) + status[1:]}
	}
	for path, texts := range pages {
		problems += w.wrongPage(path, texts...)
	}
	return problems
}

// wrongPage opens a page in Ben's session.
func (w *team) wrongPage(path string, texts ...string) string {
	r := w.ben.Get(w.server.URL + path)
	if r.Err() != nil || r.URL.Path == "/login" || strings.Contains(r.Body, licenseKey) {
		return fmt.Sprintf("expected %s to open without showing a secret, got %s with status %d:\n%s\n", path, r.URL, r.Status, r.Body)
	}
	return lacks(path, r.Body, texts...)
}

func (w *team) expectPage(path string, texts ...string) {
	w.t.Helper()
	if problem := w.wrongPage(path, texts...); problem != "" {
		w.t.Error(problem)
	}
}

// verifyRuns expects each run that has ever finished to be listed, unchanged and readable.
func (w *team) verifyRuns() {
	w.t.Helper()
	type run struct {
		ID, Job, Status, Commit, User string
		Check                         bool
		Started                       time.Time      `json:"started_at"`
		Hosts                         map[string]int `json:"host_counts"`
		Tasks                         int            `json:"task_count"`
	}
	missing := maps.Clone(w.runs)
	for _, r := range list[run](w, "runs?limit=500") {
		delete(missing, r.ID)
		if r.Status == "running" { // a check that has just started
			continue
		}
		output := w.send(w.ana, "/api/v2/runs/"+r.ID+"/output", "")
		w.must(output.Err())
		got := fmt.Sprintf("%+v\n%s", r, output.Body)
		if first, seen := w.runs[r.ID]; !seen {
			w.runs[r.ID] = got
		} else if diff := cmp.Diff(first, got); diff != "" {
			w.t.Errorf("expected the run %s to stay the same (-first +now):\n%s", r.ID, diff)
		}
		// A check fails on a host that does not have the shop's unit yet.
		if !r.Check && r.Status != "changed" || strings.Contains(got, licenseKey) {
			w.t.Errorf("expected a run that changed its hosts and shows no secret, got %s", got)
		}
		if w.checkedInPages[r.ID] {
			continue
		}
		w.checkedInPages[r.ID] = true
		for _, tab := range []string{"", "/log", "/hosts", "/changes", "/timing", "/parameters"} {
			w.expectPage("/runs/" + r.ID + tab)
		}
	}
	for _, run := range missing {
		w.t.Errorf("expected this run to be listed still: %s", run)
	}
}

// verifyAuditLog expects the log to have kept its entries.
func (w *team) verifyAuditLog() {
	w.t.Helper()
	type entry struct {
		ID                   int64
		User, Action, Target string
	}
	var entries []string
	for _, e := range slices.Backward(list[entry](w, "audit-log?limit=500")) {
		entries = append(entries, fmt.Sprint(e))
	}
	if diff := cmp.Diff(w.audit, entries[:min(len(w.audit), len(entries))], cmpopts.EquateEmpty()); diff != "" || len(entries) == 0 {
		w.t.Errorf("expected an audit log that only grows (-before +now):\n%s", diff)
	}
	w.audit = entries
}

// lacks describes the texts that are not in a document, or returns "".
func lacks(name, document string, texts ...string) string {
	missing := slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return strings.Contains(document, text) })
	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("expected %q in %s:\n%s\n", missing, name, document)
}
