package store

import (
	"context"
	"database/sql"
	"maps"
	"slices"
	"strconv"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// Finding is a task that failed, changed hosts or could not reach them in one run.
type Finding struct {
	ID                  int64
	Run                 string
	Number              int // of the task in the run
	Task, Path, Message string
	State               record.State
	Varied              bool   // some hosts have another diff than Message
	Members             string // ranges of host ids

	// In check runs:
	Pending    string // the members on which it is a pending change, although they have drifted
	Incidental bool   // a handler, or a task that check mode cannot evaluate
	ChangedBy  string // JSON of events.Cause by host id
}

// FindingsBehind returns the findings that explain results, in the order of their tasks. For
// hosts that check mode would change, these are all findings of the run.
func (r Reader) FindingsBehind(ctx context.Context, results []HostJob) ([]Finding, error) {
	explaining, differing := map[int64]bool{}, map[int64]bool{}
	for _, h := range results {
		if h.Found().Differs() {
			differing[h.Facts.Last.Finding] = true
		}
		for _, reason := range h.Reasons {
			if reason.Finding != 0 {
				explaining[reason.Finding] = true
			}
		}
	}
	if len(explaining)+len(differing) == 0 {
		return nil, nil
	}
	return selectAll(ctx, r, func(rows *sql.Rows, f *Finding) error {
		return rows.Scan(&f.ID, &f.Run, &f.Number, &f.Task, &f.Path, &f.Message, &f.State, &f.Varied, &f.Members, &f.Pending, &f.Incidental, &f.ChangedBy)
	}, `SELECT f.id, f.run, f.number, t.body, f.path, m.body, f.state, f.varied, f.members, f.pending, f.incidental, f.changed_by
		FROM findings f JOIN texts t ON t.id = f.task JOIN texts m ON m.id = f.message
		WHERE f.id IN (SELECT id FROM findings WHERE id IN `+idList(slices.Collect(maps.Keys(explaining)))+` UNION
			SELECT id FROM findings WHERE run IN (SELECT run FROM findings WHERE id IN `+idList(slices.Collect(maps.Keys(differing)))+`))
		ORDER BY f.number, f.id`)
}

// RecentChanges returns the tasks that changed hosts since a time, the latest first, and how many
// there are in all. group filters unless empty. The list is never nil.
func (r Reader) RecentChanges(ctx context.Context, since time.Time, group string, limit int) (changes []model.Change, total int, err error) {
	var f filter
	f.add("f.at >= ? AND f.state = 'changed' AND NOT r.checked", since.UnixMilli())
	f.addIf(runInGroup, group)
	changes, err = selectAll(ctx, r, func(rows *sql.Rows, c *model.Change) error {
		return rows.Scan(&c.Task, &c.Job, &c.Run, &c.Number, unixMillis{&c.At}, &c.Hosts, &c.Runs, &total)
	}, `SELECT t.body, coalesce(j.name, ''), f.run, f.number, f.at, f.hosts, l.n, count(*) OVER () FROM
		(SELECT max(f.id) AS id, count(*) AS n FROM findings f JOIN runs r ON r.id = f.run`+f.where()+` GROUP BY f.job, f.task) l
		JOIN findings f ON f.id = l.id JOIN texts t ON t.id = f.task LEFT JOIN jobs j ON j.id = f.job
		ORDER BY f.at DESC, f.hosts DESC LIMIT `+strconv.Itoa(limit), f.args...)
	return append([]model.Change{}, changes...), total, err
}

// SearchFindings returns the latest finding for each pair of task name and message of which
// one contains text.
func (r Reader) SearchFindings(ctx context.Context, text string, limit int) ([]model.FoundFinding, error) {
	texts, arg := r.textsContaining(ctx, text)
	return selectAll(ctx, r, func(rows *sql.Rows, f *model.FoundFinding) error {
		return rows.Scan(&f.State, &f.Task, &f.Message, &f.Run, &f.Number, unixMillis{&f.At}, &f.Hosts, &f.Check)
	}, `SELECT f.state, t.body, m.body, f.run, f.number, f.at, f.hosts, COALESCE((SELECT r.checked FROM runs r WHERE r.id = f.run), FALSE)
		FROM findings f JOIN texts t ON t.id = f.task JOIN texts m ON m.id = f.message
		WHERE f.id IN (SELECT max(id) FROM findings WHERE message IN (`+texts+`) GROUP BY message, task
		UNION SELECT max(id) FROM findings WHERE task IN (`+texts+`) GROUP BY task, message)
		ORDER BY f.id DESC LIMIT $2`, arg, limit)
}

// AddFinding adds a finding of a run, with the number of its hosts, and sets its ID.
func (tx *Tx) AddFinding(ctx context.Context, run *IndexedRun, f *Finding, hosts int) error {
	task, err := tx.ensureText(ctx, f.Task)
	if err != nil {
		return err
	}
	message, err := tx.ensureText(ctx, f.Message)
	if err != nil {
		return err
	}
	f.ID, err = selectValue[int64](ctx, tx.Reader, `INSERT INTO findings
		(run, job, number, task, path, message, varied, state, at, hosts, members, pending, incidental, changed_by)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14) RETURNING id`,
		run.ID, nullID(run.JobID), f.Number, task, f.Path, message, f.Varied, string(f.State), run.Started.UnixMilli(), hosts,
		f.Members, f.Pending, f.Incidental, f.ChangedBy)
	return err
}

// DeleteFindings removes the findings of a run.
func (tx *Tx) DeleteFindings(ctx context.Context, run string) error {
	return tx.execute(ctx, "DELETE FROM findings WHERE run = $1", run)
}

// DeleteFindingsBefore removes a batch of older findings, and reports whether there were any.
func (tx *Tx) DeleteFindingsBefore(ctx context.Context, t time.Time) (bool, error) {
	return tx.modifies(ctx, "DELETE FROM findings WHERE id IN (SELECT id FROM findings WHERE at < $1 LIMIT 1000)", t.UnixMilli())
}
