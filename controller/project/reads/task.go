package reads

import "slices"

// Task describes a task that has ended on a host.
type Task struct {
	// Stores are the variables that it has set, or would have set under another condition. An
	// include also has a comparable key of its own here.
	Stores []any
	// Includes are the keys of the includes around it.
	Includes []any
	// Tags include those that it inherits.
	Tags []string
	// FactsFor are the other hosts for which it has set variables. "" stands for all.
	FactsFor []string
	// Unevaluated says that check mode has not shown what the task would do.
	Unevaluated bool
	// Failed includes failures that are ignored or rescued.
	Failed bool
	// Handler is its key for DefineHandler if it only runs when it is notified, or when another
	// task has changed something.
	Handler any
	// Computes says that it does nothing but set variables.
	Computes bool
}

// Begin returns an empty set for a task of a host. The caller passes it to End.
func (t *Tracker) Begin(host string) *Set {
	if t == nil {
		return nil
	}
	return t.newSet(host)
}

// End adds the reads of a task to those of its host.
func (t *Tracker) End(s *Set, task Task) {
	if task.Handler != nil {
		t.setIn(t.handlersOf(s.host), t.descriptionOf(task.Handler), s.host).inherit(s)
	}

	unevaluated := t.opt.Check && task.Unevaluated
	tracksSkippable := len(t.opt.SkippableTags) > 0
	skippable := tracksSkippable && t.isSkippable(task)
	needsOrigins := (t.opt.Check || tracksSkippable) && (unevaluated || skippable || len(task.Stores) > 0)
	if needsOrigins {
		t.addOrigins(s, task.Includes)
	}
	if skippable {
		t.addSkippable(s, task)
	}
	if unevaluated {
		s.mu.Lock()
		s.unevaluated.addAll(&s.read)
		s.mu.Unlock()
	}
	origin := t.Host(s.host)
	origin.noteOutcome(s, task.Failed)
	origin.inherit(s)
	for _, host := range task.FactsFor {
		t.Host(host).DependOn(origin)
	}
	for _, key := range task.Stores {
		stored := t.setIn(&t.stored, key, "")
		if needsOrigins {
			stored.inherit(s)
		}
		if task.Computes {
			t.setIn(&t.computed, key, "").inherit(s)
		}
	}
}

// noteOutcome updates Set.onlyFailed of a host, before it gets the reads of a task that has ended.
func (s *Set) noteOutcome(task *Set, failed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !failed && len(s.onlyFailed) == 0 {
		return
	}
	for id := range task.read.names.all() {
		if !failed {
			s.onlyFailed.remove(id)
		} else if !s.read.names.has(id) {
			s.onlyFailed.add(id)
		}
	}
}

// addOrigins adds to the reads of a task those of its includes, and of the tasks that have set the
// variables that it has read.
func (t *Tracker) addOrigins(s *Set, includes []any) {
	s.mu.Lock()
	ids := slices.Collect(s.read.names.all())
	s.mu.Unlock()
	keys, inputs := slices.Clone(includes), t.known()
	for _, id := range ids {
		if inputs[id].Kind == Variable {
			keys = append(keys, inputs[id].Name)
		}
	}
	for _, key := range keys {
		if v, ok := t.stored.Load(key); ok {
			origin, _ := v.(*Set)
			s.inherit(origin)
		}
	}
}

// Regroup notes that the tasks of a host decide on the members of groups. groups are those that
// select the hosts of its play, since each further host may become a member too.
func (t *Tracker) Regroup(host string, groups []string) {
	t.regrouped.DependOn(t.Host(host))
	for _, name := range groups {
		t.regrouped.Add(Group, name)
	}
	t.regroups.Store(true)
}
