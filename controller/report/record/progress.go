package record

import (
	"bytes"
	"slices"
	"sync"
	"time"
)

// Progress is the state of a task that has not ended. It is only for display: the Outcomes lines
// have the results.
type Progress struct {
	Task uint64 `json:"task"`
	// Total is the number of hosts that the task runs on, or 0 if that is not known in advance.
	Total int `json:"total,omitempty"`
	// Hosts has a character for each host of the play: its outcome, None, or "r" while it runs a
	// task. With the strategy free, that may be an earlier task.
	Hosts string `json:"hosts"`
}

const (
	typeProgress = "progress"
	hostRunning  = 'r'
	// progressDelay is the time from a change to its line, so shorter tasks have none.
	progressDelay = time.Second
)

func (*Progress) kind() string { return typeProgress }

// progressTracker writes the Progress lines of a recorder.
type progressTracker struct {
	write func(Line)

	mu      sync.Mutex // guards what follows, and is held while a line is written
	task    uint64
	total   int
	hosts   []byte
	pending bool // the timer runs
	timer   *time.Timer
}

// start begins a task. With overlapping, hosts may still run earlier tasks.
func (p *progressTracker) start(task uint64, total int, overlapping bool) {
	if !overlapping {
		p.stop()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.task, p.total = task, total
	for i, state := range p.hosts {
		if state != hostRunning {
			p.hosts[i] = None
		}
	}
}

// stop discards the state. No line is written until the next call of set.
func (p *progressTracker) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pending {
		p.timer.Stop()
	}
	p.hosts, p.pending = p.hosts[:0], false
}

// set notes that the host at a place in the play has started a task, or has an outcome.
func (p *progressTracker) set(task uint64, place int, state byte) {
	if place < 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if task != p.task && state != hostRunning {
		state = None
	}
	p.hosts = padded(p.hosts, place+1)
	p.hosts[place] = state

	if p.timer == nil {
		p.timer = time.AfterFunc(progressDelay, p.flush)
	} else if !p.pending {
		p.timer.Reset(progressDelay)
	}
	p.pending = true
}

func (p *progressTracker) flush() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pending {
		p.pending = false
		p.write(&Progress{Task: p.task, Total: p.total, Hosts: string(p.hosts)})
	}
}

// TaskProgress says how far the current task of a run is.
type TaskProgress struct {
	Task        *TaskReport
	Done, Total int      // hosts; see Progress for Total
	Running     []string // the hosts that the run waits for
}

// WithProgress returns a report that also has the outcomes of the unfinished task, and the progress
// of that task. If the run has ended or has not recorded any, it returns r and nil.
func (r *Report) WithProgress() (*Report, *TaskProgress) {
	if r.progress == nil || r.progressTask == nil || r.State != StateRunning || r.Cut {
		return r, nil
	}

	task := *r.progressTask
	task.Outcomes = bytes.Repeat([]byte{None}, len(task.Play.Hosts))
	copy(task.Outcomes, r.progressTask.Outcomes)
	progress := &TaskProgress{Task: &task, Total: r.progress.Total}
	for i := range min(len(r.progress.Hosts), len(task.Outcomes)) {
		if state := r.progress.Hosts[i]; state == hostRunning {
			progress.Running = append(progress.Running, task.Play.Hosts[i])
		} else if Word(state) != "" {
			task.Outcomes[i] = state
			progress.Done++
		}
	}

	report := *r
	report.Tasks = slices.Clone(r.Tasks)
	report.Tasks[task.Number-1] = &task
	return &report, progress
}
