package history

import (
	"context"
	"database/sql"
	"slices"
	"time"

	"volant/controller/events"
	"volant/internal/py/value"
)

// HostLine is a line of the list of hosts.
type HostLine struct {
	Name   string    `json:"host"`
	State  State     `json:"state"`
	Seen   time.Time `json:"last_seen,omitzero"`
	System string    `json:"system,omitempty"`
	Kernel string    `json:"kernel,omitempty"`
	Groups []string  `json:"groups"`
}

// Host is what is known of a host.
type Host struct {
	HostLine
	FirstSeen time.Time   `json:"first_seen"`
	Jobs      []*HostJob  `json:"jobs"`
	Facts     *value.Dict `json:"-"`
	Packages  []Package   `json:"packages,omitempty"`
}

// HostJob is how a job did on a host the last time.
type HostJob struct {
	Job     string        `json:"job"`
	State   State         `json:"state"`
	Since   time.Time     `json:"since"`
	At      time.Time     `json:"at"`
	Run     string        `json:"run"`
	Task    string        `json:"task,omitempty"`
	Message string        `json:"message,omitempty"`
	Number  int           `json:"task_number,omitempty"`
	By      *events.Cause `json:"changed_by,omitempty"` // who made the change, as far as the host knows
	Gone    bool          `json:"gone,omitempty"`       // the job does not run there any more
}

// Host tells what is known of a host; nil of one that was never heard of.
func (h *History) Host(ctx context.Context, name string) (*Host, error) {
	var out *Host
	var id int64
	var facts, packages string
	err := rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		var first, last int64
		out = &Host{HostLine: HostLine{Name: name, State: Clean, Groups: []string{}}}
		err := r.Scan(&id, &first, &last, &out.System, &out.Kernel, &facts, &packages)
		out.FirstSeen, out.Seen = time.UnixMilli(first), timeOf(last)
		return err
	}, "SELECT id, first_seen, last_seen, system, kernel, facts, packages FROM hosts WHERE name = $1", name)
	if out == nil || err != nil {
		return nil, err
	}
	if out.Groups, err = h.names(ctx, "SELECT DISTINCT name FROM host_groups WHERE host = $1 ORDER BY name", id); err != nil {
		return nil, err
	}
	err = rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		var j HostJob
		var since, at, whole int64
		var by string
		err := r.Scan(&j.Job, &j.State, &since, &at, &whole, &j.Run, &j.Task, &j.Message, &j.Number, &by)
		j.By = changeOf(by)
		j.Since, j.At, j.Gone = time.UnixMilli(since), time.UnixMilli(at), at < whole
		if !j.Gone && j.State.worse(out.State) {
			out.State = j.State
		}
		out.Jobs = append(out.Jobs, &j)
		return err
	}, `SELECT j.name, h.state, h.since, h.at, coalesce(i.whole, 0), h.run, coalesce(t.body, ''), coalesce(m.body, ''), coalesce(f.number, 0), h.changed_by
		FROM host_jobs h JOIN jobs j ON j.id = h.job LEFT JOIN job_inventories i ON i.job = h.job AND i.inventory = h.inventory LEFT JOIN findings f ON f.id = h.finding LEFT JOIN texts t ON t.id = f.task LEFT JOIN texts m ON m.id = f.message
		WHERE h.host = $1`, id)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(out.Jobs, func(a, b *HostJob) int {
		if a.State != b.State {
			return b.State.rank() - a.State.rank()
		}
		return b.At.Compare(a.At)
	})
	if out.Facts, err = h.readFacts(ctx, facts); err != nil {
		out.Facts = nil // as if they were not kept any more
	}
	if p, err := h.readFacts(ctx, packages); err == nil && p != nil {
		out.Packages = Packages(p)
	}
	return out, nil
}

func timeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

// HostQuery says which hosts are wanted. Zero fields ask for nothing.
type HostQuery struct {
	Group string
	State State
	Text  string // in the name
}

// Hosts lists hosts by name.
func (h *History) Hosts(ctx context.Context, q HostQuery) ([]*HostLine, error) {
	f, err := h.Fleet(ctx, q.Group)
	if err != nil {
		return nil, err
	}
	var w where
	if q.Group != "" {
		w.add("h.id IN (SELECT host FROM host_groups WHERE name = ?)", q.Group)
	}
	if q.Text != "" {
		w.add(`h.name `+h.db.Like()+` ? ESCAPE '\'`, like(q.Text))
	}
	out := []*HostLine{}
	byID := map[int64]*HostLine{}
	err = rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		var id, seen int64
		l := HostLine{State: Clean, Groups: []string{}}
		err := r.Scan(&id, &l.Name, &seen, &l.System, &l.Kernel)
		l.Seen = timeOf(seen)
		if s, ok := f.ByHost[l.Name]; ok {
			l.State = s
		}
		if q.State == "" || l.State == q.State {
			out = append(out, &l)
			byID[id] = &l
		}
		return err
	}, "SELECT h.id, h.name, h.last_seen, h.system, h.kernel FROM hosts h"+w.String(), w.args...)
	if err != nil {
		return nil, err
	}
	err = rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		var id int64
		var name string
		err := r.Scan(&id, &name)
		if l := byID[id]; l != nil {
			l.Groups = append(l.Groups, name)
		}
		return err
	}, "SELECT DISTINCT host, name FROM host_groups ORDER BY name")
	slices.SortFunc(out, func(a, b *HostLine) int { return compareNames(a.Name, b.Name) })
	return out, err
}
