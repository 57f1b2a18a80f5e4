package runindex

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/memo"
	"volant/controller/server/storage/store"
)

// Fleet is the status of all hosts, or of a group.
type Fleet struct {
	model.States
	// Yesterday has the counts at the end of the day before, or is nil.
	Yesterday *model.States
	Checked   time.Time // when the latest run started
	Findings  []*Finding
	Omitted   []Omitted
	Silenced  []*Finding
	// Dormant has a Finding without a run for each silence that hides nothing on some of its hosts.
	Dormant []*Finding
	// Columns has each host in one of its groups.
	Columns []*Column
	Jobs    []*JobLine

	hosts     map[int64]string
	listed    []fleetHost             // by name, with the hosts that no run has had
	cells     map[string][]packedCell // by job
	outOfSync snapshot
	members   membership
	trends    *trendCache
	revisions *fleetRevisions

	groupNames []string // see History.GroupNames
}

// fleetHost is a host of a Fleet.
type fleetHost struct {
	id   int64
	name string
	// status is the worst of its jobs, or "" if the fleet does not count the host.
	status model.HostStatus
	// lastSeen is only set without a status.
	lastSeen time.Time
	place    int // in all columns together
}

// fleetScope keeps one new host from filling the page.
var fleetScope = scope{drifted: 20, other: 5}

// JobLine is the status of a job on all hosts.
type JobLine struct {
	Name string
	Run  string
	At   time.Time
	// States has a string for each column, with a letter for each of its hosts. A blank means
	// that the job does not run there. Only JobsWithStates sets it.
	States []string
	Counts model.States
}

// Letters of JobLine.States that records do not have.
const (
	LetterPending = 'p'
	LetterNew     = 'n'
)

var letters = map[model.HostStatus]byte{
	model.HostInSync: record.OK, model.HostDrifted: record.Changed, model.HostFailed: record.Failed, model.HostUnreachable: record.Unreachable,
	model.HostUnknown: record.Ignored, model.HostPending: LetterPending, model.HostNew: LetterNew,
}

// Fleet returns the status of the hosts of a group, or of all hosts if group is "".
func (h *History) Fleet(ctx context.Context, group string) (*Fleet, error) {
	cached, err := h.cachedFleet(ctx, group)
	if err != nil {
		return nil, err
	}
	f := *cached
	marks, err := h.db.Marks(ctx, time.Now())
	f.Findings, f.Silenced = applyMarks(marks, f.Findings)
	f.Dormant = f.dormantSilences(marks, group)
	return &f, err
}

// GroupNames is store.Reader.GroupNames, cached with the caller's fleet of a group. It returns all
// groups that the caller may view.
func (h *History) GroupNames(ctx context.Context, group string) ([]string, error) {
	f, err := h.cachedFleet(ctx, group)
	if err != nil {
		return nil, err
	}
	return slices.Clone(f.groupNames), nil
}

// Open counts the hosts that have findings that are not silenced, by status.
func (f *Fleet) Open() map[string]int {
	counts := map[string]int{string(model.HostDrifted): 0, string(model.HostFailed): 0, string(model.HostUnreachable): 0, string(model.HostUnknown): 0}
	seen := map[[2]string]bool{}
	for _, finding := range f.Findings {
		for _, host := range finding.Hosts {
			if key := [2]string{string(finding.State), host}; !seen[key] {
				seen[key] = true
				counts[key[0]]++
			}
		}
	}
	return counts
}

// NoteDay saves today's host counts, which are tomorrow's Fleet.Yesterday.
func (h *History) NoteDay(ctx context.Context, now time.Time) error {
	f, err := h.cachedFleet(ctx, "")
	if err != nil || f.Hosts == 0 {
		return err
	}
	return h.db.Update(ctx, func(tx *store.Tx) error { return tx.SaveHostCounts(ctx, now, f.States) })
}

