package history

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/events"
	"volant/controller/record"
	"volant/internal/lazyregexp"
)

// Bounds of what the index keeps of one run. The record has all of it.
const (
	maxFindings = 2000
	maxTasks    = 5000
	maxTitle    = 500
)

// ErrRecord is of a record that cannot be read.
var ErrRecord = errors.New("the record cannot be read")

// Stale are the runs whose records are not in the index, or otherwise, the oldest first.
func (h *History) Stale(ctx context.Context) ([]string, error) {
	if h.archive != nil {
		return h.archive.Pending(ctx)
	}
	type known struct{ size, modified int64 }
	had := map[string]known{}
	err := rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		var id string
		var k known
		err := r.Scan(&id, &k.size, &k.modified)
		had[id] = k
		return err
	}, "SELECT id, size, modified FROM runs")
	if err != nil {
		return nil, err
	}
	ids, err := h.records.IDs()
	if err != nil {
		return nil, err
	}
	slices.Reverse(ids)
	return slices.DeleteFunc(ids, func(id string) bool {
		st, err := os.Stat(h.records.Path(id))
		return err != nil || had[id] == known{st.Size(), st.ModTime().UnixNano()}
	}), nil
}

// Add puts the record of a run into the index, or puts it there again.
func (h *History) Add(ctx context.Context, id string) error {
	if h.archive != nil {
		return h.addShared(ctx, id)
	}
	r, err := h.records.Read(id)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrRecord, err)
	}
	a := h.adding(h.records, r)
	if err := h.write(ctx, func(tx *sql.Tx) error { return a.run(ctx, tx) }); err != nil {
		return err
	}
	if h.projects.Facts != nil {
		h.projects.Facts(r)
	}
	if len(r.Facts) == 0 {
		return nil
	}
	return h.write(ctx, func(tx *sql.Tx) error { return h.addFacts(ctx, tx, r.Facts) })
}

func (h *History) adding(dir record.Dir, r *record.Report) *adding {
	a := &adding{h: h, r: r, name: JobName(r.Summary), from: dir.From(r.ID), hosts: map[string]int64{}, begun: r.Begun.UnixMilli()}
	if a.from != "" && h.projects.Own != nil && h.projects.Own(a.name) {
		a.name += ", sent by " + a.from
	}
	return a
}

// adding is one run on its way into the index.
type adding struct {
	h     *History
	r     *record.Report
	name  string // of the job
	from  string // who sent the record
	begun int64
	job   sql.NullInt64
	set   int64
	hosts map[string]int64
	recap []*record.HostRecap // in the order of the set
	ids   []int64             // of the recap's hosts
	// finding is the one that tells best why a host is as it is.
	finding map[int64]int64
	// unjudged counts what would change on a host by tasks that check mode cannot judge.
	unjudged map[int64]int
	by       map[int64]*events.Cause // who had changed what the finding is about
}

// hostBefore is how a host was at the run before.
type hostBefore struct {
	state   State
	run     string
	finding int64
}

func (a *adding) run(ctx context.Context, tx *sql.Tx) error {
	r := a.r
	if err := inventory(ctx, tx, r.Summary, a.begun); err != nil {
		return err
	}
	a.recap = slices.Clone(r.Recaps())
	slices.SortFunc(a.recap, func(x, y *record.HostRecap) int { return strings.Compare(x.Host, y.Host) })
	a.recap = slices.CompactFunc(a.recap, func(x, y *record.HostRecap) bool { return x.Host == y.Host })
	var names []string
	var letters []byte
	for _, host := range a.recap {
		names = append(names, host.Host)
		letters = append(letters, letter(host))
	}
	var err error
	if len(names) > 0 {
		if a.set, a.ids, err = hostSet(ctx, tx, names, a.begun); err != nil {
			return err
		}
	}
	for i, id := range a.ids {
		a.hosts[names[i]] = id
	}
	if err := a.jobOf(ctx, tx); err != nil {
		return err
	}
	if err := a.row(ctx, tx, packStates(letters)); err != nil {
		return err
	}
	if err := a.findings(ctx, tx); err != nil {
		return err
	}
	if r.State == record.StateRunning {
		return nil
	}
	if err := a.seen(ctx, tx); err != nil {
		return err
	}
	return a.states(ctx, tx)
}

