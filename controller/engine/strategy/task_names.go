package strategy

import "volant/controller/project/lang/playbook"

// taskNames are the names of tasks as they were rendered first: a task keeps
// that name for all hosts and batches of its play, as with ansible-core.
type taskNames map[*playbook.Task]string

// of is the name of a task, as written where it was not rendered yet.
func (n taskNames) of(t *playbook.Task) (name string, rendered bool) {
	if name, ok := n[t]; ok {
		return name, true
	}
	return t.RawName(), false
}

// nextBatch forgets the tasks of roles, which each batch loads again.
func (n taskNames) nextBatch() {
	for t := range n {
		if t.Role != nil && !t.Handler {
			delete(n, t)
		}
	}
}
