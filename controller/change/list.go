package change

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"volant/controller/record"
	"volant/wire"
)

// maxListedSteps bounds the memory of a Listing, since a record may come from elsewhere.
const maxListedSteps = 5_000_000

// Listing is what a run changed.
type Listing struct {
	// Tracked is false for the run of a release that did not record changes.
	Tracked bool
	// Incomplete says why the record may lack changes, such as a killed controller. Every host with
	// Logins may then have changes that only its store knows.
	Incomplete string
	// Hosts are those with Steps or Logins, sorted by name.
	Hosts []*Host
}

// Host is what a run changed on one host.
type Host struct {
	Name  string
	Steps []Step // in order; none if the record has no change of the host
	// Logins are the ways in which the run reached the host, in order of first use.
	Logins []Login
}

// Login is one way in which a run reached a host.
type Login struct {
	record.Login
	Address string // empty if it is the host's name, or if Untrusted
}

// Step is what one task, or one item of its loop, changed.
type Step struct {
	Task string `json:"task"`
	Path string `json:"path,omitempty"` // FILE:LINE
	User string `json:"user,omitempty"` // the become user; empty for the login user
	// Changes may be shared with other steps and must not be modified.
	Changes     []wire.Change `json:"changes,omitempty"`
	Omitted     int           `json:"omitted,omitempty"`      // further changes that only the host's store has
	NotUndoable string        `json:"not_undoable,omitempty"` // why the task left no undo data
	Private     bool          `json:"no_log,omitempty"`       // the changes have no names

	id      uint64 // of the task
	process int    // counts the times that the run was resumed
}

// Count is the number of changes by how they are reversed. A task without undo data counts as one
// change that is not reversible.
type Count struct {
	Exact   int `json:"exact"`
	Counter int `json:"counter_action"`
	None    int `json:"not_reversible"`
	Omitted int `json:"omitted,omitempty"`
}

// Count counts the changes of the host.
func (h *Host) Count() (n Count) {
	for _, s := range h.Steps {
		n.Omitted += s.Omitted
		if s.NotUndoable != "" {
			n.None++
		}
		for _, c := range s.Changes {
			switch c.Reversal {
			case wire.ReversalExact:
				n.Exact++
			case wire.ReversalCounter:
				n.Counter++
			default:
				n.None++
			}
		}
	}
	return n
}

// List reads the changes from the record at path. Its texts are bounded, but come from hosts:
// escape them for display.
func List(path string) (*Listing, error) {
	r, err := record.Open(path)
	if err != nil {
		return nil, err
	}
	defer r.Close() //nolint:errcheck // only read
	running := r.Writing()
	l := &lister{hosts: map[string]*Host{}, tasks: map[taskKey]*record.Task{}, sets: map[int][]wire.Change{}, process: -1, ended: true}
	for {
		line, err := r.NextChange()
		if err != nil {
			return nil, err
		}
		if line == nil {
			return l.finish(running), nil
		}
		if l.add(line); l.size > maxListedSteps {
			return nil, errors.New("the run has too many changes to list")
		}
	}
}

// taskKey names a task: each process of a resumed run numbers them again.
type taskKey struct {
	process int
	id      uint64
}

type lister struct {
	Listing
	hosts   map[string]*Host
	tasks   map[taskKey]*record.Task
	sets    map[int][]wire.Change
	process int
	ended   bool // the current process wrote its End
	started bool // the run got as far as its inventory
	size    int
}

const killed = "the controller stopped before the run ended, so its last changes may be missing"

func (l *lister) host(name string) *Host {
	if l.hosts[name] == nil {
		l.hosts[name] = &Host{Name: name}
	}
	l.size++
	return l.hosts[name]
}

func (l *lister) add(line record.Line) {
	switch line := line.(type) {
	case *record.Run:
		if !l.ended {
			l.Incomplete = killed
		}
		l.process, l.ended = l.process+1, false
	case *record.Hosts:
		if l.started && l.Tracked != (line.Undo != "") {
			l.Incomplete = "a part of the run used a release that does not record changes"
		}
		l.started, l.Tracked = true, l.Tracked || line.Undo != ""
	case *record.Task:
		l.size++
		l.tasks[taskKey{l.process, line.ID}] = &record.Task{Name: line.Name, Path: line.Path}
	case *record.Logins:
		l.Tracked = true
		for i, name := range line.Hosts {
			login := Login{Login: line.Login}
			if i < len(line.Addresses) {
				login.Address = line.Addresses[i]
			}
			if h := l.host(name); l.process == 0 || !slices.Contains(h.Logins, login) {
				h.Logins = append(h.Logins, login)
			}
		}
	case *record.Changes:
		l.Tracked = true
		l.step(line)
	case *record.End:
		if l.ended = true; line.Lost > 0 {
			l.Incomplete = "a part of the record could not be written"
		}
	}
}

func (l *lister) step(line *record.Changes) {
	line.Bound()
	l.size += len(line.Changes)
	switch {
	case line.Set == 0:
	case len(line.Changes) > 0:
		l.sets[line.Set] = line.Changes
	default:
		if line.Changes = l.sets[line.Set]; line.Changes == nil {
			l.Incomplete = "a part of the record is missing"
		}
	}
	h := l.host(line.Host)
	h.Steps = append(h.Steps, Step{
		User: line.User, Changes: line.Changes, Omitted: line.Omitted, NotUndoable: line.NotUndoable, Private: line.Private,
		id: line.Task, process: l.process,
	})
}

func (l *lister) finish(running bool) *Listing {
	switch {
	case running:
		l.Incomplete = "the run is still in progress"
	case !l.ended:
		l.Incomplete = killed
	}
	l.Tracked = l.Tracked || !l.started // it changed nothing
	l.Hosts = slices.SortedFunc(maps.Values(l.hosts), func(a, b *Host) int { return cmp.Compare(a.Name, b.Name) })
	for _, h := range l.Hosts {
		for i := range h.Steps {
			s := &h.Steps[i]
			if t := l.tasks[taskKey{s.process, s.id}]; t != nil {
				s.Task, s.Path = t.Name, t.Path
			}
		}
	}
	return &l.Listing
}
