package store

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
)

// A row of host_jobs has the facts of a host in a job, and the status that follows from them. That
// is a cache: ChangeFacts is its only writer, and stores what status.Of returns.

// FactsChange says whose facts change, and when.
type FactsChange struct {
	Job   int64
	Hosts []int64
	At    time.Time
	// Run is set if a run of the job is the cause. Only that adds hosts to the job.
	Run *IndexedRun
}

// factsRow is a row of host_jobs as ChangeFacts reads it.
type factsRow struct {
	status.Facts
	name    string
	stored  storedFacts
	from    time.Time // an older result is of a host that has left since; see currentResult
	present bool
}

// storedFacts has the columns that ChangeFacts writes. Hosts that share them take one statement.
type storedFacts struct {
	run, last, events, inventory string
	at, finding, applied         int64
	found                        model.HostStatus

	state    model.HostStatus
	reasons  string
	departed bool
}

func (r *factsRow) isCurrent() bool { return r.present && !r.Last.At.Before(r.from) }

// counted returns the status as the history has it, which is "" for a host outside the job.
func (r *factsRow) counted() model.HostStatus {
	if !r.isCurrent() || r.stored.departed {
		return ""
	}
	return r.stored.state
}

// factsBatch bounds the hosts of one statement.
const factsBatch = 2000

// ChangeFacts calls change with the facts of each host, and stores them with the status that
// follows. It records the changes of statuses. change may be nil, and must not use tx.
func (tx *Tx) ChangeFacts(ctx context.Context, c FactsChange, change func(host int64, f *status.Facts)) error {
	if c.Job == 0 || len(c.Hosts) == 0 {
		return nil
	}
	if err := tx.LockHosts(ctx, c.Hosts...); err != nil {
		return err
	}

	changes := map[StatusChange][]int{}
	for hosts := range slices.Chunk(c.Hosts, factsBatch) {
		rows, err := tx.factsRows(ctx, c.Job, hosts)
		if err != nil {
			return err
		}
		desired, err := tx.desiredOf(ctx, c.Job, rows)
		if err != nil {
			return err
		}

		writes := map[storedFacts][]int64{}
		for host, r := range rows {
			was, previous := r.stored, r.counted()
			if change != nil {
				r.change(c.Run, func(f *status.Facts) { change(host, f) })
			}
			if !r.present {
				continue
			}
			if err := r.decide(desired[r.name]); err != nil {
				return err
			}
			if r.stored != was {
				writes[r.stored] = append(writes[r.stored], host)
			}
			if now := r.counted(); now != previous {
				key := StatusChange{At: c.At, Run: r.Last.Run, Job: c.Job, Previous: previous, Status: now}
				changes[key] = append(changes[key], int(host))
			}
		}
		if err := tx.writeFacts(ctx, c, writes); err != nil {
			return err
		}
	}
	return tx.addGroupedChanges(ctx, changes)
}

// change applies a change to the facts of a host of the job, or of one that a run adds to it.
func (r *factsRow) change(run *IndexedRun, change func(*status.Facts)) {
	f := r.Facts
	if !r.isCurrent() { // the events may be of another machine
		f = status.Facts{Rebuilt: r.Rebuilt}
	}
	change(&f)

	hasNewResult := run != nil && f.Last.Run == run.ID && run.ID >= r.Last.Run && f.Last.Kind != status.UndoVisit
	if !r.isCurrent() && !hasNewResult {
		return
	}
	r.Facts, r.present = f, true
	if hasNewResult && r.stored.inventory != run.Inventory {
		r.stored.inventory, r.from = run.Inventory, time.Time{}
	}
}

// decide sets the columns from the facts. A host that is in sync stores no reasons, so that a run
// can advance all such hosts at once.
func (r *factsRow) decide(d status.Desired) error {
	result := status.Of(d, r.Facts)
	if result.Status == model.HostInSync {
		result.Reasons = nil
	}

	last, lastErr := json.Marshal(r.Last)
	events, eventsErr := encodeUnlessEmpty(r.Events)
	reasons, err := encodeUnlessEmpty(result.Reasons)
	r.stored = storedFacts{
		run: r.Last.Run, last: string(last), events: events, inventory: r.stored.inventory,
		at: millisOrZero(r.Last.At), finding: r.Last.Finding, applied: millisOrZero(r.Applied), found: r.Last.Found,
		state: result.Status, reasons: reasons, departed: result.Has(model.ReasonDeparted),
	}
	return errors.Join(lastErr, eventsErr, err)
}

func encodeUnlessEmpty[T any](list []T) (string, error) {
	if len(list) == 0 {
		return "", nil
	}
	text, err := json.Marshal(list)
	return string(text), err
}

