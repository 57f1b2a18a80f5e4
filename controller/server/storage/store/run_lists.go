package store

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"unicode/utf8"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

const (
	// runIsDriftCheck is the condition of the index runs_automatic_checks.
	runIsDriftCheck = "(r.checked AND (r.who = 'schedule' OR r.who = 'watch'))"
	runReason       = "coalesce((SELECT q.reason FROM requests q WHERE q.id = r.request AND q.run = r.id), '')"
	runHostSet      = "coalesce(r.started_set, r.host_set)"
	runInGroup      = runHostSet + " IN (SELECT s.host_set FROM host_groups g JOIN set_hosts s ON s.host = g.host WHERE g.name = ?)"
	runsWithHosts   = " CROSS JOIN set_hosts s" // see runFilter; SQLite keeps runs as the outer loop

	// unsuccessfulStates are those that need attention. Only pipelines have the last two.
	unsuccessfulStates = "('some failed', 'some unreachable', 'failed', 'interrupted', 'cancelled', 'no hosts', 'halted', 'undone')"
)

// runOrders has what the values of RunQuery.Order sort by, before the ID.
var runOrders = map[string]string{
	"title": "r.title", "user": "r.who", "status": "r.state", "duration": "CASE WHEN r.ended > 0 THEN r.ended - r.begun ELSE 0 END",
}

// Runs lists runs, by default the latest first. The result is never nil.
func (r Reader) Runs(ctx context.Context, q model.RunQuery) ([]*model.Run, error) {
	f, from := r.runFilter(q), ", '', '', 0"+runsWithJobs
	if q.Host != "" {
		from = ", r.states, r.stopped_states, s.place" + runsWithJobs + runsWithHosts
	}
	direction, follows := " DESC", " < "
	if q.Ascending {
		direction, follows = "", " > "
	}
	order := "r.id" + direction
	if key := runOrders[q.Order]; key != "" {
		order = key + direction + ", " + order
		f.addIf("("+key+", r.id)"+follows+"(SELECT "+key+", r.id FROM runs r WHERE r.id = ?)", q.After)
	} else {
		f.addIf("r.id"+follows+"?", q.After)
	}
	if q.Limit <= 0 || q.Limit > maxRuns {
		q.Limit = maxRuns
	}
	runs, err := selectAll(ctx, r, func(rows *sql.Rows, run **model.Run) error {
		var outcomes, stopped Outcomes
		var place int
		err := scanRun(rows, run, &outcomes, &stopped, &place)
		(*run).Host = record.State(record.Word(outcomes.at(place)))
		(*run).HostStopped = stopped != "" && stopped.at(place) != NotStopped
		return err
	}, fmt.Sprintf("SELECT %s%s%s ORDER BY %s LIMIT %d OFFSET %d", runColumns, from, f.where(), order, q.Limit, max(0, q.Offset)), f.args...)
	return append([]*model.Run{}, runs...), err
}

func (r Reader) runFilter(q model.RunQuery) (f filter) {
	r.addRunFilters(&f, q)
	return f
}

func (r Reader) addRunFilters(f *filter, q model.RunQuery) {
	f.addIf("s.host_set = "+runHostSet+" AND s.host = (SELECT id FROM hosts WHERE name = ?)", q.Host)
	if q.Adhoc {
		f.addIf("r.job IS NULL AND r.origin = '' AND "+endsWith("'/' || r.owner", "/"+q.Job), "/"+q.Job)
	} else {
		f.addIf("r.job = (SELECT id FROM jobs WHERE name = ?)", q.Job)
	}
	name := "/" + q.JobName
	if q.JobName != "" {
		f.add("r.job IN (SELECT id FROM jobs WHERE "+endsWith("'/' || name", name)+")", name)
	}
	if q.Project != "" {
		f.add("r.owner >= ? AND r.owner < ?", q.Project+"/", q.Project+"0") // 0 follows the slash
	}
	f.addIf(runInGroup, q.Group)
	f.addIf("r.who = ?", q.User)
	f.addIf(r.matches("r.title || ' ' || r.commit_subject || ' ' || "+runReason, "?"), containing(q.Search))
	f.addIf("r.id IN (SELECT q.run FROM requests q WHERE "+r.matches("q.reason", "?")+")", containing(q.Reason))
	f.addIf("r.id < ?", q.Before)
	switch q.State {
	case "bad":
		f.add("r.state IN " + unsuccessfulStates)
	case string(record.StateNoHosts):
		f.add("(r.state = ? OR r.error = ?)", q.State, model.NoTargetError)
	case "changed":
		f.add("r.changed > 0")
	default:
		f.addIf("r.state = ?", q.State)
	}
	if len(q.States) > 0 {
		addIn(f, "r.state", q.States)
	}
	if len(q.IDs) > 0 {
		addIn(f, "r.id", q.IDs)
	}
	if q.Commit != "" {
		f.add("r.commit_id >= ? AND r.commit_id < ?", q.Commit, q.Commit+"g") // g follows the hexadecimal digits
	}
	if q.Check != "" {
		f.add("r.checked = ?", q.Check == "yes")
	}
	if q.NoUndo {
		f.add("r.command <> 'undo'")
	}
	if q.NoComparison {
		f.add(notComparison("r"))
	}
	if q.Drift != "" {
		f.add(cmp.Or(map[string]string{"yes": runIsDriftCheck}[q.Drift], "NOT "+runIsDriftCheck))
	}
	f.addPeriod("r.begun", q.Since, q.Until)
}

// endsWith is the condition that a text ends with the next argument, which is suffix.
func endsWith(text, suffix string) string {
	return fmt.Sprintf("substr(%s, length(%[1]s) - %d) = ?", text, utf8.RuneCountInString(suffix)-1)
}

// RecentRuns returns the last n runs of each job and, since frequent drift checks would displace them,
// also its last n runs outside check mode. The keys are job names; the latest run comes first.
// Checks of an applied revision and runs with a mistyped limit are left out.
func (r Reader) RecentRuns(ctx context.Context, jobs []string, n int) (map[string][]*model.Run, error) {
	last := func(mode string) string {
		ids := fmt.Sprintf("(SELECT id FROM runs l WHERE job = j.id%s AND NOT %s ORDER BY id DESC LIMIT %d)", mode, mistypedLimit, min(max(n, 1), maxRuns))
		if r.db.pg != nil { // with IN, PostgreSQL would evaluate the subquery for every run
			return "r.id = ANY (ARRAY" + ids + ")"
		}
		return "r.id IN " + ids
	}
	byJob := make(map[string][]*model.Run, len(jobs))
	for batch := range slices.Chunk(jobs, 500) {
		var f filter
		addIn(&f, "j.name", batch)
		part := func(mode string) string {
			return "SELECT r.id FROM jobs j CROSS JOIN runs r" + f.where() + " AND " + last(mode)
		}
		runs, err := r.selectRuns(ctx, " WHERE r.id IN ("+part(" AND "+notComparison("l"))+" UNION "+part(" AND NOT checked")+") ORDER BY r.id DESC", f.args...)
		if err != nil {
			return nil, err
		}
		for _, run := range runs {
			byJob[run.Job] = append(byJob[run.Job], run)
		}
	}
	return byJob, nil
}
