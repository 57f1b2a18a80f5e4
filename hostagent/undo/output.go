package undo

import (
	"os"

	"volant/wire"
)

// chunkSize is the size of a frame of content, and of what is buffered before it is written.
const chunkSize = 256 << 10

// output is what a Recorder writes to the log.
type output struct {
	log  *runLog // nil until it is needed
	key  *dataKey
	err  error // why there is no key
	time int64

	entries  int
	buf      []byte   // frames
	waiting  []*entry // that have frames in buf
	content  bool     // buf has content
	records  int64    // bytes of the entries so far, which the end frame repeats
	incoming int64    // see margin.disk
	unsynced bool
}

// begin opens the log.
func (r *Recorder) begin() error {
	o := &r.out
	if o.log == nil {
		o.log, o.time = r.store.acquire(r.session, r.scope.Run, r.scope.Host), r.store.now()
		o.key, o.err = o.log.prepare(r.scope)
	}
	return o.err
}

func (o *output) margin(content bool) margin {
	return margin{content: content, store: 3 * o.records, disk: o.incoming}
}

func (r *Recorder) reserve(n int64) error {
	if err := r.begin(); err != nil {
		return err
	}
	return r.out.log.reserve(n, r.out.margin(true))
}

// buffer adds a frame of an entry.
func (r *Recorder) buffer(e *entry, h head, secret []byte) {
	o := &r.out
	if err := r.begin(); err != nil {
		e.giveUp(notSaved(err))
		return
	}
	h.Key, h.Time = o.key.id, o.time
	o.buf, o.waiting = appendFrame(o.buf, &h, o.key, secret), append(o.waiting, e)
	if o.content = o.content || h.Kind == frameContent; len(o.buf) >= chunkSize {
		r.flush(false)
	}
}

// put adds an entry as it is before the change.
func (r *Recorder) put(e *entry) {
	b := encode(e)
	r.out.records += int64(len(b))
	r.buffer(e, head{Kind: frameBefore}, b)
}

// flush writes the buffered frames. If a change follows and the run is armed, it waits for the disk.
func (r *Recorder) flush(changeFollows bool) {
	o := &r.out
	var err error
	if len(o.buf) > 0 {
		err = o.log.append(o.buf, o.margin(o.content))
		o.unsynced = o.unsynced || err == nil
	}
	if o.unsynced && changeFollows && r.scope.Armed {
		if o.unsynced = false; o.log.sync() != nil {
			o.log.incomplete()
		}
	}
	if err != nil {
		for _, e := range o.waiting {
			e.giveUp(notSaved(err))
		}
	}
	if (err != nil || o.err != nil) && changeFollows && r.scope.Armed {
		o.log.incomplete() // after a crash there is neither an end frame nor a controller to tell
	}
	o.buf, o.waiting, o.content = o.buf[:0], o.waiting[:0], false
}

// contentWriter cuts the old content of an entry into frames.
type contentWriter struct {
	r   *Recorder
	e   *entry
	buf []byte
}

// Write fails once the content cannot be saved, so that the rest is not read.
func (w *contentWriter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		n := min(len(rest), chunkSize-len(w.buf))
		if w.buf, rest = append(w.buf, rest[:n]...), rest[n:]; len(w.buf) < chunkSize {
			break
		}
		if w.e.Parts == 0 && w.e.Kind == wire.ChangeFile {
			if st, err := os.Lstat(w.e.Name); err == nil {
				if err := w.r.reserve(st.Size()); err != nil {
					w.e.giveUp(notSaved(err))
				}
			}
		}
		if w.emit(); w.e.Reversal == wire.ReversalNone {
			return 0, os.ErrClosed
		}
	}
	return len(p), nil
}

func (w *contentWriter) emit() {
	if len(w.buf) > 0 && w.e.Reversal != wire.ReversalNone {
		w.r.buffer(w.e, head{Kind: frameContent, Entry: w.e.N, Part: w.e.Parts}, w.buf)
		w.e.Parts++
	}
	w.buf = w.buf[:0]
}