// factsRows returns a row for each of some hosts, also for those without a result.
func (tx *Tx) factsRows(ctx context.Context, job int64, hosts []int64) (map[int64]*factsRow, error) {
	rows := make(map[int64]*factsRow, len(hosts))
	err := tx.each(ctx, func(result *sql.Rows) error {
		var id int64
		r := &factsRow{}
		err := result.Scan(&id, &r.name)
		rows[id] = r
		return err
	}, "SELECT id, name FROM hosts WHERE id IN "+idList(hosts))
	if err != nil {
		return nil, err
	}

	var d factsDecoder
	return rows, tx.each(ctx, func(result *sql.Rows) (err error) {
		var id, whole, until int64
		r := factsRow{present: true}
		if r.stored, r.Facts, err = d.scan(result, &id, &whole, &until); err != nil || rows[id] == nil {
			return err
		}
		r.name, r.from = rows[id].name, time.UnixMilli(max(whole, until))
		if max(whole, until) == 0 {
			r.from = time.Time{}
		}
		rows[id] = &r
		return nil
	}, "SELECT "+factsColumns+", h.host, coalesce(i.whole, 0), coalesce(d.until, 0)"+hostJobsWithInventories+
		" WHERE h.job = $1 AND h.host IN "+idList(hosts), job)
}

// desiredOf returns what a job with converge wants of some hosts, by name.
func (tx *Tx) desiredOf(ctx context.Context, job int64, rows map[int64]*factsRow) (map[string]status.Desired, error) {
	fullName, err := selectValue[string](ctx, tx.Reader, "SELECT name FROM jobs WHERE id = $1", job)
	project, name, isOfProject := strings.Cut(fullName, "/")
	if !isOfProject {
		return nil, err
	}

	return selectKeyed(ctx, tx.Reader, func(result *sql.Rows, host *string, d *status.Desired) error {
		var c model.Convergence
		err := result.Scan(host, jsonColumn{&c})
		*d = status.DesiredOf(c)
		return err
	}, "SELECT host, body FROM convergences WHERE project = $1 AND job = $2 AND host IN (SELECT name FROM hosts WHERE id IN "+
		idList(slices.Collect(maps.Keys(rows)))+")", project, name)
}

// writeFacts stores rows. The column since is kept while the status stays the same.
func (tx *Tx) writeFacts(ctx context.Context, c FactsChange, writes map[storedFacts][]int64) error {
	for s, hosts := range writes {
		since := c.At
		if c.Run != nil && s.run == c.Run.ID && !c.Run.Undo {
			since = c.Run.Started
		}
		err := tx.executeOnHosts(ctx, `INSERT INTO host_jobs (job, host, since, at, finding, applied, run, last, events, inventory, found, state, reasons, departed)
			SELECT CAST($1 AS BIGINT), id, CAST($2 AS BIGINT), CAST($3 AS BIGINT), CAST($4 AS BIGINT), CAST($5 AS BIGINT), CAST($6 AS TEXT), CAST($7 AS TEXT),
			CAST($8 AS TEXT), CAST($9 AS TEXT), CAST($10 AS TEXT), CAST($11 AS TEXT), CAST($12 AS TEXT), CAST($13 AS BOOLEAN) FROM hosts WHERE id IN `+idList(hosts)+`
			ON CONFLICT (job, host) DO UPDATE SET since = CASE WHEN host_jobs.state = excluded.state THEN host_jobs.since ELSE excluded.since END,
			changed_by = CASE WHEN host_jobs.run = excluded.run THEN host_jobs.changed_by ELSE '' END,
			at = excluded.at, finding = excluded.finding, applied = excluded.applied, run = excluded.run, last = excluded.last, events = excluded.events,
			inventory = excluded.inventory, found = excluded.found, state = excluded.state, reasons = excluded.reasons, departed = excluded.departed
			RETURNING host`,
			c.Job, since.UnixMilli(), s.at, nullID(s.finding), s.applied, s.run, s.last, s.events, s.inventory, string(s.found), string(s.state), s.reasons, s.departed)
		if err != nil {
			return err
		}
	}
	return nil
}

func (tx *Tx) addGroupedChanges(ctx context.Context, groups map[StatusChange][]int) error {
	var changes []StatusChange
	for c, hosts := range groups {
		c.Members = record.Ranges(hosts)
		changes = append(changes, c)
	}
	slices.SortFunc(changes, func(a, b StatusChange) int {
		return cmp.Or(cmp.Compare(a.Previous, b.Previous), cmp.Compare(a.Status, b.Status), cmp.Compare(a.Run, b.Run))
	})
	return tx.AddStatusChanges(ctx, changes)
}