// JobName is what a run counts as a run of: a playbook of a project, with tags where
// only a part of it is run. It is "" for what is run once, such as ad-hoc commands.
func JobName(s *record.Summary) string {
	if s.Command == "adhoc" {
		return ""
	}
	if s.Job != "" {
		return clipped(s.Job, maxTitle)
	}
	if s.Hosts == nil || len(s.Playbooks) == 0 {
		return ""
	}
	// A checkout of CI has another path than that of a colleague.
	project := filepath.Base(s.Dir)
	var names []string
	for _, p := range s.Playbooks {
		if rel, err := filepath.Rel(s.Dir, p); filepath.IsAbs(p) && err == nil {
			p = rel
		}
		if p = path.Clean(p); strings.HasPrefix(p, "../") { // of another project
			project, p = "", path.Base(path.Dir(p))+"/"+path.Base(p)
		}
		names = append(names, p)
	}
	name := path.Join(project, strings.Join(names, ", "))
	if len(s.Tags) > 0 && !slices.Equal(s.Tags, []string{"all"}) {
		name += " --tags " + strings.Join(s.Tags, ",")
	}
	if len(s.SkipTags) > 0 {
		name += " --skip-tags " + strings.Join(s.SkipTags, ",")
	}
	return clipped(name, maxTitle)
}

// InventoryName tells the inventories of a project apart, wherever its checkout is.
func InventoryName(s *record.Summary) string {
	if s.Hosts == nil {
		return ""
	}
	var names []string
	for _, i := range s.Inventory {
		if rel, err := filepath.Rel(s.Dir, i); filepath.IsAbs(i) && err == nil && filepath.IsLocal(rel) {
			i = rel
		}
		names = append(names, filepath.Clean(i))
	}
	return clipped(strings.Join(names, " "), maxTitle)
}

// Title says what a run ran.
func Title(s *record.Summary) string {
	name := JobName(s)
	if name == "" && s.Hosts != nil && s.Module != "" {
		name = s.Pattern + " -m " + s.Module
	}
	return clipped(cmp.Or(name, strings.Join(append([]string{"volant", s.Command}, s.Args...), " ")), maxTitle)
}

func clipped(s string, most int) string {
	if s = record.Cell(s); len(s) > most {
		s = strings.ToValidUTF8(s[:most], "") + "..."
	}
	return s
}

func (a *adding) jobOf(ctx context.Context, tx *sql.Tx) error {
	if a.name == "" {
		return nil
	}
	id, err := one[int64](ctx, tx, `INSERT INTO jobs (name, run, at) VALUES ($1, $2, $3) ON CONFLICT (name) DO UPDATE
		SET run = CASE WHEN jobs.run > excluded.run THEN jobs.run ELSE excluded.run END, at = CASE WHEN jobs.at > excluded.at THEN jobs.at ELSE excluded.at END
		RETURNING id`, a.name, a.r.ID, a.begun)
	a.job = sql.NullInt64{Int64: id, Valid: true}
	return err
}

func (a *adding) row(ctx context.Context, tx *sql.Tx, states string) error {
	r := a.r
	c := record.Count(a.recap)
	s := cmp.Or(r.Source, &record.Source{})
	var ended int64
	var code, tasks int
	var limit, variables string
	var checked bool
	if r.End != nil {
		ended, code, tasks = r.End.Ended.UnixMilli(), r.End.Code, r.End.Tasks
		if r.End.Source != nil {
			s = r.End.Source
		}
	}
	if r.Hosts != nil {
		limit, variables, checked = r.Limit, r.Variables, r.Check
	}
	var modified int64
	if st, err := os.Stat(r.Path); err == nil {
		modified = st.ModTime().UnixNano()
	}
	set := sql.NullInt64{Int64: a.set, Valid: a.set != 0}
	files, hosts, err := a.contents(ctx, tx)
	if err != nil {
		return err
	}
	return execute(ctx, tx, `INSERT INTO runs (id, job, title, command, state, code, begun, ended, who, machine, directory, origin, commit_id, branch, dirty,
		checked, limited, variables, tasks, ok, changed, failed, unreachable, host_set, states, size, modified, request, error, controller, inventory, files, host_variables)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, $19, $20, $21, $22, $23, $24, $25, $26, $27, $28, $29, $30, $31, $32, $33)
		ON CONFLICT (id) DO UPDATE SET job = excluded.job, title = excluded.title, command = excluded.command, state = excluded.state, code = excluded.code,
		begun = excluded.begun, ended = excluded.ended, who = excluded.who, machine = excluded.machine, directory = excluded.directory, origin = excluded.origin,
		commit_id = excluded.commit_id, branch = excluded.branch, dirty = excluded.dirty, checked = excluded.checked, limited = excluded.limited,
		variables = excluded.variables, tasks = excluded.tasks, ok = excluded.ok, changed = excluded.changed, failed = excluded.failed,
		unreachable = excluded.unreachable, host_set = excluded.host_set, states = excluded.states, size = excluded.size,
		modified = excluded.modified, error = excluded.error, controller = excluded.controller, request = excluded.request,
		inventory = excluded.inventory, files = excluded.files, host_variables = excluded.host_variables`,
		r.ID, a.job, Title(r.Summary), r.Command, string(r.State), code, a.begun, ended, clipped(r.User, maxTitle), clipped(r.Machine, maxTitle),
		clipped(r.Dir, maxTitle), a.from, clipped(s.Commit, maxTitle), clipped(s.Branch, maxTitle), s.Dirty, checked, clipped(limit, maxTitle), variables, max(tasks, len(r.Tasks)),
		c.OK, c.Changed, c.Failed, c.Unreachable, set, states, r.Size, modified, r.Request, clipped(record.Headline(r.Cause()), 4*maxTitle), fingerprint(r.Controller), InventoryName(r.Summary), files, hosts)
}

