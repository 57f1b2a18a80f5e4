package history

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"time"

	"volant/controller/record"
)

// Run is a line of the list of runs.
type Run struct {
	ID        string       `json:"run"`
	Job       string       `json:"job,omitempty"`
	Title     string       `json:"title"`
	State     record.State `json:"state"`
	Code      int          `json:"code"`
	Begun     time.Time    `json:"begun"`
	Ended     time.Time    `json:"ended,omitzero"`
	Who       string       `json:"who"`
	Machine   string       `json:"machine"`
	Directory string       `json:"directory"`
	From      string       `json:"from,omitempty"` // who sent the record
	Commit    string       `json:"commit,omitempty"`
	Branch    string       `json:"branch,omitempty"`
	Dirty     bool         `json:"dirty,omitempty"`
	Check     bool         `json:"check"`
	Limit     string       `json:"limit,omitempty"`
	Tasks     int          `json:"tasks"`
	Error     string       `json:"error,omitempty"`
	record.Counts
	// Host is how the host did that was asked for.
	Host record.State `json:"host,omitempty"`
}

// Took is how long the run took, 0 where that is not known.
func (r *Run) Took() time.Duration {
	if r.Ended.IsZero() {
		return 0
	}
	return r.Ended.Sub(r.Begun)
}

// Query says which runs are wanted. Zero fields ask for nothing.
type Query struct {
	Job    string
	Host   string
	Group  string
	Who    string
	State  string // one of the states, or "bad" for all that need a look, or "changed"
	Commit string // or its beginning
	Text   string // in the title
	Check  string // "yes" or "no"
	Since  time.Time
	Until  time.Time
	Before string // runs older than this one
	Most   int
}

// mostRuns is how many runs a list has at most.
const mostRuns = 1000

const runColumns = `r.id, coalesce(j.name, ''), r.title, r.state, r.code, r.begun, r.ended, r.who, r.machine, r.directory, r.origin, r.commit_id, r.branch, r.dirty,
	r.checked, r.limited, r.tasks, r.error, r.ok, r.changed, r.failed, r.unreachable, r.states`

func scanRun(rows *sql.Rows, more ...any) (*Run, string, error) {
	var r Run
	var begun, ended int64
	var states string
	err := rows.Scan(append([]any{
		&r.ID, &r.Job, &r.Title, &r.State, &r.Code, &begun, &ended, &r.Who, &r.Machine, &r.Directory, &r.From, &r.Commit, &r.Branch, &r.Dirty,
		&r.Check, &r.Limit, &r.Tasks, &r.Error, &r.OK, &r.Changed, &r.Failed, &r.Unreachable, &states,
	}, more...)...)
	r.Begun = time.UnixMilli(begun)
	if ended != 0 {
		r.Ended = time.UnixMilli(ended)
	}
	return &r, states, err
}

// where collects conditions with their arguments.
type where struct {
	text []string
	args []any
}

// add adds a condition; ? stands for its arguments in turn.
func (w *where) add(text string, args ...any) {
	for _, a := range args {
		w.args = append(w.args, a)
		text = strings.Replace(text, "?", fmt.Sprintf("$%d", len(w.args)), 1)
	}
	w.text = append(w.text, text)
}

func (w *where) String() string {
	if len(w.text) == 0 {
		return ""
	}
	return " WHERE " + strings.Join(w.text, " AND ")
}

// like is a pattern for texts that contain s.
func like(s string) string {
	return "%" + strings.NewReplacer(`\`, `\\`, "%", `\%`, "_", `\_`).Replace(s) + "%"
}

// Runs lists runs, the latest first.
func (h *History) Runs(ctx context.Context, q Query) ([]*Run, error) {
	var w where
	place := "-1"
	join := " LEFT JOIN jobs j ON j.id = r.job"
	if q.Host != "" {
		place = "s.place"
		join += " JOIN set_hosts s ON s.host_set = r.host_set"
		w.add("s.host = (SELECT id FROM hosts WHERE name = ?)", q.Host)
	}
	if q.Job != "" {
		w.add("r.job = (SELECT id FROM jobs WHERE name = ?)", q.Job)
	}
	if q.Group != "" {
		w.add("r.host_set IN (SELECT s.host_set FROM host_groups g JOIN set_hosts s ON s.host = g.host WHERE g.name = ?)", q.Group)
	}
	if q.Who != "" {
		w.add("r.who = ?", q.Who)
	}
	switch q.State {
	case "":
	case "bad":
		w.add("r.state IN ('some failed', 'some unreachable', 'failed', 'interrupted', 'cancelled', 'no hosts')")
	case "changed":
		w.add("r.changed > 0")
	default:
		w.add("r.state = ?", q.State)
	}
	if q.Commit != "" {
		w.add("r.commit_id >= ? AND r.commit_id < ?", q.Commit, q.Commit+"g") // hexadecimal digits end before g
	}
	if q.Text != "" {
		w.add(`r.title `+h.db.Like()+` ? ESCAPE '\'`, like(q.Text))
	}
	if q.Check != "" {
		w.add("r.checked = ?", q.Check == "yes")
	}
	if !q.Since.IsZero() {
		w.add("r.begun >= ?", q.Since.UnixMilli())
	}
	if !q.Until.IsZero() {
		w.add("r.begun < ?", q.Until.UnixMilli())
	}
	if q.Before != "" {
		w.add("r.id < ?", q.Before)
	}
	most := q.Most
	if most <= 0 || most > mostRuns {
		most = mostRuns
	}
	out := []*Run{} // an empty list in JSON
	err := rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		var at int
		run, states, err := scanRun(r, &at)
		if at >= 0 {
			run.Host = wordOf(stateAt(states, at))
		}
		out = append(out, run)
		return err
	}, fmt.Sprintf("SELECT %s, %s FROM runs r%s%s ORDER BY r.id DESC LIMIT %d", runColumns, place, join, w.String(), most), w.args...)
	return out, err
}

// Latest are the last runs of all jobs, by the names of the jobs.
func (h *History) Latest(ctx context.Context) (map[string]*Run, error) {
	out := map[string]*Run{}
	err := rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		run, _, err := scanRun(r)
		out[run.Job] = run
		return err
	}, "SELECT "+runColumns+" FROM runs r JOIN jobs j ON j.id = r.job WHERE r.id IN (SELECT max(id) FROM runs WHERE job IS NOT NULL GROUP BY job)")
	return out, err
}

// wordOf is the state of a host in a run.
func wordOf(letter byte) record.State {
	switch letter {
	case record.OK:
		return record.StateOK
	case record.Changed:
		return record.StateChanged
	case record.Failed:
		return record.StateFailed
	case record.Unreachable:
		return record.StateUnreachable
	}
	return ""
}

// People are those who started runs, for a choice.
func (h *History) People(ctx context.Context) ([]string, error) {
	return h.names(ctx, "SELECT DISTINCT who FROM runs ORDER BY who LIMIT 200")
}

// Jobs are the names of all jobs, for a choice.
func (h *History) Jobs(ctx context.Context) ([]string, error) {
	return h.names(ctx, "SELECT name FROM jobs ORDER BY name LIMIT 1000")
}

// Groups are the names of all groups of hosts, for a choice.
func (h *History) Groups(ctx context.Context) ([]string, error) {
	return h.names(ctx, "SELECT DISTINCT name FROM host_groups ORDER BY name LIMIT 1000")
}

func (h *History) names(ctx context.Context, query string, args ...any) ([]string, error) {
	var out []string
	err := rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		var name string
		err := r.Scan(&name)
		out = append(out, name)
		return err
	}, query, args...)
	return out, err
}
