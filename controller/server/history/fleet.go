package history

import (
	"cmp"
	"context"
	"database/sql"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/controller/events"
	"volant/controller/record"
)

// Fleet is how all hosts are.
type Fleet struct {
	States
	// Yesterday is how they were at the end of the day before, nil if that is not known.
	Yesterday *States   `json:"yesterday,omitempty"`
	Checked   time.Time `json:"checked,omitzero"` // when the latest run began
	Looks     []*Look   `json:"looks"`
	Silenced  []*Look   `json:"silenced,omitempty"` // what needs no look until a time
	// Columns are the hosts in groups, each host in one.
	Columns []*Column  `json:"columns"`
	Jobs    []*JobLine `json:"jobs"`

	// ByHost has the state of each host.
	ByHost map[string]State `json:"-"`
}

// States are how many hosts are in each state, by the worst of their jobs.
type States struct {
	Hosts    int `json:"hosts"`
	OK       int `json:"ok"`
	Drifted  int `json:"drifted"`
	Intended int `json:"intended"`
	New      int `json:"new"`
	Failing  int `json:"failing"`
	Silent   int `json:"silent"`
	Unknown  int `json:"unknown"`
}

// Look is one thing that needs a look, with the hosts where it is the same.
type Look struct {
	State   State     `json:"state"`
	Job     string    `json:"job"`
	Task    string    `json:"task,omitempty"`
	Message string    `json:"message,omitempty"` // of a drifted one: the difference
	Varied  bool      `json:"varied,omitempty"`  // other hosts have another difference
	Run     string    `json:"run"`
	Number  int       `json:"task_number,omitempty"` // in the run
	Since   time.Time `json:"since"`
	Hosts   []string  `json:"hosts"`
	// By is who made the change, on some of the hosts.
	By   []*events.Cause `json:"changed_by,omitempty"`
	Mark *Mark           `json:"mark,omitempty"` // who looks after it, or silenced it
}

// Column is a group of hosts on the fleet page.
type Column struct {
	Name  string   `json:"name"`
	Hosts []string `json:"hosts"`
}

// JobLine is how a job is on all hosts.
type JobLine struct {
	Name string    `json:"job"`
	Run  string    `json:"run"`
	At   time.Time `json:"at"`
	// States has a text for each column: a character for each of its hosts, as in
	// records; 'p' is intended, 'n' is new, a blank where the job does not run.
	States []string `json:"states"`
}

// fleetCache keeps the last answers: many people have the page open.
type fleetCache struct {
	mu      sync.Mutex
	version uint64
	until   time.Time
	made    time.Time
	byGroup map[string]*Fleet
}

// restAfter says how long an answer is used although the index has changed: so many times
// as long as it took to make. Thus a large fleet takes a tenth of a processor at most.
const restAfter = 10

// sharedFleetAge bounds the age of an answer when the notification of another server is lost.
const sharedFleetAge = 30 * time.Second

// cachedFleet is Fleet without what people said about findings.
func (h *History) cachedFleet(ctx context.Context, group string) (*Fleet, error) {
	c := &h.fleet
	c.mu.Lock()
	defer c.mu.Unlock()
	begun := time.Now()
	expired := h.db.Shared() && begun.Sub(c.made) > sharedFleetAge
	if v, _ := h.Changes.Value(); c.byGroup == nil || expired || v != c.version && begun.After(c.until) {
		c.version, c.made, c.byGroup = v, begun, map[string]*Fleet{}
	}
	if f := c.byGroup[group]; f != nil {
		return f, nil
	}
	f, err := h.makeFleet(ctx, group)
	if err == nil && len(c.byGroup) < mostRuns {
		c.byGroup[group] = f
	}
	now := time.Now()
	c.until = now.Add(restAfter * now.Sub(begun))
	return f, err
}

// lettersOf are the states of hosts as characters.
var lettersOf = map[State]byte{Clean: record.OK, Drifted: record.Changed, Failing: record.Failed, Silent: record.Unreachable, Unknown: record.Ignored, Intended: LetterIntended, Fresh: LetterFresh}