var fingerprintForm = lazyregexp.New(`^SHA256:[A-Za-z0-9+/]{43}$`)

// fingerprint is that of a key, "" for another text: people copy it into commands.
func fingerprint(text string) string {
	if !fingerprintForm.MatchString(text) {
		return ""
	}
	return text
}

// findings notes what failed, was unreachable or changed.
func (a *adding) findings(ctx context.Context, tx *sql.Tx) error {
	r := a.r
	if err := execute(ctx, tx, "DELETE FROM findings WHERE run = $1", r.ID); err != nil {
		return err
	}
	a.finding, a.unjudged, a.by = map[int64]int64{}, map[int64]int{}, map[int64]*events.Cause{}
	var judged, others []*record.Finding
	for _, f := range r.Changed {
		if f.Unjudged == "" {
			judged = append(judged, f)
		} else {
			others = append(others, f)
		}
	}
	for _, list := range [][]*record.Finding{r.Wrong, judged, others} { // what is wrong explains most
		for _, f := range list[:min(len(list), maxFindings)] {
			task, err := a.h.textID(ctx, tx, f.Task)
			if err != nil {
				return err
			}
			message, err := a.h.textID(ctx, tx, f.Message+f.Diff)
			if err != nil {
				return err
			}
			var ids []int64
			for _, name := range f.Hosts {
				id := a.hosts[name]
				if id == 0 {
					if id, err = hostID(ctx, tx, name, a.begun); err != nil {
						return err
					}
					a.hosts[name] = id
				}
				ids = append(ids, id)
			}
			id, err := one[int64](ctx, tx, `INSERT INTO findings (run, job, number, task, path, message, varied, state, at, hosts, members)
				VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11) RETURNING id`,
				r.ID, a.job, f.Number, task, clipped(f.Path, maxTitle), message, f.Varied, string(f.State), a.begun, len(ids), rangesOf(ids))
			if err != nil {
				return err
			}
			for i, host := range ids {
				if a.finding[host] == 0 {
					a.finding[host], a.by[host] = id, f.By[f.Hosts[i]]
				}
				if f.Unjudged != "" {
					a.unjudged[host]++
				}
			}
		}
	}
	return a.tasks(ctx, tx)
}

