package change

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/wire"
)

// maxWeight bounds the bytes of a Listing, since a record may come from elsewhere. Steps may use
// three quarters, so that the hosts and logins of a very large run are still complete.
const maxWeight = 512 << 20

// Listing is what a run changed.
type Listing struct {
	// Tracked is false for the run of a release that did not record changes.
	Tracked bool
	// Incomplete says why the record may lack changes, such as a killed controller. Every host with
	// Logins may then have changes that only its store knows.
	Incomplete string
	// Killed says that Incomplete is only for the missing end of the run.
	Killed bool
	// Hosts are those with Steps or Logins, sorted by name.
	Hosts []*Host
	// Batches has the hosts of each batch of each play, in order.
	Batches [][]string

	serial []bool // for each of Batches, whether serial divided its play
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
	OffHost     bool          `json:"-"`                      // see record.Changes
	Action      string        `json:"-"`                      // of the task, as written
	Command     string        `json:"-"`                      // see record.Changes
	ReadsOnly   bool          `json:"-"`
	Place       Place         `json:"-"`

	batch    int    // its position in Listing.Batches, starting at 1
	throttle int    // on how many hosts its task ran at once; 0 for all
	id       uint64 // of the task
	order    int    // its position among the steps of all hosts
	process  int    // counts the times that the run was resumed
}

// Place tells apart tasks that have the same name and no line number, as in a JSON playbook. It is
// the same in each batch of a play, and zero for other tasks.
type Place struct {
	Play, Pattern string
	Occurrence    int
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
	l := newLister()
	for {
		line, err := r.NextChange()
		if err != nil {
			return nil, err
		}
		if line == nil {
			return l.finish(running), nil
		}
		l.add(line)
		if l.weight > maxWeight {
			return nil, errors.New("the run has too many hosts and tasks to list its changes")
		}
	}
}

// taskKey names a task: each process of a resumed run numbers them again.
type taskKey struct {
	process int
	id      uint64
}

// listedTask is what steps take from their task.
type listedTask struct {
	name, path, action string
	throttle, batch    int
	place              Place
}

type lister struct {
	Listing
	steps   int
	hosts   map[string]*Host
	tasks   map[taskKey]listedTask
	sets    map[int][]wire.Change
	process int
	ended   bool // the current process wrote its End
	started bool // the run got as far as its inventory
	weight  int

	play        Place             // of the current batch, without an occurrence
	occurrences map[[2]string]int // in that batch, by the path and name of a task
}

func newLister() *lister {
	return &lister{
		hosts: map[string]*Host{}, tasks: map[taskKey]listedTask{}, sets: map[int][]wire.Change{},
		occurrences: map[[2]string]int{}, process: -1, ended: true,
	}
}

// killed is Listing.Incomplete for a run that did not write its end.
const killed = "the controller stopped before the run ended, so its last changes may be missing"

func (l *lister) host(name string) *Host {
	if l.hosts[name] == nil {
		l.hosts[name] = &Host{Name: name}
		l.weight += 150 + len(name)
	}
	return l.hosts[name]
}

