package undo

import (
	"cmp"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/space"
	"volant/wire"
)

// addUnsaved finds what the undo would be unable to save. It takes the files of one task together,
// since half of a release is of no use, and gives up the largest tasks' first.
func (t *transaction) addUnsaved() {
	type task struct {
		entries       []*entry
		size, largest int64
	}

	p := t.plan
	var tasks []task
	for _, s := range t.h.steps {
		var next task
		for _, e := range s.entries {
			if e.repeated() || p.action(e).Verb != decide.Restore || !acted(p.foreseen[e].err) || !t.mustSave(e, e.After) {
				continue
			}
			size := p.foreseen[e].size
			next.entries = append(next.entries, e)
			next.size += size + entryCost
			next.largest = max(next.largest, size)
		}
		tasks = append(tasks, next)
	}
	slices.SortStableFunc(tasks, func(a, b task) int { return cmp.Compare(a.size, b.size) })

	limit := t.saveLimit()
	room := t.dir.room(t.log, limit)
	disk := space.Fstat(t.dir.fd)
	for _, task := range tasks {
		var err error
		switch {
		case limit < 0:
			err = errNoUndoData
		case task.largest > 0 && task.size > room:
			err = errTooLarge(limit)
		case task.largest >= chunkSize && disk.Short(space.Demand(task.largest)):
			err = errDiskFull
		default:
			room -= task.size
			continue
		}

		for _, e := range task.entries {
			it := &p.host.Items[p.index[e.subject()]]
			_, reason := classify(cannotSave(err))
			switch {
			case limit >= 0 && e.decidesAccess():
			case limit >= 0 && it.New && it.Kind == wire.ChangeFile && !decide.IsConfig(it.Name):
				it.Add(decide.Note(reason)) // such as a large release, which is unused without its link
			default:
				it.Add(decide.Irreversible(reason))
			}
		}
	}
	p.decide()
}
