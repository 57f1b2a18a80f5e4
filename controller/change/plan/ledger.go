package plan

import (
	"maps"
	"slices"

	"volant/controller/report/record"
)

// Ledger tracks the follow-up work of changes until it is done, so that it survives a failed apply.
//
// A later run finds the changes made, and would skip that work. So when it reaches a task whose
// work is still due, the task notifies those handlers again, and its registered result says changed.
// Package strategy does that. A Ledger is not safe for concurrent use.
type Ledger struct {
	// Write receives the lines for the run's record. It is nil in a check run.
	Write func(record.Line)

	hosts      map[string]*HostLedger
	planning   bool
	unplanned  bool     // the run neither makes nor applies a plan
	progressed []string // the hosts whose state has changed since the last Flush
}

// NewLedger returns an empty Ledger.
func NewLedger() *Ledger { return &Ledger{hosts: map[string]*HostLedger{}} }

// HostLedger is the part of a Ledger for one host.
type HostLedger struct {
	ledger    *Ledger
	name      string
	followUps []*followUp
	running   string             // the task that has started and has not succeeded
	ran       map[[2]string]bool // play and handler

	expected []record.FollowUp // see FollowUps
	possible []record.FollowUp // those of expected that may change something

	// These are only for making a plan.
	carried  []record.FollowUp
	sources  map[string][]int // by variable: the places in expected of the results that it is made of
	replayed map[string]bool  // the IDs of the handlers that were due
}

type followUp struct {
	record.FollowUp
	earlier bool     // an earlier run left it
	planned bool     // check mode found the task's change
	reached bool     // this run has passed its task
	readers []string // those that have not completed
}

// Host returns the ledger of a host.
func (l *Ledger) Host(name string) *HostLedger {
	h := l.hosts[name]
	if h == nil {
		h = &HostLedger{ledger: l, name: name, ran: map[[2]string]bool{}, sources: map[string][]int{}, replayed: map[string]bool{}}
		l.hosts[name] = h
	}
	return h
}

// Planning reports whether the run makes a new plan.
func (l *Ledger) Planning() bool { return l.planning }

// Unplanned reports whether the run neither makes nor applies a plan.
func (l *Ledger) Unplanned() bool { return l.unplanned }

// Hosts returns the sorted names of the hosts.
func (l *Ledger) Hosts() []string { return slices.Sorted(maps.Keys(l.hosts)) }

// Record writes the state of hosts. Unless it is final, it includes every change that the plan
// allows, since a run that is killed cannot record the changes that it has just made.
func (l *Ledger) Record(final bool, hosts ...string) {
	if l.Write == nil {
		return
	}
	lines := l.group(hosts, func(h *HostLedger) (state []record.FollowUp) {
		for _, f := range h.followUps {
			state = append(state, f.FollowUp)
		}
		for _, f := range h.possible {
			if (!final || f.Task == h.running) && h.find(f.Task) == nil {
				state = append(state, f)
			}
		}
		return state
	})
	for _, line := range lines {
		l.Write(line)
	}
}

// Flush records the hosts whose state has changed. l may be nil.
func (l *Ledger) Flush() {
	if l != nil && len(l.progressed) > 0 {
		l.Record(false, union(l.progressed, nil)...)
		l.progressed = nil
	}
}

func (h *HostLedger) inherit(f record.FollowUp) {
	f.Handlers = slices.Clone(f.Handlers)
	h.followUps = append(h.followUps, &followUp{FollowUp: f, earlier: true})
}

func (h *HostLedger) find(task string) *followUp {
	for _, f := range h.followUps {
		if f.Task == task {
			return f
		}
	}
	return nil
}

func (h *HostLedger) reach(f *followUp, task string) {
	f.reached = true
	if i := slices.IndexFunc(h.expected, func(e record.FollowUp) bool { return e.Task == task }); i >= 0 {
		f.readers = slices.Clone(h.expected[i].Readers)
	}
}

func union(list, more []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(list, more))))
}
