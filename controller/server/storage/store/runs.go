package store

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/lazyregexp"
)

// maxRuns bounds a list of runs.
const maxRuns = 1000

// IndexedRun is a row of the table runs.
type IndexedRun struct {
	model.Run
	RunContent
	Owner          model.Owner
	JobID, HostSet int64 // 0 for none
	Outcomes       Outcomes
	Offline        int // see record.CountOffline
	ErrorKind      record.CauseKind
	Command        string
	Inventory      string
	Request        int64
	File           FileVersion

	// StoppedOutcomes has the places of Outcomes, and then the stopped hosts without a result.
	// It is empty if the run stopped no host.
	StoppedOutcomes Outcomes
	// StartedSet has the hosts of HostSet, and then those that were stopped in their first task.
	// It is 0 if there are none of the latter.
	StartedSet int64
	// HostSetDigest is the Digest of the names in HostSet. Only RunOutcomes sets it.
	HostSetDigest string
}

// RunContent identifies the project content that a run used. All but Controller are digests.
type RunContent struct {
	Controller                   string // the fingerprint of its key
	Variables                    string // of -e
	Files, HostVariables, Inputs string // keys of the table contents
}

// FileVersion shows whether a record has changed since it was indexed.
type FileVersion struct{ Size, Modified int64 }

const runColumns = `r.id, coalesce(j.name, ''), r.title, r.state, r.code, r.begun, r.ended, r.who, r.machine, r.directory, r.origin,
	r.commit_id, r.branch, r.dirty, r.checked, r.limited, r.tasks, r.error, r.ok, r.changed, r.failed, r.unreachable,
	r.error_kind = '` + string(record.NoTaskRan) + `',
	r.stopped_states, r.commit_subject, r.commit_author, r.repository, coalesce(r.owner, ''), r.command = 'undo', ` + undoStates + ", " + runReason

// undoStates has the results of the hosts of an undo, separated by spaces.
const undoStates = `coalesce(CASE WHEN r.command = 'undo' THEN (SELECT string_agg(uv.state, ' ') FROM reversals uv WHERE uv.run = r.id AND NOT uv.lockout) END, '')`

const runsWithJobs = " FROM runs r LEFT JOIN jobs j ON j.id = r.job"

func scanRun(rows *sql.Rows, run **model.Run, more ...any) error {
	r := &model.Run{}
	*run = r
	var undone string
	var stopped Outcomes
	columns := []any{
		&r.ID, &r.Job, &r.Title, &r.State, &r.Code,
		unixMillis{&r.Started},
		unixMillis{&r.Finished},
		&r.User, &r.Machine, &r.Directory, &r.Sender,
		&r.Commit, &r.Branch, &r.Dirty, &r.Check, &r.Limit, &r.Tasks, &r.Error, &r.OK, &r.Changed, &r.Failed, &r.Unreachable,
		&r.NoTask, &stopped, &r.Subject, &r.Author, &r.Repository, &r.OwnedBy, &r.Undo, &undone, &r.Reason,
	}
	if err := rows.Scan(append(columns, more...)...); err != nil {
		return err
	}

	r.Stopped = stopped.CountStopped()

	var states []record.UndoState
	for state := range strings.FieldsSeq(undone) {
		states = append(states, record.UndoState(state))
	}
	r.UndoResult = string(record.UndoResult(r.State, states))
	return nil
}

func (r Reader) selectRuns(ctx context.Context, clauses string, args ...any) ([]*model.Run, error) {
	scan := func(rows *sql.Rows, run **model.Run) error { return scanRun(rows, run) }
	return selectAll(ctx, r, scan, "SELECT "+runColumns+runsWithJobs+clauses, args...)
}

// VariantSuffix returns what follows the inventory of an indexed run that has a variant.
func VariantSuffix(v record.Variant) string { return " " + Digest(fmt.Sprintf("%q", v)) }

// comparisonSuffix identifies the checks of an applied revision. They say nothing about the job as it is now.
func comparisonSuffix() string { return VariantSuffix(record.Variant{Ref: model.ComparisonRef}) }

// notComparison is the condition that the row of runs with an alias is no such check.
func notComparison(alias string) string {
	return alias + ".inventory NOT LIKE '%" + comparisonSuffix() + "'"
}

// mistypedLimit is the condition that a user gave the run l a limit that selects no host. That says
// nothing about the job, unlike such a limit in its definition or in a schedule.
// The limit and the hosts are the first fields of model.Options, which follow the rules.
const mistypedLimit = `(l.error = '` + model.NoTargetError + `' AND EXISTS (SELECT 1 FROM requests q
	WHERE q.id = l.request AND (q.spec LIKE '%},"options":{"limit":"%' OR q.spec LIKE '%},"options":{"hosts":[%')
	AND q.spec LIKE '%"kind":"` + string(model.ByUser) + `"%'))`

