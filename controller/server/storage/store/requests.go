package store

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"volant/controller/server/model"
)

// ErrRequestChanged reports that another writer has changed a request since it was read.
var ErrRequestChanged = errors.New("the request has changed")

// requestIsOpen is the condition of the index requests_open_all. Without it, SQLite reads all requests.
const requestIsOpen = "state IN ('asked', 'waiting', 'running', 'pipeline')"

// stateDelegated is the stored state of a request that runs as a pipeline. It has no server, so
// the queries for orphans and for used slots must not find it as 'running'.
const stateDelegated = "pipeline"

func storedState(q *model.Request) string {
	if q.Delegated {
		return stateDelegated
	}
	return string(q.State)
}

const selectRequests = `SELECT id, project, job, who, reason, spec, sealed, state, cause, error, asked, begun, approved, approved_digest,
	server, lease, hosts, process, run, stop, stopped, attempt, may_retry, retry, awaiting_since, approved_at, listing,
	coalesce((SELECT p.state FROM pipelines p WHERE p.id = requests.id AND p.project = requests.project AND p.job = requests.job), ''),
	coalesce((SELECT p.body FROM pipelines p WHERE p.id = requests.id AND p.state IN ('succeeded', 'undoing', 'undone', 'partly_undone')), '')
	FROM requests WHERE `

func scanRequest(rows *sql.Rows, into **model.Request) error {
	*into = &model.Request{}
	spec, err := scanWithoutSpec(rows, *into)
	if err == nil {
		setSpec(*into, spec)
	}
	return err
}

// scanWithoutSpec reads a row of selectRequests, and returns the text of its spec.
func scanWithoutSpec(rows *sql.Rows, q *model.Request) (spec string, _ error) {
	var listing, pipeline string
	err := rows.Scan(&q.ID, &q.Project, &q.Job, &q.Requester.Name, &q.Reason, &spec, &q.Sealed, &q.State, &q.Cause, &q.Error,
		unixMillis{&q.Requested}, unixMillis{&q.Started}, &q.Approver, &q.ApprovedDigest,
		&q.Server, &q.Lease, &q.Load, &q.Process, &q.Run, &q.Interrupts, &q.InterruptsSent, &q.Attempt, &q.MayRetry, &q.Retry,
		unixMillis{&q.AwaitingSince}, unixMillis{&q.Approved}, &listing, &q.Pipeline, &pipeline)
	if err == nil && listing != "" {
		err = json.Unmarshal([]byte(listing), &q.Listing)
	}
	if err != nil {
		return "", err
	}
	if q.Pipeline != "" && pipeline != "" {
		var p model.Pipeline
		_ = json.Unmarshal([]byte(pipeline), &p) // a damaged pipeline must not hide all requests
		q.PipelineSubstatus = p.Substatus()
	}
	if q.Delegated = q.State == stateDelegated; q.Delegated {
		q.State = model.RequestRunning
	}
	return spec, nil
}

func setSpec(q *model.Request, spec string) {
	var s model.RunSpec
	if q.Unsupported = decodeStrictly(spec, &s) != nil; !q.Unsupported {
		q.RunSpec = s
		return
	}

	// It never runs. What could be read is only shown.
	q.Options = s.Options
	q.Content = s.Content
	q.Requester.Kind = cmp.Or(s.Requester.Kind, model.ByUser)
}

// decodeStrictly decodes a stored spec. It fails on an unknown field, because without that field
// the run could do more than was requested.
func decodeStrictly(text string, spec any) error {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode(spec)
}

func (r Reader) oneRequest(ctx context.Context, where string, args ...any) (*model.Request, error) {
	list, err := r.requests(ctx, selectRequests+where, args...)
	if len(list) == 0 {
		return nil, err
	}
	return list[0], nil
}

// Request returns a request, or nil.
func (r Reader) Request(ctx context.Context, id int64) (*model.Request, error) {
	return r.oneRequest(ctx, "id = $1", id)
}

// RetriedRequest returns the request of which q is the retry, or nil.
func (r Reader) RetriedRequest(ctx context.Context, q *model.Request) (*model.Request, error) {
	return r.oneRequest(ctx, "project = $1 AND job = $2 AND id < $3 AND retry = $3 ORDER BY id DESC LIMIT 1", q.Project, q.Job, q.ID)
}