func (l *lister) add(line record.Line) {
	switch line := line.(type) {
	case *record.Run:
		if !l.ended {
			l.Incomplete, l.Killed = killed, true
		}
		l.process, l.ended = l.process+1, false
	case *record.Hosts:
		if l.started && l.Tracked != (line.Undo != "") {
			l.Incomplete, l.Killed = "a part of the run used a release that does not record changes", false
		}
		l.started, l.Tracked = true, l.Tracked || line.Undo != ""
	case *record.Play:
		l.play = Place{Play: line.Name, Pattern: line.Pattern}
		l.weight += len(line.Name) + len(line.Pattern)
		clear(l.occurrences)
		l.Batches, l.weight = append(l.Batches, line.Hosts), l.weight+24
		l.serial = append(l.serial, line.Total > 0)
		for _, name := range line.Hosts {
			l.weight += 16 + len(name)
		}
	case *record.Task:
		l.task(line)
	case *record.Logins:
		l.Tracked = true
		l.weight += len(line.Connection + line.User + line.KeyFile + line.BecomeMethod + line.BecomeUser + line.BecomeExe + line.BecomeFlags + line.NotUndoable)
		for i, name := range line.Hosts {
			login := Login{Login: line.Login}
			if i < len(line.Addresses) {
				login.Address = line.Addresses[i]
			}
			if h := l.host(name); !slices.Contains(h.Logins[:min(len(h.Logins), 100)], login) { // a resumed run repeats them
				h.Logins = append(h.Logins, login)
				l.weight += 200 + len(login.Address)
			}
		}
	case *record.Changes:
		l.Tracked = true
		l.step(line)
	case *record.End:
		l.ended = true
		if line.Lost > 0 {
			l.Incomplete, l.Killed = "a part of the record could not be written", false
		}
	}
}

func (l *lister) task(line *record.Task) {
	l.weight += 120 + len(line.Name) + len(line.Path) + len(line.Action)
	throttle := max(line.Throttle, 0)
	if line.Loop && line.Delegate != "" { // it may visit hosts one by one
		throttle = 1
	}

	key := taskKey{l.process, line.ID}
	earlier, known := l.tasks[key]
	place := earlier.place
	counted := known && earlier.batch == len(l.Batches)
	if !counted && strings.HasSuffix(line.Path, ":0") {
		name := [2]string{line.Path, line.Name}
		l.occurrences[name]++
		place = l.play
		place.Occurrence = l.occurrences[name]
	}
	l.tasks[key] = listedTask{line.Name, line.Path, line.Action, throttle, len(l.Batches), place}
}

func (l *lister) step(line *record.Changes) {
	h := l.host(line.Host)
	if l.weight > maxWeight/4*3 {
		l.Incomplete, l.Killed = "the run has too many changes to list them all", false
		return
	}
	l.weight += 150 + len(line.User) + len(line.NotUndoable) + len(line.Command)
	for _, c := range line.Changes {
		l.weight += 120 + len(c.Name) + len(c.Before) + len(c.After) + len(c.Note)
	}
	switch {
	case line.Set == 0:
	case len(line.Changes) > 0:
		l.sets[line.Set] = line.Changes
	default:
		if line.Changes = l.sets[line.Set]; line.Changes == nil {
			l.Incomplete, l.Killed = "a part of the record is missing", false
		}
	}
	l.steps++
	h.Steps = append(h.Steps, Step{
		User: line.User, Changes: line.Changes, Omitted: line.Omitted, NotUndoable: line.NotUndoable, Private: line.Private,
		Command: line.Command, ReadsOnly: line.ReadsOnly, OffHost: line.OffHost,
		batch: len(l.Batches), id: line.Task, order: l.steps, process: l.process,
	})
}

func (l *lister) finish(running bool) *Listing {
	switch {
	case running:
		l.Incomplete, l.Killed = "the run is still in progress", false
	case !l.ended, l.process < 0:
		l.Incomplete, l.Killed = killed, true
	}
	l.Tracked = l.Tracked || !l.started // it changed nothing
	l.Hosts = slices.SortedFunc(maps.Values(l.hosts), func(a, b *Host) int { return cmp.Compare(a.Name, b.Name) })
	for _, h := range l.Hosts {
		for i := range h.Steps {
			s := &h.Steps[i]
			t := l.tasks[taskKey{s.process, s.id}]
			s.Task, s.Path, s.Action, s.throttle = t.name, t.path, t.action, t.throttle
			s.Place = t.place
		}
		// A resumed run reports the item that was in progress again, from its journal.
		h.Steps = slices.CompactFunc(h.Steps, func(a, b Step) bool {
			return a.process != b.process && a.Path == b.Path && a.User == b.User && a.NotUndoable == b.NotUndoable && slices.Equal(a.Changes, b.Changes)
		})
	}
	return &l.Listing
}