// LatestRuns returns the last run of each job, by the job's name. Of slices, it is the one with the worst result.
// Attempts of convergence that found all their hosts offline do not count, nor do checks of an
// applied revision, or runs with a mistyped limit.
func (r Reader) LatestRuns(ctx context.Context) (map[string]*model.Run, error) {
	runs, err := r.selectRuns(ctx, ` WHERE r.id IN (SELECT (SELECT l.id FROM runs l WHERE l.job = jobs.id AND `+notComparison("l")+" AND NOT "+mistypedLimit+`
		AND NOT (l.error_kind = $1 AND EXISTS (SELECT 1 FROM requests q WHERE q.id = l.request AND q.who = 'convergence'))
		ORDER BY l.id DESC LIMIT 1) FROM jobs)`, string(record.AllOffline))
	byJob := make(map[string]*model.Run, len(runs))
	for _, run := range runs {
		byJob[run.Job] = run
	}
	if err == nil {
		err = r.worstSlices(ctx, byJob)
	}
	return byJob, err
}

// RunsByIDPrefix returns the latest runs whose ids start with prefix.
func (r Reader) RunsByIDPrefix(ctx context.Context, prefix string, limit int) ([]*model.Run, error) {
	return r.selectRuns(ctx, " WHERE r.id >= $1 AND r.id < $2 ORDER BY r.id DESC LIMIT $3", prefix, prefix+"~", limit)
}

// RunsByJobName returns the latest runs of the jobs whose names contain text.
func (r Reader) RunsByJobName(ctx context.Context, text string, limit int) ([]*model.Run, error) {
	return r.selectRuns(ctx, " WHERE r.job IN (SELECT id FROM jobs WHERE "+r.matches("name", "$1")+") ORDER BY r.id DESC LIMIT $2", containing(text), limit)
}

// PreviousRun returns the preceding run with the same job, inventory and mode, or "".
func (r Reader) PreviousRun(ctx context.Context, id string) (string, error) {
	return selectValue[string](ctx, r, `SELECT b.id FROM runs r
		JOIN runs b ON b.job = r.job AND b.id < r.id AND b.checked = r.checked AND b.inventory = r.inventory
		WHERE r.id = $1 ORDER BY b.id DESC LIMIT 1`, id)
}

// enrolledPath finds the file behind volant.enrolled among the inventories of a run.
var enrolledPath = lazyregexp.New(`(^| )/\S+/enrolled\.yml`)

// FinishedRunsBefore returns earlier runs with hosts of a job and inventory, the latest first:
// either check runs in which a host was in sync, or runs that applied the job. It fills in
// only the start, and what a comparison of content needs.
func (r Reader) FinishedRunsBefore(ctx context.Context, id string, job int64, inventory string, check bool, limit int) ([]IndexedRun, error) {
	mode := "NOT checked"
	if check {
		// The checks of hints have few hosts, so they must not crowd out the others.
		mode = "checked AND ok > 0 AND (who <> 'watch' OR id IN (SELECT id FROM runs WHERE job = $1 AND id < $2 AND who = 'watch' ORDER BY id DESC LIMIT 100))"
	}
	same := "inventory = $3"
	pattern := containing(inventory)
	if enrolledPath.MatchString(inventory) { // each server has the file in its own data directory
		same, inventory = `inventory LIKE $3 ESCAPE '\'`, enrolledPath.ReplaceAllString(pattern[1:len(pattern)-1], "${1}/%/enrolled.yml")
	}
	return selectAll(ctx, r, func(rows *sql.Rows, run *IndexedRun) error {
		run.Check = check
		return scanRunContent(rows, run)
	}, selectRunContent+`
		WHERE job = $1 AND id < $2 AND `+same+` AND `+mode+` AND ended > 0 AND host_set > 0 ORDER BY id DESC LIMIT $4`, job, id, inventory, limit)
}

// RunContent returns a run with the fields of FinishedRunsBefore, or nil.
func (r Reader) RunContent(ctx context.Context, id string) (*IndexedRun, error) {
	return selectOne(ctx, r, scanRunContent, selectRunContent+" WHERE id = $1 AND host_set > 0", id)
}

const selectRunContent = "SELECT id, state, host_set, states, directory, commit_id, dirty, controller, variables, files, host_variables, inputs, begun FROM runs"

func scanRunContent(rows *sql.Rows, run *IndexedRun) error {
	return rows.Scan(&run.ID, &run.State, &run.HostSet, &run.Outcomes, &run.Directory, &run.Commit, &run.Dirty,
		&run.Controller, &run.Variables, &run.Files, &run.HostVariables, &run.Inputs, unixMillis{&run.Started})
}

// RunUsers returns the users who started runs. It reads one run of each.
func (r Reader) RunUsers(ctx context.Context) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], `SELECT who FROM (WITH RECURSIVE starters (who) AS (SELECT min(who) FROM runs
		UNION ALL SELECT (SELECT min(r.who) FROM runs r WHERE r.who > starters.who) FROM starters WHERE starters.who IS NOT NULL)
		SELECT who FROM starters) AS found WHERE who IS NOT NULL ORDER BY who`)
}