// fleetCache has the last results, since many users have the page open.
type fleetCache struct {
	mu          sync.Mutex
	version     uint64
	made, until time.Time
	reminder    time.Time // the until at which readers of a stale result hear of a change
	byGroup     *simplelru.LRU[fleetKey, *Fleet]

	// History.Changes also counts what does not affect a fleet, such as a queued request. So these
	// outlast byGroup, until the tables that they were read from change.
	loaded *simplelru.LRU[fleetKey, *memo.Value[*Fleet]]

	// These are brought up to date, and not read anew.
	rows      *simplelru.LRU[string, *hostRows] // by permissions
	revisions sync.Map                          // of *shownRevisions, by PROJECT/JOB

	slow slowFleets
}

type fleetKey struct{ permissions, group string }

const (
	// staleFactor times the time it took to compute is how long a result is used although the
	// index has changed. Thus a large fleet takes about a tenth of a CPU.
	staleFactor = 10
	// maxStale bounds that time, since a stalled disk or machine also makes a computation slow.
	maxStale = 5 * time.Second
	// sharedFleetAge bounds the age of a result when another server's notification is lost.
	sharedFleetAge  = 30 * time.Second
	maxCachedGroups = 1000
	// maxViewers bounds the copies of all hosts. Users with the same rights share one.
	maxViewers = 16
)

// ExpireFleet makes the next results reflect every change of the index so far. Otherwise they may
// lag by seconds, which is not acceptable for deciding what a run applies.
func (h *History) ExpireFleet() {
	h.fleet.mu.Lock()
	defer h.fleet.mu.Unlock()
	if v, _ := h.Changes.Value(); v != h.fleet.version {
		h.fleet.byGroup = nil
	}
}

// cachedFleet is Fleet without marks.
func (h *History) cachedFleet(ctx context.Context, group string) (*Fleet, error) {
	c := &h.fleet
	c.mu.Lock()
	defer c.mu.Unlock()
	started := time.Now()
	expired := h.archive != nil && started.Sub(c.made) > sharedFleetAge
	if v, _ := h.Changes.Value(); c.byGroup == nil || expired || v != c.version && started.After(c.until) {
		c.version, c.made = v, started
		c.byGroup, _ = simplelru.NewLRU[fleetKey, *Fleet](maxCachedGroups, nil) // the size is positive
	} else if v != c.version && !c.reminder.Equal(c.until) { // or an open page would keep this result until the next change
		c.reminder = c.until
		time.AfterFunc(time.Until(c.until), h.Changes.count)
	}
	key := fleetKey{model.PermissionsFrom(ctx).Key(), group}
	if f, ok := c.byGroup.Get(key); ok {
		return f, nil
	}
	f, err := h.currentFleet(ctx, key)
	if err == nil {
		c.byGroup.Add(key, f)
	}
	c.until = time.Now().Add(staleFor(time.Since(started)))
	return f, err
}

// currentFleet returns a fleet that reflects every change so far. The caller holds h.fleet.mu.
func (h *History) currentFleet(ctx context.Context, key fleetKey) (*Fleet, error) {
	c := &h.fleet
	if c.loaded == nil {
		c.loaded, _ = simplelru.NewLRU[fleetKey, *memo.Value[*Fleet]](maxCachedGroups, nil) // the size is positive
		c.rows, _ = simplelru.NewLRU[string, *hostRows](maxViewers, nil)                    // the size is positive
	}
	value, known := c.loaded.Get(key)
	if !known {
		value = &memo.Value[*Fleet]{}
	}
	started := time.Now()
	loaded, err := value.Get(ctx, h.memoSource(), func(ctx context.Context) (*Fleet, error) {
		if known { // the others are likely to be outdated too, so free their memory
			c.loaded.Purge()
		}
		return h.loadFleet(ctx, key)
	})
	if err != nil {
		return nil, err
	}
	c.loaded.Add(key, value)
	if !loaded.Reused && time.Since(started) > slowLoad {
		c.slow.add(key, model.PermissionsFrom(ctx))
	}

	f := *loaded.Value // these parts depend on other tables, or on the time
	f.revisions = &fleetRevisions{}
	f.trends = &trendCache{byPeriod: map[trendKey]*Trend{}}
	if key.group == "" {
		f.Yesterday, err = h.db.HostCountsOn(ctx, time.Now().AddDate(0, 0, -1))
	}
	return &f, err
}

func (h *History) memoSource() memo.Source { return memo.Source{DB: h.db, Now: time.Now} }

