package runindex

import (
	"context"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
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