// RunCounts counts the runs by state.
func (r Reader) RunCounts(ctx context.Context) (map[string]int, error) {
	return selectMap[string, int](ctx, r, "SELECT state, count(*) FROM runs GROUP BY state")
}

// RunFileVersions returns the version of each indexed record of a run that has ended. A run that is
// killed ends without a change to its record.
func (r Reader) RunFileVersions(ctx context.Context) (map[string]FileVersion, error) {
	return selectKeyed(ctx, r, func(rows *sql.Rows, id *string, v *FileVersion) error { return rows.Scan(id, &v.Size, &v.Modified) },
		"SELECT id, size, modified FROM runs WHERE state <> 'running'")
}

var saveRun = upsert("runs", "id", `job, title, command, state, code, begun, ended, who, machine, directory, origin, commit_id, branch, dirty,
	checked, limited, variables, tasks, ok, changed, failed, unreachable, host_set, states, size, modified, request, error,
	controller, inventory, files, host_variables, inputs, owner, commit_subject, commit_author, repository, offline, stopped_states, started_set, error_kind`)

// upsert is the statement that inserts or replaces a row. Its arguments are key and columns.
func upsert(table, key, columns string) string {
	values, updates := "$1", []string{}
	for i, c := range strings.Fields(strings.ReplaceAll(columns, ",", " ")) {
		values += fmt.Sprintf(", $%d", i+2)
		updates = append(updates, c+" = excluded."+c)
	}
	return fmt.Sprintf("INSERT INTO %s (%s, %s) VALUES (%s) ON CONFLICT (%[2]s) DO UPDATE SET %[5]s", table, key, columns, values, strings.Join(updates, ", "))
}

// SaveRun adds or replaces a run.
func (tx *Tx) SaveRun(ctx context.Context, r *IndexedRun) error {
	err := tx.execute(ctx, saveRun, r.ID, nullID(r.JobID), r.Title, r.Command, string(r.State), r.Code, r.Started.UnixMilli(), millisOrZero(r.Finished),
		r.User, r.Machine, r.Directory, r.Sender, r.Commit, r.Branch, r.Dirty, r.Check, r.Limit, r.Variables, r.Tasks,
		r.OK, r.Changed, r.Failed, r.Unreachable, nullID(r.HostSet), string(r.Outcomes), r.File.Size, r.File.Modified, r.Request, r.Error,
		r.Controller, r.Inventory, r.Files, r.HostVariables, r.Inputs, string(r.Owner), r.Subject, r.Author, r.Repository, r.Offline,
		string(r.StoppedOutcomes), nullID(r.StartedSet), string(r.ErrorKind))
	if err == nil && r.Request > 0 {
		err = tx.execute(ctx, `UPDATE runs AS r SET part_of = q.part_of FROM requests q WHERE r.id = $1 AND q.part_of > 0 AND `+runOfRequest, r.ID)
	}
	if err != nil || r.State != record.StateInterrupted {
		return err
	}
	return tx.MarkRunCanceled(ctx, r.ID)
}

// MarkRunCanceled gives an interrupted run the state canceled if its request was canceled, and
// either has ended. The record does not tell who has sent the interrupt.
func (tx *Tx) MarkRunCanceled(ctx context.Context, id string) error {
	if id == "" { // the queue need not wait for the index
		return nil
	}
	return tx.execute(ctx, `UPDATE runs SET state = $1 WHERE id = $2 AND state = $3
		AND EXISTS (SELECT 1 FROM requests q WHERE q.id = runs.request AND q.run = runs.id AND q.cause = $4 AND (q.state = $5 OR runs.ended > 0))`,
		string(record.StateCancelled), id, string(record.StateInterrupted), string(model.CauseCanceled), string(model.RequestFinished))
}

// DeleteRun removes a run and its findings.
func (tx *Tx) DeleteRun(ctx context.Context, id string) error {
	return tx.executeAll(ctx, []string{"DELETE FROM findings WHERE run = $1", "DELETE FROM reversals WHERE run = $1", "DELETE FROM runs WHERE id = $1"}, id)
}

// DeleteRunsBefore removes a batch of older runs, and reports whether there were any.
func (tx *Tx) DeleteRunsBefore(ctx context.Context, t time.Time) (bool, error) {
	return tx.modifies(ctx, "DELETE FROM runs WHERE id IN (SELECT id FROM runs WHERE begun < $1 LIMIT 1000)", t.UnixMilli())
}

// FailRunningRun marks a run as failed if the index has it as running.
func (tx *Tx) FailRunningRun(ctx context.Context, id, cause string) error {
	return tx.execute(ctx, "UPDATE runs SET state = 'failed', error = $1 WHERE id = $2 AND state = 'running'", cause, id)
}
