package compare

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
)

// Trace notes which plays, tasks and includes a run of Volant reaches on which hosts. It is a
// callback of that run.
type Trace struct {
	mu      sync.Mutex     // guards what follows
	books   [][]*playTrace // by playbook, the plays that started
	current *playTrace
	// stopped are the hosts that became unreachable or failed at an include.
	stopped hostSet
	started bool // a task of a file has started
	ended   int  // the playbooks that ran to their end
}

// playTrace is the part of a trace for one play. The keys of its maps are from useOf.
type playTrace struct {
	source   any
	hosts    []string
	total    int    // the hosts of all batches, if there are several
	first    string // the first task of the run, if this play has it
	reached  map[string]hostSet
	included map[string][]*inclusion
}

// inclusion is one file or role that an include statement has loaded for some hosts.
type inclusion struct {
	compile.Inclusion
	hosts hostSet
}

type hostSet map[string]bool

// NewTrace returns an empty trace.
func NewTrace() *Trace { return &Trace{stopped: hostSet{}} }

// Event implements events.Callback.
func (t *Trace) Event(e events.Event) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch e := e.(type) {
	case events.PlaybookStart:
		t.books = append(t.books, nil)
	case events.PlayStart:
		t.startBatch(e.Play)
	case events.TaskStart:
		if task, ok := e.Task.Source.(*playbook.Task); ok && isWritten(task) && !t.started {
			t.started, t.current.first = true, useOf(task)
		}
	case events.HostStart:
		if task, ok := e.Task.Source.(*playbook.Task); ok {
			use := useOf(task)
			if t.current.reached[use] == nil {
				t.current.reached[use] = hostSet{}
			}
			t.current.reached[use][e.Host] = true
		}
	case events.Result:
		lost := e.Status == events.Unreachable && !e.Task.IgnoreUnreachable
		failedInclude := e.Status == events.Failed && e.Task.Include
		if lost || failedInclude {
			t.stopped[e.Host] = true
		}
	case events.StatsReady:
		t.ended++
	}
}

func (t *Trace) startBatch(p *events.Play) {
	if t.current == nil || t.current.source != p.Source {
		t.current = &playTrace{source: p.Source, reached: map[string]hostSet{}, included: map[string][]*inclusion{}}
		last := len(t.books) - 1
		t.books[last] = append(t.books[last], t.current)
	}
	t.current.hosts = append(t.current.hosts, p.Hosts...)
	t.current.total = p.Total
}

// Included is the compile.Options.Included of the run.
func (t *Trace) Included(inc compile.Inclusion) {
	t.mu.Lock()
	defer t.mu.Unlock()
	use := useOf(inc.At.Task)
	known := t.current.included[use]
	i := slices.IndexFunc(known, func(other *inclusion) bool { return targetOf(other.Inclusion) == targetOf(inc) })
	if i < 0 {
		i, known = len(known), append(known, &inclusion{Inclusion: inc, hosts: hostSet{}})
		t.current.included[use] = known
	}
	for _, host := range inc.Hosts {
		known[i].hosts[host] = true
	}
}

// targetOf identifies what an inclusion loads.
func targetOf(inc compile.Inclusion) string { return fmt.Sprint(inc.File, "\x00", inc.Role, inc.From) }

// tasksOf identifies the tasks that an inclusion loads.
func tasksOf(inc compile.Inclusion) string {
	return inc.File + "\x00" + inc.Role + "\x00" + inc.From["tasks"]
}

// isWritten reports whether a file has the task.
func isWritten(t *playbook.Task) bool { return !t.Implicit && t.Pos.File != "" }

// useOf identifies one use of a task in a play, by its position and those of the includes and
// imports above it. A handler has one use, however often its role is included.
func useOf(t *playbook.Task) string {
	var use strings.Builder
	use.WriteString(evidence.Path(t.Pos))
	for parent := t.Parent; parent != nil; {
		switch p := parent.(type) {
		case *playbook.Block:
			if p == nil {
				return use.String()
			}
			parent = p.Parent
		case *playbook.Task:
			if p == nil || p.Handler != t.Handler {
				return use.String()
			}
			use.WriteString("\x00" + evidence.Path(p.Pos))
			parent = p.Parent
		}
	}
	return use.String()
}