// AdvanceSettledHosts records that a run has found no difference on the hosts of its host set, with
// some exceptions. It changes only those that are BriefResult.Settled, which stay in sync.
func (tx *Tx) AdvanceSettledHosts(ctx context.Context, r *IndexedRun, v status.Visit, except []int64) error {
	last, err := json.Marshal(v)
	if err != nil {
		return err
	}
	advance := `UPDATE host_jobs SET at = $1, run = $2, inventory = $3, last = $4, applied = CASE WHEN $5 THEN $1 ELSE applied END
		WHERE job = $6 AND run < $2 AND state = 'ok' AND events = '' AND host IN (SELECT host FROM set_hosts WHERE host_set = $7) AND host NOT IN ` + idList(except)
	args := []any{r.Started.UnixMilli(), r.ID, r.Inventory, string(last), v.Kind == status.ApplyVisit, r.JobID, r.HostSet}

	// Only these rows can become current or stop being so, which host_changes must record. Any
	// departure counts, because an enrollment may be changing its time.
	const mayJoinOrLeave = ` AND (inventory <> $3 OR at > $1 OR EXISTS (SELECT 1 FROM departures d WHERE d.host = host_jobs.host)
		OR at < coalesce((SELECT whole FROM job_inventories WHERE job = $6 AND inventory = $3), 0))`
	if err := tx.executeOnHosts(ctx, advance+mayJoinOrLeave+" RETURNING host", args...); err != nil {
		return err
	}
	return tx.executeOnDetails(ctx, advance, args...)
}

// ChangeFactsOf is ChangeFacts for those of some named hosts that are a job's own.
func (tx *Tx) ChangeFactsOf(ctx context.Context, job int64, hosts []string, now time.Time, change func(host string, f *status.Facts)) error {
	if len(hosts) == 0 {
		return nil
	}
	if err := tx.LockHosts(ctx); err != nil { // first, because a run may be adding these hosts
		return err
	}
	names, err := tx.HostIDs(ctx, hosts)
	if err != nil {
		return err
	}

	c := FactsChange{Job: job, Hosts: slices.Collect(maps.Keys(names)), At: now}
	return tx.ChangeFacts(ctx, c, func(host int64, f *status.Facts) {
		if f.Last.Kind != status.DelegateVisit {
			change(names[host], f)
		}
	})
}

// AddEvent adds an event to some hosts of a job. Without a time of its own, it happens now.
func (tx *Tx) AddEvent(ctx context.Context, job int64, hosts []string, e model.Event, now time.Time) error {
	return tx.ChangeFactsOf(ctx, job, hosts, now, func(_ string, f *status.Facts) {
		if !e.At.IsZero() {
			f.Add(e)
			return
		}
		present := e
		present.At = now
		f.Set(present)
	})
}

// RebuildStatuses derives the statuses of all hosts in a job from their facts.
func (tx *Tx) RebuildStatuses(ctx context.Context, job int64, now time.Time) error {
	if err := tx.LockIndex(ctx); err != nil {
		return err
	}
	hosts, err := selectAll(ctx, tx.Reader, scanValue[int64], "SELECT host FROM host_jobs WHERE job = $1", job)
	if err != nil {
		return err
	}
	return tx.ChangeFacts(ctx, FactsChange{Job: job, Hosts: hosts, At: now}, nil)
}

// HasOutdatedStatuses reports whether RebuildStatuses would change a row of a job. It takes no
// lock, and decides once for all hosts with the same facts.
func (r Reader) HasOutdatedStatuses(ctx context.Context, job IndexedJob) (outdated bool, _ error) {
	project, name, _ := strings.Cut(job.Name, "/")
	var d factsDecoder
	err := r.each(ctx, func(rows *sql.Rows) (err error) {
		var row factsRow
		var body sql.NullString
		if row.stored, row.Facts, err = d.scan(rows, &body); err != nil {
			return err
		}
		var desired status.Desired
		if body.Valid {
			var c model.Convergence
			if err := json.Unmarshal([]byte(body.String), &c); err != nil {
				return err
			}
			desired = status.DesiredOf(c)
		}

		was := row.stored
		err = row.decide(desired)
		outdated = outdated || row.stored != was
		return err
	}, "SELECT DISTINCT "+factsColumns+`, c.body FROM host_jobs h JOIN hosts o ON o.id = h.host
		LEFT JOIN convergences c ON c.project = $2 AND c.job = $3 AND c.host = o.name WHERE h.job = $1`, job.ID, project, name)
	return outdated, err
}

// refreshDesired updates the statuses of the hosts whose state of convergence has changed.
func (tx *Tx) refreshDesired(ctx context.Context) error {
	for name, hosts := range tx.redesired {
		job, err := tx.LockJob(ctx, name)
		if err == nil && job != 0 {
			err = tx.ChangeFactsOf(ctx, job, hosts, time.Now(), func(string, *status.Facts) {})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