// staleFor returns how long a result outlasts changes of the index.
func staleFor(computation time.Duration) time.Duration {
	return min(staleFactor*computation, maxStale)
}

// fleetRows are the rows of one fleet.
type fleetRows struct {
	snapshot
	inSync      map[int64][]int64
	hosts       map[int64]string
	byName      []namedHost // those of hosts that the index has
	withoutJobs []int64
	groups      map[string][]int64 // also of other hosts

	ofRemovedJobs []int64 // hosts
}

// read takes the hosts of a group, and adds what explains their results.
func (r *fleetRows) read(ctx context.Context, db store.Reader, all *hostRows, group string) (err error) {
	r.results, r.jobs, r.inSync = all.results, all.jobs, maps.Clone(all.inSync)
	r.byName, r.groups = all.hostsOf(group), all.groups
	r.hosts = make(map[int64]string, len(r.byName))
	for _, host := range r.byName {
		r.hosts[host.id] = host.name
	}

	if r.findings, err = db.FindingsBehind(ctx, r.results); err != nil {
		return err
	}
	r.withoutJobs, err = db.HostsWithoutJobs(ctx, r.hostsWithoutResults())
	return err
}

// hostsWithoutResults returns the hosts that have no stored status.
func (r *fleetRows) hostsWithoutResults() (hosts []int64) {
	positions, hasResult := positionsOf(r.byName), make([]bool, len(r.byName))
	for c := range r.cells {
		if i, has := positions.of(c.host); has {
			hasResult[i] = true
		}
	}
	for i, host := range r.byName {
		if !hasResult[i] {
			hosts = append(hosts, host.id)
		}
	}
	return hosts
}

// loadFleet must declare to package memo whatever it reads from outside the database.
func (h *History) loadFleet(ctx context.Context, key fleetKey) (*Fleet, error) {
	all, known := h.fleet.rows.Get(key.permissions)
	if !known {
		all = &hostRows{}
	}
	var rows fleetRows
	err := h.db.View(ctx, func(db store.Reader) (err error) {
		if all, err = all.next(ctx, db); err != nil {
			return err
		}
		return rows.read(ctx, db, all, key.group)
	})
	if err != nil {
		return nil, err
	}
	h.fleet.rows.Add(key.permissions, all)

	jobs := rows.jobs
	removed := h.projects.removedJobs(jobs)
	memo.Check(ctx, func(context.Context) bool { return maps.Equal(removed, h.projects.removedJobs(jobs)) })
	if err := rows.dropJobs(ctx, h.db.Reader, removed); err != nil {
		return nil, err
	}
	convergences, err := h.Convergences(ctx, "", "", "")
	if err != nil {
		return nil, err
	}
	f := summarize(&rows, newMembership(convergences, &rows, key.group == ""))
	f.groupNames = slices.Sorted(maps.Keys(rows.groups))
	if err := f.setLastSeen(ctx, h.db.Reader); err != nil {
		return nil, err
	}
	for _, finding := range f.Findings {
		finding.Group, finding.content = key.group, finding.contentID()
	}
	return f, nil
}

// cell is the status of a job on a host.
type cell struct {
	job, host int64
	status    model.HostStatus
}

// cells gives the stored statuses, also those of hosts outside the fleet's group.
func (r *fleetRows) cells(yield func(cell) bool) {
	for job, ids := range r.inSync {
		for _, host := range ids {
			if !yield(cell{job, host, model.HostInSync}) {
				return
			}
		}
	}
	for i := range r.results {
		if result := &r.results[i]; !yield(cell{result.Job, result.Host, result.Status}) {
			return
		}
	}
}

// packedCell has a host's position in Fleet.listed above the letter of its status, which is the
// lowest byte.
type packedCell int64

