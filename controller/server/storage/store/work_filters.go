package store

import (
	"context"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// These are written as the indexes of migration 60 have them.
const (
	requestTime         = "(CASE WHEN q.begun > 0 THEN q.begun ELSE q.asked END)"
	requestMayLackRun   = "(q.run = '' OR q.state <> 'over' OR q.empty_plan)"
	requestIsDriftCheck = "(q.checked AND (q.who = 'schedule' OR q.who = 'watch'))"
)

// runOfRequest is the condition that the run r belongs to the request q. A run reaches the index
// before its request names it, and an imported record may have the same number.
const runOfRequest = "r.request = q.id AND r.request > 0 AND (q.run = r.id OR q.run = '' AND r.origin = '' AND abs(r.begun - q.begun) < 60000)"

// pipelineOfRequest selects the pipeline p of the request q.
const pipelineOfRequest = " FROM pipelines p WHERE p.id = q.id AND p.project = q.project AND p.job = q.job"

// requestWorkState is the state of the request q in the words of runs, where they have one for it.
const requestWorkState = `(CASE coalesce((SELECT p.state` + pipelineOfRequest + `),
		CASE WHEN q.cause IN ('not_admitted', 'held') THEN 'withdrawn' WHEN q.cause = 'upgrades_kept' THEN 'failed' ELSE q.state END)
	WHEN 'asked' THEN 'asked' WHEN 'awaiting_approval' THEN 'asked' WHEN 'waiting' THEN 'waiting'
	WHEN 'running' THEN 'running' WHEN 'pipeline' THEN 'running' WHEN 'undoing' THEN 'running'
	WHEN 'paused' THEN 'paused' WHEN 'halted' THEN 'halted' WHEN 'over' THEN 'ok' WHEN 'succeeded' THEN 'ok'
	WHEN 'withdrawn' THEN 'cancelled' WHEN 'canceled' THEN 'cancelled'
	WHEN 'undone' THEN 'undone' WHEN 'partly_undone' THEN 'undone' WHEN 'rolled_back' THEN 'undone' ELSE 'failed' END)`

// partsOfRequest selects the runs r of the parts of the request q. A step may have parts too.
const partsOfRequest = `WITH RECURSIVE parts (id) AS (SELECT q.id UNION SELECT c.id FROM parts CROSS JOIN requests c WHERE c.part_of = parts.id AND c.part_of > 0)
	SELECT 1 FROM parts CROSS JOIN runs r`

// requestWorkOrder is runOrders for requests.
func requestWorkOrder(order string) string {
	switch order {
	case "title":
		return "q.project || '/' || q.job"
	case "user":
		return "q.who"
	case "status":
		return requestWorkState
	case "duration":
		return "coalesce((SELECT p.duration" + pipelineOfRequest + "), 0)"
	}
	return ""
}

// addWhole adds the condition that a row with the column partOf is no part of another row. A step
// has a row if its pipeline is hidden from the caller, or is not of the job that the query names.
func addWhole(ctx context.Context, f *filter, partOf, job string) {
	unlisted := "(" + partOf + " = 0 OR NOT EXISTS (SELECT 1 FROM requests whole WHERE whole.id = " + partOf
	switch {
	case job != "":
		f.add(unlisted+" AND whole.project || '/' || whole.job = ?))", job)
	case !model.PermissionsFrom(ctx).SeesAll():
		f.add(unlisted + "))")
	default:
		f.add(partOf + " = 0")
	}
}

func (r Reader) runWorkFilter(ctx context.Context, q model.WorkQuery) filter {
	runs := q.RunQuery
	switch q.State {
	case model.WorkOpen:
		runs.State = string(record.StateRunning)
	case model.WorkFinished:
		runs.State = ""
	case string(record.StateFailed):
		runs.State, runs.States = "", []record.State{record.StateFailed, record.StateSomeFailed}
	}
	if q.Drift == "yes" {
		runs.Drift = ""
	}
	f := r.runFilter(runs)
	if q.Drift == "yes" { // concatenation keeps SQLite from choosing runs_who, and sorting all checks
		f.add("r.checked AND r.who || '' IN ('schedule', 'watch')")
	}
	if q.State == model.WorkFinished {
		f.add("r.state <> 'running'")
	}
	if q.Kind != model.WorkRuns {
		addWhole(ctx, &f, "r.part_of", q.Job)
	}
	return f
}

func (r Reader) requestWorkFilter(ctx context.Context, q model.WorkQuery, open bool) (f filter) {
	if open {
		f.add("q." + requestIsOpen)
	} else {
		f.add(requestMayLackRun + " AND NOT q." + requestIsOpen)
	}
	f.add("NOT EXISTS (SELECT 1 FROM runs r WHERE " + runOfRequest + ")")
	if q.State != model.WorkAwaitingApproval { // a step or a plan may need its own approval
		addWhole(ctx, &f, "q.part_of", q.Job)
	}
	if q.Kind == model.WorkPipelines {
		f.add("EXISTS (SELECT 1" + pipelineOfRequest + ")")
	}

	if q.Adhoc {
		f.add(endsWith("'/' || q.project || '/' || q.job", "/"+q.Job), "/"+q.Job)
	} else {
		f.addIf("q.project || '/' || q.job = ?", q.Job)
	}
	f.addIf("q.project = ?", q.Project)
	f.addIf("q.who = ?", q.User)
	f.addIf(r.matches("q.reason", "?"), containing(q.Reason))
	f.addPeriod(requestTime, q.Since, q.Until)
	if q.Before != "" {
		f.add(requestTime+" < (SELECT b.begun FROM runs b WHERE b.id = ?)", q.Before)
	}
	if q.Commit != "" {
		f.add(r.matches("q.spec", "?"), containing(`"content":{"commit":"`+q.Commit))
	}
	if q.Check != "" {
		f.add("q.checked = ?", q.Check == "yes")
	}
	if q.Drift == "yes" {
		f.add(requestIsDriftCheck)
	} else if q.Drift != "" {
		f.add("NOT " + requestIsDriftCheck)
	}
	if q.Search != "" {
		text := containing(q.Search)
		f.add("("+r.matches("q.project || '/' || q.job || ' ' || q.who || ' ' || q.reason", "?")+" OR "+hasPart(r.matches("r.commit_subject", "?"), "")+")", text, text)
	}
	addWorkState(&f, q.State, open)
	r.addPartFilters(&f, q)
	return f
}

// addWorkState adds the filter by state to the conditions on the request q.
func addWorkState(f *filter, state string, open bool) {
	switch {
	case state == "" || isStateOfHosts(state):
	case state == model.WorkOpen && open, state == model.WorkFinished && !open:
	case state == model.WorkOpen, state == model.WorkFinished, !open && isOpenState(state):
		f.add("1 = 0")
	case state == "bad":
		f.add(requestWorkState + " IN " + unsuccessfulStates)
	default:
		f.add(requestWorkState+" = ?", state)
	}
}

func isOpenState(state string) bool {
	return slices.Contains([]string{model.WorkAwaitingApproval, model.WorkQueued, model.WorkPaused, model.WorkHalted, string(record.StateRunning)}, state)
}

// isStateOfHosts reports whether only runs can have a state.
func isStateOfHosts(state string) bool {
	return slices.Contains([]record.State{
		record.StateChanged, record.StateSomeFailed, record.StateSomeUnreachable, record.StateNoHosts, record.StateInterrupted,
	}, record.State(state))
}

// addPartFilters adds the filters that a request matches through the run of one of its parts.
func (r Reader) addPartFilters(f *filter, q model.WorkQuery) {
	parts, join := filter{args: f.args}, ""
	runs := model.RunQuery{Host: q.Host, Group: q.Group}
	if isStateOfHosts(q.State) {
		runs.State = q.State
		parts.add("r.checked = q.checked") // the plan of a rejected request has changed nothing
	}
	if q.Host != "" {
		join = runsWithHosts
	}
	r.addRunFilters(&parts, runs)
	if len(parts.conditions) > 0 {
		f.args = parts.args
		f.add(hasPart(parts.and(), join))
	}
}

// hasPart is the condition that a run r of a part of the request q meets a condition.
func hasPart(condition, join string) string {
	return "EXISTS (" + partsOfRequest + join + " WHERE r.part_of = parts.id AND r.part_of > 0 AND " + condition + ")"
}
