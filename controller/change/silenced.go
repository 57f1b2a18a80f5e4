package change

import (
	"slices"
	"sync"

	"volant/controller/report/record"
)

// maxSilenced bounds the tasks that wait for one host. One is enough to make the host mixed.
const maxSilenced = 64

// silencedTask ran a program, and has changed_when: false.
type silencedTask struct {
	line    record.Changes
	owner   string
	command func() (line string, readsOnly bool)
}

func (s silencedTask) readsOnly() bool {
	_, reads := s.command()
	return reads
}

// silencedTasks holds such tasks back until the run changes their host. An undo must know of them,
// but a converged run has them too, and has nothing to undo.
type silencedTasks struct {
	mu      sync.Mutex // guards what follows
	waiting map[string][]silencedTask
	changed map[string]bool
}

// add notes a task, and returns it if it is to be recorded now.
func (s *silencedTasks) add(task silencedTask) []silencedTask {
	s.mu.Lock()
	defer s.mu.Unlock()

	host := task.line.Host
	if s.changed[host] {
		return []silencedTask{task}
	}
	if s.waiting == nil {
		s.waiting = map[string][]silencedTask{}
	}
	if len(s.waiting[host]) == maxSilenced {
		return nil
	}

	s.waiting[host] = append(s.waiting[host], task)
	if len(s.waiting[host]) == maxSilenced {
		s.waiting[host] = slices.DeleteFunc(s.waiting[host], silencedTask.readsOnly)
	}
	return nil
}

// hostChanged returns the tasks that have waited for a change of the host.
func (s *silencedTasks) hostChanged(host string) []silencedTask {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.changed == nil {
		s.changed = map[string]bool{}
	}
	s.changed[host] = true

	tasks := s.waiting[host]
	delete(s.waiting, host)
	return tasks
}

// recordSilenced records those of the tasks that may have changed something.
func (t *Tracker) recordSilenced(tasks []silencedTask) {
	for _, task := range tasks {
		if command, readsOnly := task.command(); !readsOnly {
			task.line.Command = command
			t.write(&task.line, task.owner, 0)
		}
	}
}

// onlyReloadsUnits reports whether a task only reloaded systemd's units, as converged runs do too.
func onlyReloadsUnits(l *record.Changes) bool {
	return len(l.Changes) == 1 && record.ReloadsUnits(l.Changes[0])
}
