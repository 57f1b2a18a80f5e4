package undo

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/proc"
	"volant/wire"
)

// groupSuffix ends the name of a marker with a groupMarker. The name begins with the ID of the
// group, so a group that reuses an ID replaces the marker.
const groupSuffix = ".group"

const (
	searchEvery = 200 * time.Millisecond // for descendants that have left their group
	maxGroups   = 256                    // of one sub-task at a time
)

// groupMarker says that a run has started a process group. It outlives the agent, like the group.
type groupMarker struct {
	proc.Group
	Log  string `json:"log"`  // see logName
	Time int64  `json:"time"` // Unix nanoseconds
	// Left says that the sub-task has ended normally, and Job that the group is an async job.
	Left bool `json:"left,omitempty"`
	Job  bool `json:"job,omitempty"`
	// Handler says that the sub-task is of a handler.
	Handler bool `json:"handler,omitempty"`
}

func (m *groupMarker) name() string { return strconv.Itoa(m.ID) + groupSuffix }

// Processes notes the process groups of one sub-task in the store, for Store.StopRun.
type Processes struct {
	store *Store
	task  *wire.Task

	mu     sync.Mutex // guards what follows
	dir    *directory
	groups []*groupMarker
	timer  *time.Timer
	ended  bool
}

// Processes returns the Processes of a sub-task that has a Recorder. The caller calls End.
func (s *Store) Processes(task *wire.Task) *Processes { return &Processes{store: s, task: task} }

// Started notes the leader of a new group. As with undo data, the sub-task goes on if that fails.
func (p *Processes) Started(pid int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended {
		return
	}

	if p.dir == nil {
		dir, err := p.store.openDir(true)
		if err != nil {
			return
		}
		p.dir = dir
		p.timer = time.AfterFunc(searchEvery, p.search)
	}
	p.add(proc.GroupOf(pid))
}

func (p *Processes) add(group proc.Group) {
	p.forgetEnded()
	if len(p.groups) == maxGroups {
		return
	}

	m := &groupMarker{Group: group, Log: logName(p.task.Undo.Run, p.task.Undo.Host), Time: time.Now().UnixNano(), Job: p.task.Async > 0}
	m.Handler = p.task.Undo.Handler
	p.groups = append(p.groups, m)
	p.save(m)
}

func (p *Processes) save(m *groupMarker) {
	text, _ := json.Marshal(m) // it has only plain fields
	_ = p.dir.markWith(m.name(), string(text))
}

func (p *Processes) forgetEnded() {
	p.groups = slices.DeleteFunc(p.groups, func(m *groupMarker) bool {
		ended := errors.Is(unix.Kill(-m.ID, 0), unix.ESRCH) && errors.Is(unix.Kill(m.ID, 0), unix.ESRCH)
		if ended {
			_ = p.dir.remove(m.name())
		}
		return ended
	})
}

// search notes the groups that descendants have made, as setsid and timeout do. Once their parent
// has ended, nothing else relates them to the run.
func (p *Processes) search() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended {
		return
	}

	p.forgetEnded()
	for _, m := range slices.Clone(p.groups) {
		for _, child := range proc.Descendants(m.ID) {
			known := slices.ContainsFunc(p.groups, func(m *groupMarker) bool { return m.ID == child.Group })
			if !known && child.Group == child.PID {
				p.add(proc.GroupOf(child.PID))
			}
		}
	}
	p.timer.Reset(searchEvery)
}

// End keeps the markers of the groups that still run. What a module other than a command leaves
// running on purpose is a service, which the module describes.
func (p *Processes) End(canceled bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = true
	if p.dir == nil {
		return
	}
	defer p.dir.close()

	p.timer.Stop()
	p.forgetEnded()
	module := p.task.Module[strings.LastIndexByte(p.task.Module, '.')+1:]
	isCommand := slices.Contains([]string{"command", "shell", "raw"}, module)
	for _, m := range p.groups {
		switch {
		case canceled:
		case isCommand || m.Job:
			m.Left = true
			p.save(m)
		default:
			_ = p.dir.remove(m.name())
		}
	}

	if len(p.groups) > 0 {
		p.dir.runningGroups() // so that markers do not accumulate
	}
}

// runningGroup is a marked group with its present processes.
type runningGroup struct {
	groupMarker
	members []proc.Process
}

// runningGroups returns the marked groups that have processes, and removes the other markers.
func (d *directory) runningGroups() (groups []runningGroup) {
	markers := d.list(groupSuffix)
	if len(markers) == 0 {
		return nil
	}

	all := proc.Processes()
	for _, file := range markers {
		var g runningGroup
		if json.Unmarshal([]byte(d.markedBy(file.name+groupSuffix)), &g.groupMarker) == nil {
			g.members = g.Members(all)
		}

		isAgent := slices.ContainsFunc(g.members, func(p proc.Process) bool { return p.PID == os.Getpid() })
		switch {
		case isAgent: // a task has started it
		case len(g.members) > 0:
			groups = append(groups, g)
		case time.Since(file.modified) > time.Minute: // a newer one may be half written
			_ = d.remove(file.name + groupSuffix)
		}
	}
	return groups
}
