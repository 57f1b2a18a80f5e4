package record

import "volant/wire"

// Ended reports whether the host has reported the end of its revert.
func (s LockoutState) Ended() bool { return s == LockoutReverted || s == LockoutAccessRestored }

// LockedOut reports whether a run has missed the host's deadline.
func (s LockoutState) LockedOut() bool { return s == LockoutUnconfirmed || s.Ended() }

// Lockout sanitizes l in place and writes it. For an armed host it waits for the write, so that the
// record of a killed run has the line.
func (r *Recorder) Lockout(l *Lockout) {
	secrets := r.Secrets.of(l.Host)
	l.Reason, l.Items = secrets.kept(l.Reason), l.Items[:min(len(l.Items), wire.MaxChanges)]
	for i := range l.Items {
		it := &l.Items[i]
		it.Change, it.Status = secrets.Change(it.Change), wire.UndoStatus(secrets.keptTo(string(it.Status), maxChangeText))
		it.Detail = validDetail(it.Detail)
		it.Task, it.Reason = secrets.keptTo(it.Task, maxChangeText), secrets.keptTo(it.Reason, maxChangeText)
	}
	for i, text := range l.Warnings {
		l.Warnings[i] = secrets.kept(text)
	}
	r.Line(l)
	r.mu.Lock()
	w := r.w
	r.mu.Unlock()
	if w != nil && l.State == LockoutArmed {
		if done := w.written(); done != nil {
			<-done
		}
	}
}