// Letters of JobLine.States that records do not have.
const (
	LetterIntended = 'p'
	LetterFresh    = 'n'
)

// hostState is a row of host_jobs.
type hostState struct {
	job, host int64
	state     State
	since     int64
	run       string
	finding   int64
	by        string
}

func (h *History) makeFleet(ctx context.Context, group string) (*Fleet, error) {
	f := &Fleet{Looks: []*Look{}, Columns: []*Column{}, Jobs: []*JobLine{}}
	db := h.db.Read()
	names, ids := map[int64]string{}, map[string]int64{}
	var args []any
	query := "SELECT id, name FROM hosts"
	if group != "" {
		query += " WHERE id IN (SELECT host FROM host_groups WHERE name = $1)"
		args = append(args, group)
	}
	err := rows(ctx, db, func(r *sql.Rows) error {
		var id int64
		var name string
		err := r.Scan(&id, &name)
		names[id], ids[name] = name, id
		return err
	}, query, args...)
	if err != nil {
		return nil, err
	}
	jobs := map[int64]*JobLine{}
	err = rows(ctx, db, func(r *sql.Rows) error {
		var id, at int64
		var j JobLine
		err := r.Scan(&id, &j.Name, &j.Run, &at)
		j.At = time.UnixMilli(at)
		jobs[id] = &j
		return err
	}, "SELECT id, name, run, at FROM jobs")
	if err != nil {
		return nil, err
	}
	byJob := map[int64]map[int64]State{}
	worst := map[int64]State{}
	var wrong []hostState
	err = rows(ctx, db, func(r *sql.Rows) error {
		var s hostState
		err := r.Scan(&s.job, &s.host, &s.state, &s.since, &s.run, &s.finding, &s.by)
		if names[s.host] == "" || jobs[s.job] == nil { // added since the queries above
			return err
		}
		if byJob[s.job] == nil {
			byJob[s.job] = map[int64]State{}
		}
		byJob[s.job][s.host] = s.state
		if had, ok := worst[s.host]; !ok || s.state.worse(had) {
			worst[s.host] = s.state
		}
		if s.state != Clean {
			wrong = append(wrong, s)
		}
		return err
	}, `SELECT h.job, h.host, h.state, h.since, h.run, coalesce(h.finding, 0), h.changed_by FROM host_jobs h
		LEFT JOIN job_inventories i ON i.job = h.job AND i.inventory = h.inventory WHERE h.at >= coalesce(i.whole, 0)`)
	if err != nil {
		return nil, err
	}
	if err := h.never(ctx, func(host int64) {
		if _, known := worst[host]; !known && names[host] != "" {
			worst[host] = Fresh
		}
	}); err != nil {
		return nil, err
	}
	f.ByHost = map[string]State{}
	for host, s := range worst {
		f.add(s)
		f.ByHost[names[host]] = s
	}
	if f.Looks, err = h.looks(ctx, wrong, names, jobs); err != nil {
		return nil, err
	}
	if f.Columns, err = h.columns(ctx, worst, names); err != nil {
		return nil, err
	}
	for id, states := range byJob {
		j := jobs[id]
		if j.At.After(f.Checked) {
			f.Checked = j.At
		}
		for _, c := range f.Columns {
			letters := make([]byte, len(c.Hosts))
			for i, host := range c.Hosts {
				letters[i] = record.None
				if s, ok := states[ids[host]]; ok {
					letters[i] = lettersOf[s]
				}
			}
			j.States = append(j.States, string(letters))
		}
		f.Jobs = append(f.Jobs, j)
	}
	slices.SortFunc(f.Jobs, func(a, b *JobLine) int {
		return cmp.Or(cmp.Compare(bad(b.States), bad(a.States)), strings.Compare(a.Name, b.Name))
	})
	if group == "" {
		f.Yesterday, err = h.yesterday(ctx, time.Now())
	}
	return f, err
}

