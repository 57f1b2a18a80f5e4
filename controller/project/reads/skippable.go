package reads

import "slices"

// isSkippable reports whether a run that skips Options.SkippableTags would leave out a task.
func (t *Tracker) isSkippable(task Task) bool {
	implied := "tagged"
	if len(task.Tags) == 0 {
		implied = "untagged"
	}
	hasTag := slices.ContainsFunc(t.opt.SkippableTags, func(tag string) bool { return tag == implied || slices.Contains(task.Tags, tag) })

	// The tasks of a dynamic include do not inherit its tags, but are left out with it.
	return hasTag || slices.ContainsFunc(task.Includes, func(key any) bool {
		_, skippable := t.storedBySkippable.Load(key)
		return skippable
	})
}

// addSkippable notes what a task has read for which isSkippable holds.
func (t *Tracker) addSkippable(s *Set, task Task) {
	t.skippable.inherit(s)
	for _, key := range task.Stores {
		t.storedBySkippable.Store(key, true)
	}
}

// Skippable returns what the tasks with Options.SkippableTags have read on any host. Call it after
// the tasks have ended.
func (t *Tracker) Skippable() []Input { return t.inputsOf(t.skippable) }

func (t *Tracker) inputsOf(s *Set) (read []Input) {
	inputs := t.known()
	for id := range s.read.names.all() {
		read = append(read, inputs[id])
	}
	return read
}
