package ui

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
)

// These values of check and kind are the defaults of the page. /runs.csv has other ones, so the
// page's link names them.
const (
	withoutDriftChecks = "nodrift"
	allKinds           = "all"
)

// workNames are the choices of the filters.
type workNames struct{ jobs, projects, groups, users []string }

// workQuery reads the filters and the order of the list of work.
func workQuery(l *List, names workNames, zone *time.Location) model.WorkQuery {
	period, err := queryOf(url.Values{"since": {l.filter("since")}, "until": {l.filter("until")}}, zone)
	if err != nil {
		l.fail("%s", err)
	}
	q := model.WorkQuery{RunQuery: period}
	q.Search, q.Host, q.Commit, q.Before = l.Text, strings.TrimSpace(l.filter("host")), strings.ToLower(l.filter("commit")), l.filter("before")
	q.Kind = model.WorkKind(l.choose("kind", "Kind", "", "All kinds", string(model.WorkPipelines), "Rollouts, steps and slices",
		string(model.WorkRuns), "Runs, with plans and stages"))
	switch mode := l.choose("check", "Mode", "", "Without drift checks", "all", "All runs", "no", "Real runs", "yes", "Check mode", "drift", "Drift checks"); mode {
	case "yes", "no":
		q.Check = mode
	case "drift":
		q.Drift = "yes"
	}
	q.Job = l.chooseName("job", "Job or playbook", "All jobs", names.jobs)
	q.Adhoc = strings.HasSuffix(q.Job, "/"+jobs.AdhocName)
	q.State = l.choose("state", "Status", "", "All statuses", model.WorkOpen, "Not finished", model.WorkAwaitingApproval, "Awaiting approval",
		model.WorkQueued, "Queued", "running", "Running", model.WorkPaused, "Paused", model.WorkHalted, "Halted",
		model.WorkFinished, "Finished", "bad", "Unsuccessful", "changed", "Changed or would change", "ok", "Succeeded",
		"failed", "Failed", "some failed", "Failed on some hosts", "some unreachable", "Unreachable", "no hosts", "No hosts matched",
		"interrupted", "Interrupted", "cancelled", "Canceled or rejected", model.WorkUndone, "Undone or rolled back")
	q.Project = l.chooseName("project", "Project", "All projects", names.projects)
	q.Group = l.chooseName("group", "Group", "All groups", names.groups)
	q.User = l.chooseName("who", "Started by", "All users", names.users)
	l.sortBy("-started", "-duration", "title", "status", "user")
	q.Order, q.Ascending = l.Order, !l.Descending
	return q
}

// queryOf reads the parameters since and until. They are dates or times in a zone.
func queryOf(v url.Values, zone *time.Location) (q model.RunQuery, _ error) {
	for name, to := range map[string]*time.Time{"since": &q.Since, "until": &q.Until} {
		text := v.Get(name)
		if text == "" {
			continue
		}
		var err error
		for _, form := range []string{"2006-01-02", "2006-01-02T15:04", time.RFC3339} {
			if *to, err = time.ParseInLocation(form, text, zone); err == nil {
				break
			}
		}
		if err != nil {
			return q, fmt.Errorf("%q is not a date. Use the form 2026-01-31.", text) //nolint:staticcheck // shown as it is
		}
		if name == "until" && len(text) == len("2006-01-02") { // that day is part of it
			*to = to.AddDate(0, 0, 1)
		}
	}
	return q, nil
}

// redirectRequests leads from the address of the former list of requests to the matching filter.
func redirectRequests(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	translate(query, "state", map[string]string{"over": model.WorkFinished, "withdrawn": "cancelled", "broken": "bad"})
	translate(query, "sort", map[string]string{"requested": "started", "-requested": "-started", "job": "title", "-job": "-title"})
	return redirect(w, r, strings.TrimSuffix("/runs?"+query.Encode(), "?"))
}

// redirectPipelines is redirectRequests for the former list of pipelines.
func redirectPipelines(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	query.Set("kind", string(model.WorkPipelines))
	translate(query, "state", map[string]string{
		"awaiting_approval": model.WorkAwaitingApproval, "undoing": "running", "succeeded": "ok", "canceled": "cancelled",
		"partly_undone": model.WorkUndone, "rolled_back": model.WorkUndone,
	})
	return redirect(w, r, "/runs?"+query.Encode())
}

// translate replaces those values of a parameter that have new names.
func translate(query url.Values, parameter string, names map[string]string) {
	for i, value := range query[parameter] {
		query[parameter][i] = cmp.Or(names[value], value)
	}
}
