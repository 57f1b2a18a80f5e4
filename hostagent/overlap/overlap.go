// Package overlap keeps two runs of one job apart on a host, also after a process was killed.
//
// Each session lists in a file the processes that work on its sub-tasks: the agent, a become
// worker, the programs of a module, and polled async jobs. The file outlives all of them. The next
// run of the job reads it, and is refused for as long as one of those processes exists.
package overlap

import (
	"fmt"
	"os"
	"slices"
	"sync"

	"volant/stage"
	"volant/wire"
)

// Run is the part that one session has in a run of a job. A nil Run is that of a session without a
// job, for which all methods do nothing. The methods may be called concurrently.
type Run struct {
	dir directory
	job wire.JobRun

	mu    sync.Mutex // guards what follows
	clear bool       // no earlier run has a task on the host
	list  *list      // nil until a process is noted
	err   error      // why a process could not be noted
	jobs  map[string]int
	left  []int // slots of programs that have outlived their sub-task
}

// New returns the Run of a session, or nil if job is nil or parent is empty. The lists are in a
// subdirectory of parent, which exists only while it has one. The caller calls Close.
func New(parent string, job *wire.JobRun) *Run {
	if job == nil || parent == "" {
		return nil
	}
	return &Run{dir: directoryIn(parent), job: *job, clear: job.Undo, jobs: map[string]int{}}
}

// Admit returns an error that names the task of another run if this one has to wait for it.
func (r *Run) Admit() error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.clear { // a run that has ended starts no further task
		return nil
	}

	for _, other := range r.dir.inProgress() {
		if conflict(&r.job, &other.Run) {
			return fmt.Errorf("a task of request %d is still running (process %d)", other.Run.Request, other.pid)
		}
	}
	r.clear = true
	return nil
}

// conflict reports whether two runs must not have tasks on one host at the same time. Slices may
// both delegate to a load balancer, for example, and must not wait for each other there.
func conflict(a, b *wire.JobRun) bool {
	sideBySide := slices.Contains(a.Beside, b.Request) || slices.Contains(b.Beside, a.Request)
	return a.Job == b.Job && a.ID != b.ID && !sideBySide
}

// note adds a process to the list and returns its slot, or noSlot. The caller holds mu.
//
// A sub-task runs even if that fails, because it may be what frees a full disk.
func (r *Run) note(pid int, kind processKind) int {
	if r.list == nil {
		list, err := r.dir.create(header{Run: r.job, Boot: stage.BootID()})
		if err != nil {
			r.err = err
			return noSlot
		}
		r.list = list
	}

	slot, err := r.list.add(newProcess(pid, kind))
	if err != nil {
		r.err = err
	}
	return slot
}

// JobEnded says that a polled async job has finished. What it has left running is no longer a task.
func (r *Run) JobEnded(id string) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if slot, ok := r.jobs[id]; ok {
		r.list.remove(slot)
		delete(r.jobs, id)
	}
}

// Close removes the list, unless one of its processes still exists. It returns an error if a
// process could not be noted. All sub-tasks have ended.
func (r *Run) Close() error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.list != nil {
		r.list.close()
		r.dir.removeIfEmpty()
	}
	if r.err != nil {
		return fmt.Errorf("noting a process in %s: %w", r.dir, r.err)
	}
	return nil
}

// Task notes the processes of one sub-task. A nil Task does nothing.
type Task struct {
	run      *Run
	own      []int // slots of the agent and its workers; guarded by run.mu
	programs []int // guarded by run.mu
}

// Begin notes that this process starts a sub-task. The caller calls End.
func (r *Run) Begin() *Task {
	if r == nil {
		return nil
	}
	t := &Task{run: r}
	t.Worker(os.Getpid())
	return t
}

// Worker notes a process that runs the sub-task, and would finish it if the agent were killed.
func (t *Task) Worker(pid int) {
	if t == nil {
		return
	}
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	t.own = append(t.own, t.run.note(pid, plain))
}

// Program notes a program or a Python module that the sub-task waits for.
func (t *Task) Program(pid int) {
	if t == nil {
		return
	}
	r := t.run
	r.mu.Lock()
	defer r.mu.Unlock()
	t.programs = append(r.dropEnded(t.programs), r.note(pid, plain))
}

// Job notes the supervisor of a polled async job, which outlives the sub-task.
func (t *Task) Job(id string, pid int) {
	if t == nil {
		return
	}
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	t.run.jobs[id] = t.run.note(pid, supervisor)
}

// End says that the sub-task has ended. Its programs stay listed if they still run, as they do
// after their worker was killed.
func (t *Task) End() {
	if t == nil {
		return
	}
	r := t.run
	r.mu.Lock()
	defer r.mu.Unlock()
	r.left = r.dropEnded(append(r.left, t.programs...))
	for _, slot := range t.own {
		r.list.remove(slot)
	}
}

// dropEnded frees the slots whose process has ended, and returns the others. The caller holds mu.
func (r *Run) dropEnded(slots []int) []int {
	return slices.DeleteFunc(slots, func(slot int) bool {
		if slot != noSlot && r.list.slots[slot].exists() {
			return false
		}
		r.list.remove(slot)
		return true
	})
}