// never gives the hosts to do on which no job ever ran, of the inventories that jobs have.
func (h *History) never(ctx context.Context, do func(host int64)) error {
	return rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		var host int64
		err := r.Scan(&host)
		do(host)
		return err
	}, `SELECT id FROM hosts WHERE inventory IN (SELECT inventory FROM hosts WHERE inventory <> '' AND id IN (SELECT host FROM host_jobs))
		AND id NOT IN (SELECT host FROM host_jobs)`)
}

func bad(states []string) int {
	n := 0
	for _, s := range states {
		for i := range len(s) {
			if s[i] != record.OK && s[i] != record.None {
				n++
			}
		}
	}
	return n
}

func (s *States) add(state State) {
	s.Hosts++
	switch state {
	case Drifted:
		s.Drifted++
	case Intended:
		s.Intended++
	case Fresh:
		s.New++
	case Failing:
		s.Failing++
	case Silent:
		s.Silent++
	case Unknown:
		s.Unknown++
	default:
		s.OK++
	}
}

// mostBy is how many different people and commands are named of one finding.
const mostBy = 3

// looks groups what is wrong: the same task with the same message is one thing.
func (h *History) looks(ctx context.Context, wrong []hostState, names map[int64]string, jobs map[int64]*JobLine) ([]*Look, error) {
	type finding struct {
		task, message string
		number        int
		varied        bool
	}
	found := map[int64]*finding{}
	for _, s := range wrong {
		if s.finding == 0 || found[s.finding] != nil {
			continue
		}
		var f finding
		err := rows(ctx, h.db.Read(), func(r *sql.Rows) error { return r.Scan(&f.task, &f.message, &f.number, &f.varied) },
			"SELECT t.body, m.body, f.number, f.varied FROM findings f JOIN texts t ON t.id = f.task JOIN texts m ON m.id = f.message WHERE f.id = $1", s.finding)
		if err != nil {
			return nil, err
		}
		found[s.finding] = &f
	}
	type key struct {
		state         State
		job           int64
		task, message string
	}
	byKey := map[key]*Look{}
	out := []*Look{}
	for _, s := range wrong {
		f := cmp.Or(found[s.finding], &finding{})
		k := key{s.state, s.job, f.task, f.message}
		if s.state == Silent { // it is for all jobs
			k = key{state: Silent, message: f.message}
		}
		l := byKey[k]
		if l == nil {
			l = &Look{State: s.state, Job: jobs[s.job].Name, Task: f.task, Message: f.message, Varied: f.varied, Run: s.run, Number: f.number, Since: time.UnixMilli(s.since)}
			byKey[k] = l
			out = append(out, l)
		}
		if since := time.UnixMilli(s.since); since.Before(l.Since) {
			l.Since = since
		}
		if s.run > l.Run {
			l.Run, l.Number = s.run, f.number
		}
		l.Hosts = append(l.Hosts, names[s.host])
		if by := changeOf(s.by); by != nil && len(l.By) < mostBy && !slices.ContainsFunc(l.By, func(c *events.Cause) bool { return c.Who == by.Who && c.Command == by.Command }) {
			l.By = append(l.By, by)
		}
	}
	for _, l := range out {
		slices.SortFunc(l.Hosts, compareNames)
		l.Hosts = slices.Compact(l.Hosts)
	}
	slices.SortStableFunc(out, func(a, b *Look) int {
		return cmp.Or(cmp.Compare(b.State.rank(), a.State.rank()), cmp.Compare(len(b.Hosts), len(a.Hosts)), b.Since.Compare(a.Since))
	})
	return out, nil
}

// mostColumns is how many groups are named.
const mostColumns = 12

