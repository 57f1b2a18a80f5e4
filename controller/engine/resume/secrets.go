package resume

import (
	"volant/controller/engine/resume/journal"
	"volant/controller/engine/task"
	"volant/controller/project/secrecy"
)

// restoreSecrets registers the secrets of the tasks that are not run again.
func (r *Run) restoreSecrets() {
	m := r.opt.Masker
	if r.opt.Past != nil {
		for _, s := range r.opt.Past.Secrets {
			if s.Host == "" {
				m.Register(string(s.Text))
			} else {
				_ = m.RegisterFrom(s.Host, string(s.Text)) // they were within the limits before
			}
		}
	}
	r.keptSecrets = len(m.Since(0)) // the others were registered at startup, and will be again
}

// keepMark journals what keeps the secrets in the variables that a task sets out of the record.
func (t *hostTask) keepMark(rec *journal.Outcome, o *task.Outcome) {
	if o.Mark != nil {
		rec.SecretMark = int64(o.Mark.Reason)
	}
	if m := t.r.opt.Masker; !m.IsEmpty() && !rec.Joined {
		for _, text := range m.CertainIn(o.Stored(t.shown)) {
			rec.Masked = append(rec.Masked, []byte(text))
		}
	}
}

// restoreMark is the counterpart of keepMark. It returns nil if the outcome was not marked.
func (r *Run) restoreMark(rec *journal.Outcome) *secrecy.Mark {
	for _, text := range rec.Masked {
		r.opt.Masker.AddShort(string(text))
	}
	if rec.SecretMark == 0 {
		return nil
	}
	return &secrecy.Mark{Reason: secrecy.Reason(rec.SecretMark), SecretPath: true} //nolint:gosec // keepMark wrote it
}

// putWithSecrets writes a record, after adding to its list the secrets that were registered since the last one.
func (r *Run) putWithSecrets(rec journal.Record, list *[]journal.Secret, then func()) {
	if r.opt.Masker.Active() {
		r.secretsMu.Lock() // no record is written before the secrets that it may contain
		defer r.secretsMu.Unlock()
		for _, e := range r.opt.Masker.Since(r.keptSecrets) {
			r.keptSecrets++
			if !e.Password {
				*list = append(*list, journal.Secret{Text: []byte(e.Text), Host: e.Host})
			}
		}
	}
	r.opt.Journal.PutThen(rec, then)
}