// summarize aggregates the results on some hosts.
func summarize(rows *fleetRows, m membership) *Fleet {
	s := rows.snapshot
	f := &Fleet{hosts: rows.hosts, listed: make([]fleetHost, 0, len(rows.hosts)), outOfSync: s, members: m}
	f.Findings, f.Omitted = collect(s.results, s.findings, rows.hosts, s.jobs, fleetScope)
	byName := mergeHosts(rows.byName, slices.SortedFunc(slices.Values(m.unindexed), compareHosts))
	for _, host := range byName {
		f.listed = append(f.listed, fleetHost{id: host.id, name: host.name})
	}
	positions := positionsOf(byName)

	setDefault := func(hosts []int64, status model.HostStatus) {
		for _, host := range hosts {
			if i, has := positions.of(host); has && !m.departedHosts[host] {
				f.listed[i].status = cmp.Or(f.listed[i].status, status)
			}
		}
	}
	setDefault(rows.withoutJobs, model.HostNew)
	f.addCells(rows, positions)
	setDefault(rows.ofRemovedJobs, model.HostUnknown)

	f.addColumns(rows.groups)
	return f
}

// addCells gives each host the worst of its statuses. It adds a line for each job, those with the
// most hosts out of sync first.
func (f *Fleet) addCells(rows *fleetRows, positions positions) {
	type jobCells struct {
		counts model.States
		cells  []packedCell
	}
	byJob := map[int64]*jobCells{}
	add := func(c cell) bool {
		i, has := positions.of(c.host)
		if !has {
			return true
		}
		f.listed[i].status = worse(f.listed[i].status, c.status)
		j := byJob[c.job]
		if j == nil {
			j = &jobCells{}
			byJob[c.job] = j
		}
		j.cells = append(j.cells, packedCell(i)<<8|packedCell(letters[c.status]))
		j.counts.Hosts++
		*j.counts.Of(c.status)++
		return true
	}
	slices.Values(f.members.awaited)(add)
	rows.cells(add)

	f.Jobs, f.cells = []*JobLine{}, map[string][]packedCell{}
	for id, j := range byJob {
		job := rows.jobs[id]
		if job.ID == 0 { // it has no runs, or was added between two queries
			continue
		}
		f.Jobs, f.cells[job.Name] = append(f.Jobs, &JobLine{Name: job.Name, Run: job.Run, At: job.Started, Counts: j.counts}), j.cells
		if job.Started.After(f.Checked) {
			f.Checked = job.Started
		}
	}
	slices.SortFunc(f.Jobs, func(a, b *JobLine) int {
		return cmp.Or((b.Counts.Hosts-b.Counts.InSync)-(a.Counts.Hosts-a.Counts.InSync), strings.Compare(a.Name, b.Name))
	})
}

// addColumns counts and arranges the hosts that have a status.
func (f *Fleet) addColumns(groups map[string][]int64) {
	names, counted := make([]string, 0, len(f.listed)), make([]namedHost, 0, len(f.listed))
	for _, host := range f.listed {
		if host.status != "" {
			names, counted = append(names, host.name), append(counted, namedHost{host.id, host.name})
			f.Hosts++
			*f.Of(host.status)++
		}
	}

	var places []int
	f.Columns, places = arrange(names, membersAmong(groups, positionsOf(counted).of))
	for i := range f.listed {
		if host := &f.listed[i]; host.status != "" {
			host.place, places = places[0], places[1:]
		}
	}
}

// setLastSeen completes the hosts without a status.
func (f *Fleet) setLastSeen(ctx context.Context, db store.Reader) error {
	byID := map[int64]*fleetHost{}
	for i := range f.listed {
		if host := &f.listed[i]; host.status == "" {
			byID[host.id] = host
		}
	}
	details, err := db.HostDetails(ctx, slices.Collect(maps.Keys(byID)))
	for _, d := range details {
		if host := byID[d.ID]; host != nil {
			host.lastSeen = d.LastSeen
		}
	}
	return err
}

// JobsWithStates returns copies of the first n jobs, with States. Each takes a byte per host of the
// fleet.
func (f *Fleet) JobsWithStates(n int) []*JobLine {
	lines := []*JobLine{}
	for _, j := range f.Jobs[:min(n, len(f.Jobs))] {
		row := slices.Repeat([]byte{record.None}, f.Hosts)
		for _, c := range f.cells[j.Name] {
			row[f.listed[c>>8].place] = byte(c & 0xff)
		}
		line, rest := *j, string(row)
		line.States = nil
		for _, c := range f.Columns {
			line.States, rest = append(line.States, rest[:len(c.Hosts)]), rest[len(c.Hosts):]
		}
		lines = append(lines, &line)
	}
	return lines
}