// Arrange puts each host into the largest of its groups that does not have nearly all
// hosts: those tell little. groups has the hosts of each group, also others.
func Arrange(hosts []string, groups map[string][]string) []*Column {
	left := map[string]bool{}
	for _, h := range hosts {
		left[h] = true
	}
	members := map[string][]string{}
	for name, all := range groups {
		for _, h := range all {
			if left[h] {
				members[name] = append(members[name], h)
			}
		}
	}
	order := slices.SortedFunc(maps.Keys(members), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(members[b]), len(members[a])), strings.Compare(a, b))
	})
	out := []*Column{}
	for _, name := range order {
		if 10*len(members[name]) > 9*len(hosts) && len(order) > 1 || len(out) == mostColumns {
			continue
		}
		c := &Column{Name: name}
		for _, h := range members[name] {
			if left[h] {
				delete(left, h)
				c.Hosts = append(c.Hosts, h)
			}
		}
		if len(c.Hosts) > 0 {
			out = append(out, c)
		}
	}
	if len(left) > 0 {
		c := &Column{Hosts: slices.Collect(maps.Keys(left))}
		if len(out) > 0 {
			c.Name = "others"
		}
		out = append(out, c)
	}
	for _, c := range out {
		slices.SortFunc(c.Hosts, compareNames)
	}
	return out
}

// compareNames orders web9 before web10.
func compareNames(a, b string) int {
	for a != "" && b != "" {
		x, y := digits(a), digits(b)
		if x > 0 && y > 0 {
			m, n := strings.TrimLeft(a[:x], "0"), strings.TrimLeft(b[:y], "0")
			if c := cmp.Or(cmp.Compare(len(m), len(n)), strings.Compare(m, n)); c != 0 {
				return c
			}
			a, b = a[x:], b[y:]
			continue
		}
		if a[0] != b[0] {
			return cmp.Compare(a[0], b[0])
		}
		a, b = a[1:], b[1:]
	}
	return cmp.Compare(len(a), len(b))
}

func digits(s string) int {
	n := 0
	for n < len(s) && s[n] >= '0' && s[n] <= '9' {
		n++
	}
	return n
}

// columns arranges the hosts that have a state.
func (h *History) columns(ctx context.Context, hosts map[int64]State, names map[int64]string) ([]*Column, error) {
	groups := map[string][]string{}
	err := rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		var name string
		var id int64
		err := r.Scan(&name, &id)
		groups[name] = append(groups[name], names[id])
		return err
	}, "SELECT DISTINCT name, host FROM host_groups")
	all := make([]string, 0, len(hosts))
	for id := range hosts {
		all = append(all, names[id])
	}
	return Arrange(all, groups), err
}

const dayForm = "2006-01-02"

// NoteDay notes how the hosts are today, so that tomorrow can be compared with it.
func (h *History) NoteDay(ctx context.Context, now time.Time) error {
	f, err := h.Fleet(ctx, "")
	if err != nil || f.Hosts == 0 {
		return err
	}
	return h.db.Write(ctx, func(tx *sql.Tx) error {
		return execute(ctx, tx, `INSERT INTO days (day, hosts, drifted, failing, silent, unknown, intended, fresh) VALUES ($1, $2, $3, $4, $5, $6, $7, $8)
			ON CONFLICT (day) DO UPDATE SET hosts = excluded.hosts, drifted = excluded.drifted, failing = excluded.failing, silent = excluded.silent, unknown = excluded.unknown,
			intended = excluded.intended, fresh = excluded.fresh`,
			now.Format(dayForm), f.Hosts, f.Drifted, f.Failing, f.Silent, f.Unknown, f.Intended, f.New)
	})
}

func (h *History) yesterday(ctx context.Context, now time.Time) (*States, error) {
	var out *States
	err := rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		out = &States{}
		err := r.Scan(&out.Hosts, &out.Drifted, &out.Failing, &out.Silent, &out.Unknown, &out.Intended, &out.New)
		out.OK = out.Hosts - out.Drifted - out.Failing - out.Silent - out.Unknown - out.Intended - out.New
		return err
	}, "SELECT hosts, drifted, failing, silent, unknown, intended, fresh FROM days WHERE day = $1", now.AddDate(0, 0, -1).Format(dayForm))
	return out, err
}