// OpenRequests returns the pending and running requests, oldest first.
func (r Reader) OpenRequests(ctx context.Context) ([]*model.Request, error) {
	return r.requests(ctx, selectRequests+requestIsOpen+" ORDER BY id")
}

// RunningRequests returns the running requests, oldest first.
func (r Reader) RunningRequests(ctx context.Context) ([]*model.Request, error) {
	return r.requests(ctx, selectRequests+requestIsOpen+" AND state IN ('running', 'pipeline') ORDER BY id")
}

// Concatenation keeps SQLite from choosing requests_job, which has the job's whole history.
const selectOpenRequestsOfJob = selectRequests + requestIsOpen + " AND project || '' = $1 AND job = $2 ORDER BY id"

// OpenRequestsOfJob returns the pending and running requests of a job, oldest first.
func (r Reader) OpenRequestsOfJob(ctx context.Context, project, job string) ([]*model.Request, error) {
	return r.requests(ctx, selectOpenRequestsOfJob, project, job)
}

// RequestsWithoutRun returns the last five requests of a job that have no run, newest first.
func (r Reader) RequestsWithoutRun(ctx context.Context, project, job string) ([]*model.Request, error) {
	return r.requests(ctx, selectRequests+"project = $1 AND job = $2 AND run = '' ORDER BY id DESC LIMIT 5", project, job)
}

// RecentRequests returns those of a job's last 100 requests that were made after a time, oldest first.
func (r Reader) RecentRequests(ctx context.Context, project, job string, after time.Time) ([]*model.Request, error) {
	return r.requests(ctx, selectRequests+`id IN (SELECT id FROM requests WHERE project = $1 AND job = $2 ORDER BY id DESC LIMIT 100)
		AND asked > $3 ORDER BY id`, project, job, after.UnixMilli())
}

// ConvergenceRequestsAfter returns the last 1,000 convergence requests of a job after a request.
func (r Reader) ConvergenceRequestsAfter(ctx context.Context, q *model.Request) ([]*model.Request, error) {
	return r.requests(ctx, selectRequests+"project = $1 AND job = $2 AND id > $3 AND who = $4 ORDER BY id DESC LIMIT 1000",
		q.Project, q.Job, q.ID, string(model.ByConverge))
}

// RequestedLocks returns the digests of the locks of a project's open requests, and of those that
// started after a time and are not known to be checks. They may repeat.
func (r Reader) RequestedLocks(ctx context.Context, project string, after time.Time) ([]string, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, digest *string) error {
		var text []byte
		var spec struct{ Content model.Content }
		if err := rows.Scan(&text); err != nil {
			return err
		}
		err := json.Unmarshal(text, &spec)
		*digest = spec.Content.Lock
		return err
	}, `SELECT spec FROM requests WHERE project = $1 AND spec LIKE '%"lock":%' AND (`+requestIsOpen+` OR begun > $2
		AND NOT EXISTS (SELECT 1 FROM runs r WHERE r.id = requests.run AND r.checked AND r.request = requests.id))`, project, after.UnixMilli())
}

// AddRequest stores a new request and sets its ID.
func (tx *Tx) AddRequest(ctx context.Context, q *model.Request) (err error) {
	if q.ID, err = tx.nextID(ctx, "requests"); err != nil {
		return err
	}
	return tx.execute(ctx, `INSERT INTO requests (id, project, job, who, reason, spec, sealed, state, cause, error, asked, approved, approved_digest, server, attempt, awaiting_since,
		part_of, checked)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18)`,
		q.ID, q.Project, q.Job, q.Requester.Name, q.Reason, q.Encode(), q.Sealed, string(q.State), string(q.Cause), q.Error,
		q.Requested.UnixMilli(), q.Approver, q.ApprovedDigest, q.Server, q.Attempt, millisOrZero(q.AwaitingSince), q.Options.PartOf(), q.Options.Check)
}

