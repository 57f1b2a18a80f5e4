package undo

import (
	"context"
	"io"
	"slices"

	"volant/hostagent/undo/files"
	"volant/wire"
)

// adopt copies what interrupted attempts have saved into the log of this one. Reversing this
// attempt then reverses the whole undo; a part of it would be a state that never existed.
func (t *transaction) adopt(ctx context.Context) {
	scope := t.opt.Scope
	if scope == nil || len(t.Logs) == 0 || slices.Contains(t.Logs, logName(scope.Run, scope.Host)) {
		return
	}

	complete := true
	for _, log := range t.Logs {
		complete = t.adoptLog(ctx, log) && complete
	}

	t.recorded(ctx, false, func() {
		earlier := t.Logs
		if t.recorder.begin() != nil || t.recorder.out.log.sync() != nil {
			return
		}
		if complete { // otherwise a put-back needs the originals
			t.Logs = nil
		}
		if t.enlist(t.recorder) != nil {
			t.Logs = earlier
			return
		}

		for _, log := range earlier {
			if complete {
				_ = t.dir.remove(log + openSuffix) // the marker expires
			}
		}
	})
}

// adoptLog reports whether it has copied all that a log can restore.
func (t *transaction) adoptLog(ctx context.Context, log string) (complete bool) {
	h, err := readHistory(t.dir, log)
	if err != nil {
		return false
	}
	defer h.close()
	_ = h.decrypt(t.Keys) // the journal has only valid keys

	complete = true
	for _, s := range h.steps {
		copies := map[*entry]*entry{}
		t.recorded(ctx, slices.ContainsFunc(s.entries, t.private), func() {
			r := t.recorder
			_ = r.begin()       // the copies get the error
			r.out.time = s.time // it orders the steps of several stores
			for _, e := range s.entries {
				copies[e] = r.copyEntry(h, e)
			}
			r.copyTimes(s)
		})

		for e, copied := range copies {
			complete = complete && copied.Reversal == e.Reversal
			if e.Kind != wire.ChangeUnit && !e.PutBack {
				t.Adopted = append(t.Adopted, named{e.Kind, e.Name})
			}
		}
	}
	return complete
}

// copyEntry records an entry of another log, with its old content.
func (r *Recorder) copyEntry(h *history, e *entry) *entry {
	copied := *e
	copied.Parts = 0
	copied.ContentFile = 0
	r.entries = append(r.entries, &copied)
	r.putBack = e.PutBack

	content := &contentWriter{r: r, e: &copied}
	if e.Kind == wire.ChangeFile {
		content.size = files.Size(e.Before)
	}
	if _, err := io.Copy(content, h.content(e)); err != nil {
		copied.giveUp(notSaved(err))
	}
	content.close()
	return &copied
}

// reportAdopted reports what the interrupted attempts have restored as the work of this one.
func (t *transaction) reportAdopted() {
	if t.opt.Check || t.reply.Aborted {
		return
	}

	adopted := map[named]bool{}
	for _, name := range t.Adopted {
		adopted[name] = true
	}
	for i := range t.items {
		it := &t.items[i]
		if it.Status == wire.UndoUnchanged && adopted[named{it.Change.Kind, it.Change.Name}] {
			it.Status = wire.UndoRestored
			it.Action = t.action(&entry{Kind: it.Change.Kind})
			it.Reason = ""
		}
	}
}
