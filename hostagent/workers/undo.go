package workers

import "volant/wire"

// A worker serves many sessions and does not know when one ends. The agent sends it Goodbye when
// all those have ended for which it has used its undo store. It then forgets its keys, and stores
// what their tasks required.

// noteUndo records that a worker has used its undo store for a session, and reports whether
// out has its first changes.
func (p *Pool) noteUndo(w *worker, session string, task *wire.Task, out *wire.Outcome) (first bool) {
	used := out.UndoReply != nil || (out.Changes != nil && out.Changes.StoreBytes != 0)
	if !used && task.Undo == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if w.undoSessions == nil {
		w.undoSessions = map[string]bool{}
	}
	first = used && !w.undoSessions[session] && out.Changes != nil
	w.undoSessions[session], p.undoSessions[session] = first || w.undoSessions[session], true
	return first
}

// endUndo is called when a session has ended.
func (p *Pool) endUndo(session string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.undoSessions, session)
	for _, list := range p.warm {
		for _, w := range list {
			p.releaseUndo(w)
		}
	}
}

// releaseUndo sends Goodbye to an idle worker if it is due. mu is held.
func (p *Pool) releaseUndo(w *worker) {
	if len(w.undoSessions) == 0 {
		return
	}
	for session := range w.undoSessions {
		if !p.undoSessions[session] {
			delete(w.undoSessions, session)
		}
	}
	if len(w.undoSessions) == 0 {
		go w.send(&wire.Goodbye{}) //nolint:errcheck // ends when the worker reads or exits
	}
}