// UpdateRequest is the only write that changes the state of a request. It stores after if the row
// still has the state and the run of before, and otherwise returns ErrRequestChanged.
func (tx *Tx) UpdateRequest(ctx context.Context, before, after *model.Request) error {
	var listing []byte
	if after.Listing != nil {
		listing, _ = json.Marshal(after.Listing) // it has only strings and booleans
	}
	var spec sql.NullString
	if text := after.Encode(); text != before.Encode() {
		spec = sql.NullString{String: text, Valid: true}
	}
	updated, err := tx.modifies(ctx, `UPDATE requests SET spec = coalesce($1, spec), sealed = $2, state = $3, cause = $4, error = $5, begun = $6,
		approved = $7, approved_digest = $8, server = $9, lease = $10, hosts = $11, process = $12, run = $13, stop = $14, stopped = $15, may_retry = $16, retry = $17,
		awaiting_since = $21, listing = $22, approved_at = $23, empty_plan = $24, checked = $25
		WHERE id = $18 AND state = $19 AND run = $20`,
		spec, after.Sealed, storedState(after), string(after.Cause), after.Error, millisOrZero(after.Started),
		after.Approver, after.ApprovedDigest, after.Server, after.Lease, after.Load, after.Process, after.Run, after.Interrupts, after.InterruptsSent, after.MayRetry, after.Retry,
		before.ID, storedState(before), before.Run, millisOrZero(after.AwaitingSince), string(listing), millisOrZero(after.Approved),
		after.HasEmptyPlan(), after.Options.Check)
	if updated || err != nil {
		return err
	}
	return ErrRequestChanged
}

// DeleteRequests deletes the closed requests that were made before a time, except some, and their pipelines.
func (tx *Tx) DeleteRequests(ctx context.Context, before time.Time, except []int64) error {
	if err := tx.execute(ctx, "DELETE FROM requests WHERE asked < $1 AND id NOT IN "+idList(except)+" AND NOT "+requestIsOpen, before.UnixMilli()); err != nil {
		return err
	}

	// A run may be kept for longer than its pipeline. It then needs a row in the list of work.
	const orphans = " SET part_of = 0 WHERE part_of > 0 AND part_of NOT IN (SELECT id FROM requests)"
	if err := tx.executeAll(ctx, []string{"UPDATE requests" + orphans, "UPDATE runs" + orphans}); err != nil {
		return err
	}
	return tx.deletePipelines(ctx, "NOT IN (SELECT id FROM requests)")
}

// requestOrders has what the values of RequestQuery.Order sort by, before the ID.
var requestOrders = map[string]string{"job": "project || '/' || job", "user": "who", "status": "state || ' ' || cause"}

// Requests lists requests, by default the newest first.
func (r Reader) Requests(ctx context.Context, q model.RequestQuery) ([]*model.Request, error) {
	f, direction, follows := r.requestFilter(q), " DESC", " < "
	if q.Ascending {
		direction, follows = "", " > "
	}
	order, after := "id"+direction, "id"+follows+"?"
	if key := requestOrders[q.Order]; key != "" {
		order, after = key+direction+", "+order, "("+key+", id)"+follows+"(SELECT "+key+", id FROM requests WHERE id = ?)"
	}
	if q.After != 0 {
		f.add(after, q.After)
	}
	return r.requests(ctx, fmt.Sprintf("%s%s ORDER BY %s LIMIT %d OFFSET %d", selectRequests, f.and(), order, q.Limit, max(0, q.Offset)), f.args...)
}

func (r Reader) requestFilter(q model.RequestQuery) (f filter) {
	f.add("id > 0") // the clause is never empty
	f.addIf("project = ?", q.Project)
	f.addIf("? IN (job, project || '/' || job)", q.Job)
	f.addIf("who = ?", q.Requester)
	switch q.State {
	case model.RequestRunning:
		f.add("state IN ('running', 'pipeline')")
	case model.RequestAwaitingApproval:
		f.add(requestIsOpen)
		f.add("(state = 'asked' OR state = 'pipeline' AND id IN (SELECT p.id FROM pipelines p WHERE p.state = 'awaiting_approval'))")
	default:
		f.addIf("state = ?", string(q.State))
	}
	f.addIf(r.matches("project || '/' || job || ' ' || who || ' ' || reason", "?"), containing(q.Text))
	return f
}
