package plan

import (
	"cmp"
	"encoding/json"
	"slices"

	"volant/controller/report/record"
)

// FollowUps is the part of a plan about the work that follows changes: handlers, and tasks whose
// condition tests a registered result.
type FollowUps struct {
	// Due is what earlier applies left undone. The plan includes that work.
	Due []*record.Due `json:"due,omitempty"`
	// Expected is what the tasks of the plan will or may cause.
	Expected []*record.Due `json:"expected,omitempty"`
}

// NewPlanningLedger returns the Ledger of a run that makes a plan. earlier is the result of record.LatestDue.
func NewPlanningLedger(earlier map[string]*record.Due) *Ledger {
	l := NewLedger()
	l.planning = true
	for host, state := range earlier {
		h := l.Host(host)
		for _, f := range state.FollowUps {
			f.Task, f.Run = "", cmp.Or(f.Run, state.Run) // the ID may be that of another task by now
			if len(f.Handlers) > 0 || f.Registered {
				h.carried = append(h.carried, f)
				h.inherit(f)
			}
		}
	}
	return l
}

// NewUnplannedLedger returns the Ledger of a run without a plan. It has only handlers: which tasks
// test a registered result is unknown, and those that have completed must not run again.
func NewUnplannedLedger(earlier map[string]*record.Due) *Ledger {
	l := NewLedger()
	l.unplanned = true
	for host, state := range earlier {
		for _, f := range state.FollowUps {
			f.Task = "" // the ID may be that of another task by now
			f.Run = cmp.Or(f.Run, state.Run)
			f.Registered = false
			if len(f.Handlers) > 0 {
				l.Host(host).inherit(f)
			}
		}
	}
	return l
}

// Save completes the plan that the run has made.
func (l *Ledger) Save(p *Plan) {
	p.FollowUps = FollowUps{
		Due:      l.group(p.Report.Hosts, func(h *HostLedger) []record.FollowUp { return h.carried }),
		Expected: l.group(p.Report.Hosts, func(h *HostLedger) []record.FollowUp { return h.expected }),
	}
	for i := range p.Report.Entries {
		e := &p.Report.Entries[i]
		if e.Task.Handler && slices.ContainsFunc(e.Hosts, func(host string) bool { return l.Host(host).replayed[e.Task.ID] }) {
			e.Caveat = "due since an earlier apply"
		}
	}
}

// Follow prepares the ledger for a run that is held to a plan. With partial, the run continues the
// applies of that plan, whose state is earlier as far as records show it.
func (l *Ledger) Follow(h *Hold, partial bool, earlier map[string]*record.Due) {
	due, expected := byHost(h.Plan.FollowUps.Due), byHost(h.Plan.FollowUps.Expected)
	for _, host := range h.Plan.Report.Hosts {
		if !h.Covers(host) {
			continue
		}
		own, bindings, start := l.Host(host), h.bindings[host], due[host]
		own.expected = expected[host]
		recorded := partial && earlier[host] != nil
		if recorded {
			start = earlier[host].FollowUps
		}
		for _, f := range start {
			own.inherit(f)
		}
		for _, f := range own.expected {
			acts := slices.ContainsFunc(bindings[f.Task], func(b *Binding) bool { return !b.ReadsOnly })
			if !acts && len(f.Handlers) == 0 || h.failed[host] {
				continue
			}
			f.Uncertain, f.Readers = true, nil
			own.possible = append(own.possible, f)
			// Another controller may have made a change that the records do not show.
			certain := slices.ContainsFunc(bindings[f.Task], func(b *Binding) bool { return b.Class == ClassChange })
			if partial && (certain || !recorded) && own.find(f.Task) == nil {
				own.inherit(f)
			}
			if found := own.find(f.Task); found != nil {
				found.planned = certain
			}
		}
	}
}

func byHost(lines []*record.Due) map[string][]record.FollowUp {
	hosts := map[string][]record.FollowUp{}
	for _, line := range lines {
		if line == nil {
			continue
		}
		for _, host := range line.Hosts {
			hosts[host] = line.FollowUps
		}
	}
	return hosts
}

// group returns one line for each distinct list of the hosts.
func (l *Ledger) group(hosts []string, list func(*HostLedger) []record.FollowUp) (lines []*record.Due) {
	same := map[string]*record.Due{}
	for _, host := range hosts {
		followUps := list(l.Host(host))
		key, _ := json.Marshal(followUps) // it has only strings and booleans
		line := same[string(key)]
		if line == nil {
			line = &record.Due{FollowUps: followUps}
			same[string(key)], lines = line, append(lines, line)
		}
		line.Hosts = append(line.Hosts, host)
	}
	return lines
}

// NotifiedEarlier notes that an earlier apply has notified a handler with these names.
func (c *Collector) NotifiedEarlier(host string, names ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.host(host)
	h.notified = append(h.notified, names...)
}
