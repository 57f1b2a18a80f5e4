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
	urgent   bool     // see margin
	unsynced bool

	files int          // content files so far
	tree  *contentFile // while a large tree is saved
}

// contentFile is a content file that is being written.
type contentFile struct {
	n       int
	size    int64
	buf     []byte   // frames
	entries []*entry // that depend on it
	err     error
}

// begin opens the log.
func (r *Recorder) begin() error {
	o := &r.out
	if o.log == nil {
		o.log, o.time = r.store.acquire(r.session, r.scope.Run, r.scope.Host), r.store.now()
		o.urgent = r.module == wire.UndoModule
		o.key, o.err = o.log.prepare(r.scope, r.runningBefore)
	}
	return o.err
}

func (o *output) margin(content bool) margin {
	return margin{content: content, urgent: o.urgent, store: 3 * o.records, disk: o.incoming}
}

func (r *Recorder) reserve(n int64, separate bool) error {
	if err := r.begin(); err != nil {
		return err
	}
	m := r.out.margin(true)
	m.separate = separate
	return r.out.log.reserve(n, m)
}

// fileFor returns a new content file, or nil if content of that size goes into the log.
func (r *Recorder) fileFor(size int64) *contentFile {
	if r.begin() != nil || r.out.log.inline(size) {
		return nil
	}
	r.out.files++
	return &contentFile{n: r.out.files}
}

// add makes e depend on the file. f may be nil.
func (f *contentFile) add(e *entry) {
	if f != nil {
		e.ContentFile, f.entries = f.n, append(f.entries, e)
	}
}

// flushFile writes the buffered frames of a content file. If that fails, all its entries are lost.
func (r *Recorder) flushFile(f *contentFile) {
	o := &r.out
	if f.err == nil {
		m := o.margin(true)
		m.separate = true
		f.size, f.err = o.log.appendContent(contentName(o.log.name, stepID{o.key.id, o.time}, f.n), f.size, f.buf, m)
		o.unsynced = o.unsynced || f.err == nil
	}
	f.buf = f.buf[:0]
	if f.err == nil {
		return
	}
	for _, e := range f.entries {
		e.lose(f.err)
	}
	f.entries = nil
	r.markGap()
}

// buffer adds a frame of an entry.
func (r *Recorder) buffer(e *entry, h head, secret []byte) {
	o := &r.out
	if err := r.begin(); err != nil {
		e.lose(err)
		return
	}
	h.Key, h.Time = o.key.id, o.time
	o.buf, o.waiting = appendFrame(o.buf, &h, o.key, secret), append(o.waiting, e)
	o.content = o.content || h.Kind == frameContent
	if len(o.buf) >= chunkSize {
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
		o.unsynced = false
		if o.log.sync() != nil {
			o.log.incomplete()
		}
	}
	if err != nil {
		for _, e := range o.waiting {
			e.lose(err)
		}
	}
	if (err != nil || o.err != nil) && changeFollows {
		r.markGap()
	}
	o.buf, o.waiting, o.content = o.buf[:0], o.waiting[:0], false
}

// contentWriter cuts the old content of an entry into frames.
type contentWriter struct {
	r    *Recorder
	e    *entry
	size int64 // of the content, if it is not that of the file as it is now
	file *contentFile
	buf  []byte
}

// saveContent writes old content that is in memory.
func (r *Recorder) saveContent(e *entry, content []byte) {
	w := &contentWriter{r: r, e: e, size: int64(len(content))}
	_, _ = w.Write(content) // the entry has the error
	w.close()
}

// Write fails once the content cannot be saved, so that the rest is not read.
func (w *contentWriter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		n := min(len(rest), chunkSize-len(w.buf))
		w.buf, rest = append(w.buf, rest[:n]...), rest[n:]
		if len(w.buf) < chunkSize {
			break
		}
		w.emit()
		if w.e.Reversal == wire.ReversalNone {
			return 0, os.ErrClosed
		}
	}
	return len(p), nil
}

// start decides where the content goes, when its first frame is complete.
func (w *contentWriter) start() {
	if w.file != nil || w.e.Kind != wire.ChangeFile {
		return
	}
	size := max(w.size, int64(len(w.buf)))
	if w.size == 0 && size == chunkSize {
		if st, err := os.Lstat(w.e.Name); err == nil {
			size = max(size, st.Size())
		}
	}
	if w.file = w.r.fileFor(size); w.file == nil {
		return
	}
	if err := w.r.reserve(size, true); err != nil {
		w.e.lose(err)
		w.file = nil
	}
	w.file.add(w.e)
}

func (w *contentWriter) emit() {
	if len(w.buf) > 0 && w.e.Parts == 0 && w.e.Reversal != wire.ReversalNone {
		w.start()
	}
	if len(w.buf) > 0 && w.e.Reversal != wire.ReversalNone {
		h, o := head{Kind: frameContent, Entry: w.e.N, Part: w.e.Parts}, &w.r.out
		if f := w.file; f == nil {
			w.r.buffer(w.e, h, w.buf)
		} else {
			h.Key, h.Time = o.key.id, o.time
			if f.buf = appendFrame(f.buf, &h, o.key, w.buf); len(f.buf) >= chunkSize {
				w.r.flushFile(f)
			}
		}
		w.e.Parts++
	}
	w.buf = w.buf[:0]
}

// close writes the rest of the content. saveTree writes that of a tree.
func (w *contentWriter) close() {
	w.emit()
	if f := w.file; f != nil && f != w.r.out.tree && len(f.buf) > 0 {
		w.r.flushFile(f)
	}
}
