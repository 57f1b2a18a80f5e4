package plugins

import (
	"slices"
	"sync"
	"time"
)

// feed keeps the frames for the process of callbacks, and what the screen is to show
// meanwhile, in their order:
//
//	put  -> frames -> sent -> the callbacks work -> done
//	hold -> held: written when the frames from before it are done, or after lag
//
// So hosts wait for callbacks only when the buffer is full.
type feed struct {
	lag time.Duration // how long the screen waits for callbacks

	mu      sync.Mutex // guards what follows
	changed sync.Cond  // its lock is mu

	frames  []frame // wait to be sent
	sent    []frame // the callbacks are not done with them
	answers [][]byte
	held    []held
	put     int // frames so far
	done    int
	size    int           // of what waits or was sent
	waited  time.Duration // for room
	begun   time.Time
	loaded  bool // the callbacks
	closed  bool // no more frames come
	gone    bool // the process ended
	writing bool // a held text is being written
}

// frame is a queued frame for the process. otherwise, if set, is called if the process exits before it
// has handled the frame.
type frame struct {
	data      []byte
	otherwise func()
}

// held is output that is being held back.
type held struct {
	write func()
	after int // of the frames, this many are done first
	until time.Time
}

const (
	// maxKept is the size of the buffer for callbacks, in bytes.
	maxKept = 64 << 20
	// maxLag is how long the screen waits for callbacks, maxLoad until they are loaded.
	maxLag, maxLoad = 2 * time.Second, 10 * time.Second
	// maxLagPrinting replaces both for callbacks that print, whose lines would be out of order.
	maxLagPrinting = time.Minute
)

func newFeed(prints bool) *feed {
	f := &feed{lag: maxLag, begun: time.Now()}
	if prints {
		f.lag = maxLagPrinting
	}
	f.changed.L = &f.mu
	return f
}

// add appends a frame, once there is room for it.
func (f *feed) add(data []byte, otherwise func()) {
	f.mu.Lock()
	if f.size > 0 && f.size+len(data) > maxKept && !f.gone {
		begin := time.Now()
		for f.size > 0 && f.size+len(data) > maxKept && !f.gone {
			f.changed.Wait()
		}
		f.waited += time.Since(begin)
	}
	if f.gone || f.closed {
		f.mu.Unlock()
		if otherwise != nil {
			otherwise()
		}
		return
	}
	f.frames = append(f.frames, frame{data, otherwise})
	f.put++
	f.size += len(data)
	f.changed.Broadcast()
	f.mu.Unlock()
}

// answer puts the answer to a question in front of all frames.
func (f *feed) answer(data []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.answers = append(f.answers, data)
	f.changed.Broadcast()
}

// next returns the next data to send, or nil at the end.
func (f *feed) next() []byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	for {
		switch {
		case f.gone:
			return nil
		case len(f.answers) > 0:
			data := f.answers[0]
			f.answers = f.answers[1:]
			return data
		case len(f.frames) > 0:
			next := f.frames[0]
			f.frames[0] = frame{}
			f.frames = f.frames[1:]
			f.sent = append(f.sent, next)
			return next.data
		}
		f.changed.Wait()
	}
}

// finished says that the callbacks are done with the first n frames. With 0 it says that
// they are loaded.
func (f *feed) finished(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.loaded {
		f.loaded = true
		for i := range f.held {
			f.held[i].until = time.Now().Add(f.lag)
		}
	}
	for f.done < n && len(f.sent) > 0 {
		f.size -= len(f.sent[0].data)
		f.sent[0] = frame{}
		f.sent = f.sent[1:]
		f.done++
	}
	f.changed.Broadcast()
}

// hold calls write once the callbacks have handled all frames so far.
func (f *feed) hold(write func()) {
	f.mu.Lock()
	if f.gone && len(f.held) == 0 && !f.writing {
		f.mu.Unlock()
		write()
		return
	}
	f.held = append(f.held, held{write, f.put, time.Now().Add(f.lag)})
	f.changed.Broadcast()
	f.mu.Unlock()
}

// insert places what a callback prints while it handles frame n+1 between the held output from before
// that frame and that from after it.
func (f *feed) insert(n int, write func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.IndexFunc(f.held, func(h held) bool { return h.after > n })
	if i < 0 {
		i = len(f.held)
	}
	for j := range i {
		f.held[j].after = 0 // the frames before them are done
	}
	f.held = slices.Insert(f.held, i, held{write: write})
	f.changed.Broadcast()
}

// show writes held output when it is due. It returns when the process has exited and none is left.
func (f *feed) show() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for {
		if len(f.held) == 0 {
			if f.gone {
				return
			}
			f.changed.Wait()
			continue
		}
		first := f.held[0]
		until := first.until
		if !f.loaded {
			until = f.begun.Add(max(maxLoad, f.lag))
		}
		if left := time.Until(until); f.done < first.after && left > 0 && !f.gone {
			wake := time.AfterFunc(left, f.changed.Broadcast)
			f.changed.Wait()
			wake.Stop()
			continue
		}
		f.held[0] = held{}
		f.held = f.held[1:]
		f.writing = true
		f.mu.Unlock()
		first.write()
		f.mu.Lock()
		f.writing = false
		f.changed.Broadcast()
	}
}

// settle waits at most f.lag until all output that is held so far has been written.
func (f *feed) settle() {
	shown := make(chan struct{})
	f.hold(func() { close(shown) })
	<-shown
}

// lost notes that the process has exited, and runs the fallbacks of the frames that it did not handle.
func (f *feed) lost() {
	f.mu.Lock()
	if f.gone {
		f.mu.Unlock()
		return
	}
	left := append(f.sent, f.frames...)
	f.gone, f.sent, f.frames, f.size = true, nil, nil, 0
	f.changed.Broadcast()
	f.mu.Unlock()
	for _, l := range left {
		if l.otherwise != nil {
			l.otherwise()
		}
	}
}

// close says that no further frame comes, and returns how long frames waited for room.
func (f *feed) close() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	return f.waited
}
