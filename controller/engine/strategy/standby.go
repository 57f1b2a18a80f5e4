package strategy

import (
	"slices"

	"volant/controller/engine/task"
)

// withStandbys returns the hosts that run a task with run_once: the first of the group, whose task
// x is, and in a plan those that may take its place at apply.
func withStandbys(b *batch, x *task.HostTask, group []*host) []*host {
	if b.runner.tasks.Collector() == nil || b.bypassesHostLoop(x.Task.Resolved) {
		return group[:1]
	}
	var later []string
	for _, h := range group[1:] {
		later = append(later, h.name)
	}
	standbys := task.Standbys(x, later)
	return slices.DeleteFunc(slices.Clone(group), func(h *host) bool { return h != group[0] && !standbys[h.name] })
}
