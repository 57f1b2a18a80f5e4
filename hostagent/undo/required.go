package undo

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/require"
	"volant/wire"
)

// A task that finds its package or file in place leaves no entry in a log, yet its run depends on
// that. So the requirements of a run are collected in memory, and stored when it ends. The runs of
// one playbook between two changes of the host share a file, to which a repetition adds nothing.

const requiredSuffix = ".required"

// Bounds of the requirements in memory, and of their files.
const (
	maxRequirements  = 1 << 14 // of a run
	maxPendingRuns   = 64
	maxRequiredFile  = 512 << 10
	maxRequiredBytes = 4 << 20
)

// playbookID is wire.UndoScope.PlaybookID and PlaybookSum.
type playbookID [2]int64

func playbookOf(s *wire.UndoScope) playbookID { return playbookID{s.PlaybookID, s.PlaybookSum} }

func (p playbookID) known() bool { return p[0] != 0 }

func (p playbookID) same(other playbookID) bool {
	return (p.known() && p[0] == other[0]) || (p[1] != 0 && p[1] == other[1])
}

// requirements are what the tasks of one run asked for.
type requirements struct {
	Run      string        `cbor:"1,keyasint"`
	Playbook playbookID    `cbor:"2,keyasint"`
	Time     int64         `cbor:"3,keyasint"` // of its last task
	Keys     []require.Key `cbor:"4,keyasint"`

	session string
	set     map[require.Key]bool // Keys, until they are stored
}

// pendingRequirements are those that are not stored yet.
type pendingRequirements struct {
	storing sync.Mutex // is held from taking runs until they are stored

	mu   sync.Mutex // guards runs
	runs map[string]*requirements
}

// noteRequirements remembers what a sub-task asks for. One that is read ahead counts when its
// answer has been used.
func (s *Store) noteRequirements(session string, task *wire.Task) {
	scope := task.Undo
	if task.Mode == wire.ModeRead || !playbookOf(scope).known() {
		return
	}
	keys := require.Of(task)
	if len(keys) == 0 {
		return
	}

	s.required.mu.Lock()
	run := s.required.runs[scope.Run]
	if run == nil {
		run = &requirements{Run: scope.Run, Playbook: playbookOf(scope), set: map[require.Key]bool{}}
		s.required.runs[scope.Run] = run
	}
	run.session = session
	run.Time = time.Now().UnixNano()
	for _, key := range keys[:min(len(keys), maxRequirements-len(run.set))] {
		run.set[key] = true
	}
	crowded := len(s.required.runs) > maxPendingRuns
	s.required.mu.Unlock()

	if crowded {
		s.storeRequirements("")
	}
}

// storeRequirements stores the requirements of a session, or of all if it is empty.
func (s *Store) storeRequirements(session string) {
	s.required.storing.Lock()
	defer s.required.storing.Unlock()

	var due []*requirements
	s.required.mu.Lock()
	for id, run := range s.required.runs {
		if session == "" || run.session == session {
			due = append(due, run)
			delete(s.required.runs, id)
		}
	}
	s.required.mu.Unlock()
	if len(due) == 0 {
		return
	}

	d, err := s.openDir(false)
	if err != nil { // then no earlier run can be undone
		return
	}
	defer d.close()
	defer d.lock()()
	for _, run := range due {
		d.addRequirements(run)
	}
}

// addRequirements stores what no run of the same playbook has required since the host last changed.
// The caller holds the lock.
func (d *directory) addRequirements(run *requirements) {
	logs := d.list(logSuffix)
	if len(logs) == 0 {
		return
	}

	latest := logs[len(logs)-1]
	name := logName(latest.name, fmt.Sprint(run.Playbook)) + requiredSuffix
	stored := d.readRequirements(name)
	for _, earlier := range stored {
		if earlier.Time > latest.modified.UnixNano() {
			for _, key := range earlier.Keys {
				delete(run.set, key)
			}
		}
	}
	if len(run.set) == 0 {
		return
	}

	run.Keys = slices.Sorted(maps.Keys(run.set))
	stored = append(stored, *run)
	content := encode(stored)
	for len(content) > maxRequiredFile {
		stored = stored[1:]
		content = encode(stored)
	}
	d.replaceRequirements(name, content)
	d.pruneRequirements()
}

// replaceRequirements keeps the old file if the disk has no room for the new one.
func (d *directory) replaceRequirements(name string, content []byte) {
	const temporary = "new" + requiredSuffix
	f, err := d.open(temporary, unix.O_WRONLY|unix.O_CREAT|unix.O_TRUNC)
	if err != nil {
		return
	}
	_, err = f.Write(content)
	if f.Close() != nil || err != nil || unix.Renameat(d.fd, temporary, d.fd, name) != nil {
		_ = d.remove(temporary)
	}
}

// readRequirements returns nothing for a file that is missing or damaged.
func (d *directory) readRequirements(name string) (runs []requirements) {
	f, err := d.open(name, unix.O_RDONLY)
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // only read

	content, err := io.ReadAll(io.LimitReader(f, maxRequiredFile))
	if err != nil || decoder().Unmarshal(content, &runs) != nil {
		return nil
	}
	return runs
}

// pruneRequirements removes the files that are older than every log, and the oldest ones beyond the
// size limit. The caller holds the lock.
func (d *directory) pruneRequirements() {
	const block = 4 << 10
	names := d.names()
	logs := d.stat(names, logSuffix)

	var size int64
	for _, f := range slices.Backward(d.stat(names, requiredSuffix)) {
		size += max(f.size, block)
		if len(logs) == 0 || f.modified.Before(logs[0].modified) || size > maxRequiredBytes {
			_ = d.remove(f.name + requiredSuffix)
		}
	}
}