// tasks notes which tasks a job has, so that they are found by name.
func (a *adding) tasks(ctx context.Context, tx *sql.Tx) error {
	if !a.job.Valid {
		return nil
	}
	var names []string
	for _, t := range a.r.Tasks[:min(len(a.r.Tasks), maxTasks)] {
		names = append(names, t.Name)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	digest := digestOf(names...)
	had, err := one[string](ctx, tx, "SELECT tasks FROM jobs WHERE id = $1", a.job)
	if err != nil || had == digest || len(names) == 0 {
		return err
	}
	if err := execute(ctx, tx, "UPDATE jobs SET tasks = $1 WHERE id = $2", digest, a.job); err != nil {
		return err
	}
	for _, name := range names {
		id, err := a.h.textID(ctx, tx, name)
		if err != nil {
			return err
		}
		if err := execute(ctx, tx, "INSERT INTO job_tasks (job, task) VALUES ($1, $2) ON CONFLICT DO NOTHING", a.job, id); err != nil {
			return err
		}
	}
	return nil
}

// seen notes when hosts last answered.
func (a *adding) seen(ctx context.Context, tx *sql.Tx) error {
	at := a.begun
	if a.r.End != nil {
		at = a.r.End.Ended.UnixMilli()
	}
	if at > time.Now().Add(time.Hour).UnixMilli() { // of a machine whose clock is wrong
		at = a.begun
	}
	statement := "UPDATE hosts SET last_seen = $1 WHERE last_seen < $1 AND id IN (SELECT host FROM set_hosts WHERE host_set = $2)"
	var silent []string
	for i, host := range a.recap {
		if unanswered(host) {
			silent = append(silent, strconv.FormatInt(a.ids[i], 10))
		}
	}
	if len(silent) > 0 {
		statement += " AND id NOT IN (" + strings.Join(silent, ",") + ")"
	}
	return execute(ctx, tx, statement, at, a.set)
}

func unanswered(h *record.HostRecap) bool { return h.Unreachable > 0 && h.OK+h.Failed == 0 }

// states notes how each host is after this run of the job.
func (a *adding) states(ctx context.Context, tx *sql.Tx) error {
	if !a.job.Valid || a.r.End == nil || a.set == 0 {
		return nil
	}
	before := map[int64]hostBefore{}
	err := rows(ctx, tx, func(r *sql.Rows) error {
		var host int64
		var h hostBefore
		err := r.Scan(&host, &h.state, &h.run, &h.finding)
		before[host] = h
		return err
	}, "SELECT host, state, run, coalesce(finding, 0) FROM host_jobs WHERE job = $1", a.job)
	if err != nil {
		return err
	}
	inventory := InventoryName(a.r.Summary)
	if a.r.Hosts != nil && a.r.Limit == "" && len(a.r.UnreadInventory) == 0 && !a.r.State.Bad() {
		if err := execute(ctx, tx, `INSERT INTO job_inventories (job, inventory, whole) VALUES ($1, $2, $3)
			ON CONFLICT (job, inventory) DO UPDATE SET whole = excluded.whole WHERE job_inventories.whole < excluded.whole`, a.job, inventory, a.begun); err != nil {
			return err
		}
	}
	checked := a.r.Hosts != nil && a.r.Check
	states, differ := make([]State, len(a.recap)), map[int64]string{}
	for i, host := range a.recap {
		if states[i] = stateOf(host, checked); states[i] != Drifted {
			continue
		}
		if a.unjudged[a.ids[i]] >= host.Changed {
			states[i] = Unknown
			continue
		}
		differ[a.ids[i]] = host.Host
	}
	judged, err := a.judge(ctx, tx, differ, before)
	if err != nil {
		return err
	}
	for i := range a.recap {
		id := a.ids[i]
		state := cmp.Or(judged[id], states[i])
		b, known := before[id]
		if known && b.run > a.r.ID { // a record that comes late
			continue
		}
		if known && b.state == state && state == Clean {
			continue // moved below, all at once
		}
		var finding any
		if state != Clean && a.finding[id] != 0 {
			finding = a.finding[id]
		}
		if err := execute(ctx, tx, `INSERT INTO host_jobs (job, host, state, since, at, run, finding, inventory, changed_by) VALUES ($1, $2, $3, $4, $4, $5, $6, $7, $8)
			ON CONFLICT (job, host) DO UPDATE SET since = CASE WHEN host_jobs.state = excluded.state THEN host_jobs.since ELSE excluded.since END,
			state = excluded.state, at = excluded.at, run = excluded.run, finding = excluded.finding, inventory = excluded.inventory,
			changed_by = excluded.changed_by`,
			a.job, id, string(state), a.begun, a.r.ID, finding, inventory, changeText(a.by[id])); err != nil {
			return err
		}
	}
	return execute(ctx, tx, `UPDATE host_jobs SET at = $1, run = $2, inventory = $5 WHERE job = $3 AND run < $2 AND state = 'ok'
		AND host IN (SELECT host FROM set_hosts WHERE host_set = $4)`, a.begun, a.r.ID, a.job, a.set, inventory)
}
