package runindex

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/store"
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
	listed    []store.Host // by name, with the hosts that no run has had
	byHost    map[int64]model.HostStatus
	cells     map[string][]packedCell // by job
	outOfSync snapshot
	members   membership
	trends    *trendCache
	revisions *fleetRevisions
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
	f, err := h.loadFleet(ctx, group)
	if err == nil {
		c.byGroup.Add(key, f)
	}
	c.until = time.Now().Add(staleFor(time.Since(started)))
	return f, err
}

// staleFor returns how long a result outlasts changes of the index.
func staleFor(computation time.Duration) time.Duration {
	return min(staleFactor*computation, maxStale)
}

// fleetRows are the rows that a run replaces together. If they were read at different times, a host
// could be missing from both results and inSync, or be in both.
type fleetRows struct {
	snapshot
	inSync      map[int64][]int64
	listed      []store.Host
	hosts       map[int64]string
	withoutJobs []int64
	memberships []store.Membership

	ofRemovedJobs []int64 // hosts
}

func (r *fleetRows) read(ctx context.Context, db store.Reader, group string) (err error) {
	if r.results, r.findings, err = resultsWithFindings(ctx, db, store.HostJobQuery{OutOfSync: true}); err != nil {
		return err
	}
	if r.jobs, err = db.IndexedJobs(ctx, 0); err != nil {
		return err
	}
	if r.inSync, err = db.HostsInSync(ctx); err != nil {
		return err
	}
	if r.listed, err = db.Hosts(ctx, group); err != nil {
		return err
	}
	r.hosts = make(map[int64]string, len(r.listed))
	for _, host := range r.listed {
		r.hosts[host.ID] = host.Name
	}
	if r.withoutJobs, err = db.HostsWithoutJobs(ctx); err != nil {
		return err
	}
	r.memberships, err = db.Memberships(ctx)
	return err
}

func (h *History) loadFleet(ctx context.Context, group string) (*Fleet, error) {
	var rows fleetRows
	if err := h.db.View(ctx, func(db store.Reader) error { return rows.read(ctx, db, group) }); err != nil {
		return nil, err
	}
	if err := rows.dropJobs(ctx, h.db.Reader, h.projects.removedJobs(rows.jobs)); err != nil {
		return nil, err
	}
	convergences, err := h.Convergences(ctx, "", "", "")
	if err != nil {
		return nil, err
	}
	f := summarize(&rows, newMembership(convergences, &rows, group == ""))
	f.listed = f.withUnindexed(rows.listed)
	slices.SortFunc(f.listed, func(a, b store.Host) int { return CompareNames(a.Name, b.Name) })
	for _, finding := range f.Findings {
		finding.Group, finding.content = group, finding.contentID()
	}
	f.revisions = &fleetRevisions{byJob: map[string]revision.History{}}
	f.trends = &trendCache{byPeriod: map[trendKey]*Trend{}}
	if group == "" {
		f.Yesterday, err = h.db.HostCountsOn(ctx, time.Now().AddDate(0, 0, -1))
	}
	return f, err
}

// cell is the status of a job on a host.
type cell struct {
	job, host int64
	status    model.HostStatus
}

// cells gives the stored statuses of the fleet's hosts.
func (r *fleetRows) cells(yield func(cell) bool) {
	for job, ids := range r.inSync {
		for _, host := range ids {
			if r.hosts[host] != "" && !yield(cell{job, host, model.HostInSync}) {
				return
			}
		}
	}
	for i := range r.results {
		if result := &r.results[i]; r.hosts[result.Host] != "" && !yield(cell{result.Job, result.Host, result.Status}) {
			return
		}
	}
}

// packedCell has a host's id above the letter of its status, which is the lowest byte.
type packedCell int64

// summarize aggregates the results on some hosts.
func summarize(rows *fleetRows, m membership) *Fleet {
	s, hosts := rows.snapshot, rows.hosts
	f := &Fleet{hosts: hosts, byHost: make(map[int64]model.HostStatus, len(hosts)), outOfSync: s, members: m}
	f.Findings, f.Omitted = collect(s.results, s.findings, hosts, s.jobs, fleetScope)
	for _, host := range rows.withoutJobs {
		if hosts[host] != "" && !m.departedHosts[host] {
			f.byHost[host] = model.HostNew
		}
	}
	statuses := func(yield func(cell) bool) {
		for _, c := range m.awaited {
			if !yield(c) {
				return
			}
		}
		rows.cells(yield)
	}
	for c := range statuses {
		f.byHost[c.host] = worse(f.byHost[c.host], c.status)
	}
	for _, host := range rows.ofRemovedJobs {
		if hosts[host] != "" && !m.departedHosts[host] {
			f.byHost[host] = cmp.Or(f.byHost[host], model.HostUnknown)
		}
	}
	names, groups := make([]string, 0, len(f.byHost)), map[string][]string{}
	for host, status := range f.byHost {
		f.Hosts++
		*f.Of(status)++
		names = append(names, hosts[host])
	}
	for _, member := range rows.memberships {
		groups[member.Group] = append(groups[member.Group], hosts[member.Host])
	}
	f.Columns = Arrange(names, groups)
	f.Jobs, f.cells = jobLines(statuses, s.jobs)
	for _, j := range f.Jobs {
		if j.At.After(f.Checked) {
			f.Checked = j.At
		}
	}
	return f
}

// jobLines returns a line for each job, those with the most hosts out of sync first, and the cells of each job by its name.
func jobLines(statuses iter.Seq[cell], jobs map[int64]store.IndexedJob) ([]*JobLine, map[string][]packedCell) {
	lines, byJob, cells := []*JobLine{}, map[int64]*JobLine{}, map[string][]packedCell{}
	for c := range statuses {
		job := jobs[c.job]
		if job.ID == 0 { // it has no runs, or was added between two queries
			continue
		}
		if byJob[c.job] == nil {
			byJob[c.job] = &JobLine{Name: job.Name, Run: job.Run, At: job.Started}
			lines = append(lines, byJob[c.job])
		}
		cells[job.Name] = append(cells[job.Name], packedCell(c.host<<8|int64(letters[c.status])))
		counts := &byJob[c.job].Counts
		counts.Hosts++
		*counts.Of(c.status)++
	}
	slices.SortFunc(lines, func(a, b *JobLine) int {
		return cmp.Or((b.Counts.Hosts-b.Counts.InSync)-(a.Counts.Hosts-a.Counts.InSync), strings.Compare(a.Name, b.Name))
	})
	return lines, cells
}

// JobsWithStates returns copies of the first n jobs, with States. Each takes a byte per host of the fleet.
func (f *Fleet) JobsWithStates(n int) []*JobLine {
	places := make(map[string]int, len(f.byHost)) // in all columns together
	for _, c := range f.Columns {
		for _, host := range c.Hosts {
			places[host] = len(places)
		}
	}
	lines := []*JobLine{}
	for _, j := range f.Jobs[:min(n, len(f.Jobs))] {
		row := slices.Repeat([]byte{record.None}, len(places))
		for _, c := range f.cells[j.Name] {
			row[places[f.hosts[int64(c>>8)]]] = byte(c & 0xff)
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
