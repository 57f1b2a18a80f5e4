package check

import (
	"iter"
	"slices"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// alwaysRuns reports whether every run that comes this far in the play runs a task.
func (w *watching) alwaysRuns(t *playbook.Task, kw playbook.Keywords) bool {
	play := playOf(t)
	if w.taggedNever || w.matchesNoHost(play) {
		return false
	}
	if t.Handler || mayBeSkipped(kw) || w.mayEnd[play] || (play != nil && len(play.Conditional) > 0) {
		return false
	}
	if w.c.Config.IsSet("TAGS_RUN") || (w.c.Config.IsSet("TAGS_SKIP") && kw.Has(playbook.Tags)) {
		return false
	}
	var inner playbook.Node = t
	for parent := range parents(t) {
		switch parent := parent.(type) {
		case *playbook.Block:
			if slices.Contains(parent.Rescue, inner) {
				return false
			}
			inner = parent
		case *playbook.Task:
			// The keywords of an import are among kw.
			if parent.Handler || (!parent.Static() && mayBeSkipped(playbook.Effective(parent))) {
				return false
			}
			inner = parent
		}
	}
	return true
}

// matchesNoHost reports whether the static inventory has hosts, but none for a play, which may be
// nil.
func (w *watching) matchesNoHost(play *playbook.Play) bool {
	if play == nil || w.c.static == nil || len(w.c.static.Hosts()) == 0 {
		return false
	}
	var patterns []string
	for _, pattern := range play.Keywords.List(playbook.Hosts) {
		if playbook.MaybeTemplate(pattern) {
			return false
		}
		patterns = append(patterns, value.Str(pattern))
	}
	hosts, err := w.c.static.Match(patterns...)
	return err == nil && len(hosts) == 0
}

// mayBeSkipped reports whether a task has a condition, or a loop that may have no items.
func mayBeSkipped(kw playbook.Keywords) bool {
	conditional := slices.ContainsFunc(kw.List(playbook.When), func(cond any) bool { return cond != true })
	return conditional || kw.Value(playbook.Loop) != nil
}

// failureIsFatal reports whether a failure of a task is neither ignored nor rescued.
func failureIsFatal(t *playbook.Task, kw playbook.Keywords) bool {
	if ignore := kw.Value(playbook.IgnoreErrors); ignore != nil && ignore != false {
		return false
	}
	for parent := range parents(t) {
		if b, ok := parent.(*playbook.Block); ok && len(b.Rescue) > 0 {
			return false
		}
	}
	return true
}

// parents iterates over the blocks and includes around a task, from the innermost.
func parents(t *playbook.Task) iter.Seq[playbook.Parent] {
	return func(yield func(playbook.Parent) bool) {
		for next := t.Parent; next != nil; {
			current := next
			switch p := current.(type) {
			case *playbook.Block:
				if p == nil {
					return
				}
				next = p.Parent
			case *playbook.Task:
				if p == nil {
					return
				}
				next = p.Parent
			}
			if !yield(current) {
				return
			}
		}
	}
}

// playOf returns the play of the outermost block around a task, or nil.
func playOf(t *playbook.Task) *playbook.Play {
	var play *playbook.Play
	for parent := range parents(t) {
		if b, ok := parent.(*playbook.Block); ok && b.Play != nil {
			play = b.Play
		}
	}
	return play
}
