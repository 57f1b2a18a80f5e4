package ahead

import (
	"context"
	"crypto/ed25519"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/controller/link/fleet"
	"volant/internal/py/value"
	"volant/wire"
)

const (
	// See Run.maxAge.
	usualAge   = 5 * time.Second
	agePerHost = 5 * time.Millisecond
	longestAge = time.Minute
	// maxWork is how long a request may have taken to be read ahead the next time. The fleet
	// waits no longer for such an answer, and the host would begin the work again.
	maxWork = time.Second
	// maxSteps bounds the requests of one host that are kept.
	maxSteps = 2000
	// maxGuessBytes bounds what is sent along with one request, before it is compressed.
	maxGuessBytes = 512 << 10
)

// Host holds the requests to an inventory host, in order. Its tasks run one after another.
type Host struct {
	r *Run

	mu     sync.Mutex // guards what follows; held while a request is under way
	last   []step     // of the last run
	at     int        // where in last the next request is expected
	made   []step     // of this run
	window *window    // what is read ahead; nil: nothing
	link   any        // of the last request
	size   int        // of the next window
	acting bool       // the last request changed something: the host is not as it should be yet
}

// step is one request and the agent that it went to.
type step struct {
	*request
	agent string // its key
}

// window is what an agent reads ahead after one request.
type window struct {
	reading  *fleet.Reading
	places   []int // of the guesses, in Host.last
	next     int   // guesses before this one are over
	acted    uint64
	sent     time.Time
	password string
	used     int
}

func newHost(r *Run) *Host { return &Host{r: r, size: wire.MaxAhead} }

// Via names the link of the next request, and returns h. Answers that were read ahead over
// another link are of another machine, and are dropped. link must be comparable.
func (h *Host) Via(link any) *Host {
	if h == nil || !h.mu.TryLock() { // see Send
		return h
	}
	defer h.mu.Unlock()
	if h.link == nil {
		h.r.active.Add(1)
	}
	if h.link != link {
		h.link = link
		h.closeWindow()
	}
	return h
}

// Send makes a request with run, unless its answer was read ahead. secret says that nothing
// of the request may be kept. early reports whether the answer was read ahead.
func (h *Host) Send(ctx context.Context, req *fleet.Request, secret bool, run func(context.Context, *fleet.Request) (*fleet.Answer, error)) (ans *fleet.Answer, early bool, err error) {
	if h == nil {
		ans, err = run(ctx, req)
		return ans, false, err
	}
	if !h.mu.TryLock() { // an action that makes several requests at once
		ans, err = run(ctx, req)
		h.r.Note(req, ans, err)
		return ans, false, err
	}
	defer h.mu.Unlock()
	password := ""
	if b := req.Task.Become; b != nil {
		password = b.Password
	}
	var q *request
	if !secret {
		q = h.request(req, password != "")
	}
	if ans := h.use(ctx, q, password); ans != nil {
		h.keep(q, ans.Agent)
		return ans, true, nil
	}
	h.closeWindow()
	h.find(q)
	req.Ahead = h.guess(q, password)
	acted, sent := h.r.acted.Load(), time.Now()
	ans, err = run(ctx, req)
	h.r.Note(req, ans, err)
	if err != nil || ans == nil || ans.Outcome == nil {
		h.acting = true
		if q != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) { // it would block again
			q.acts.Store(true)
		}
		return ans, false, err
	}
	h.acting = !ans.ReadOnly
	if q != nil {
		h.keep(q, ans.Agent)
		slow := ans.ReadOnly && time.Duration(ans.Timings.Work) > maxWork
		q.acts.Store(slow || acts(req) || strings.HasPrefix(ans.Path, "python")) // what is left to Python is never read ahead
		h.acting = h.acting && !q.acts.Load()
	}
	if req.Ahead != nil && ans.ReadOnly {
		h.window = &window{reading: req.Ahead, places: h.places(req.Ahead), acted: acted, sent: sent, password: password}
	}
	return ans, false, err
}

// Note invalidates what was read ahead if a completed request may have changed something.
func (r *Run) Note(req *fleet.Request, ans *fleet.Answer, err error) {
	if r == nil {
		return
	}
	if req.Task.Async > 0 {
		r.jobs.Add(1)
	}
	if err != nil || ans == nil || ans.Outcome == nil || !ans.ReadOnly {
		r.Acted()
	}
}

// request finds the request among those that are known; nil where it cannot be encoded.
func (h *Host) request(req *fleet.Request, password bool) *request {
	req.Complete()
	task := req.Task
	task.ID, task.Undo = wire.TaskID{}, nil // they differ by run and host, and what is read ahead changes nothing
	task.Profile = false
	if password {
		plain := *task.Become
		plain.Password = ""
		task.Become = &plain
	}
	buf := buffers.Get().(*[]byte)
	defer buffers.Put(buf)
	var err error
	if *buf, err = task.AppendBody((*buf)[:0]); err != nil {
		return nil
	}
	return h.r.intern(*buf, len(h.made), password, acts(req))
}

// buffers are used to encode requests for comparison.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// programs are the modules that run an arbitrary program.
var programs = map[string]bool{"command": true, "shell": true, "raw": true}

// acts reports whether no agent can answer a request without acting.
func acts(req *fleet.Request) bool {
	t := &req.Task
	if !t.Native || len(t.Files) > 0 || req.Sink != nil || t.Async > 0 {
		return true
	}
	if b := t.Become; b != nil && b.Plugin != nil { // its command may be anything
		return true
	}
	if !programs[t.Module[strings.LastIndexByte(t.Module, '.')+1:]] {
		return false
	}
	args := t.Args.Dict
	return args == nil || !value.Truth(args.Lookup("creates")) && !value.Truth(args.Lookup("removes"))
}

// keep notes a request that was made.
func (h *Host) keep(q *request, agent ed25519.PublicKey) {
	n := len(h.made)
	switch {
	case q == nil || len(agent) == 0 || n >= maxSteps:
	case n < len(h.last) && h.last[n].agent == string(agent): // shares the key's memory
		h.made = append(slices.Grow(h.made, len(h.last)-n), step{q, h.last[n].agent})
	default:
		h.made = append(h.made, step{q, string(agent)})
	}
}

// use returns the answer to a request that was read ahead, or nil if there is no valid one.
func (h *Host) use(ctx context.Context, q *request, password string) *fleet.Answer {
	w := h.window
	if w == nil || q == nil || password != w.password {
		return nil
	}
	for i := w.next; i < len(w.places); i++ {
		if h.last[w.places[i]].request != q {
			continue
		}
		if !h.r.valid(w) {
			return nil
		}
		ans := w.reading.Answer(ctx, i)
		if ans == nil || !h.r.valid(w) { // something acted while it was waited for
			return nil
		}
		w.reading.Use(i)
		ans.Age = time.Since(w.sent)
		w.next, h.at = i+1, w.places[i]+1
		w.used++
		h.r.used.Add(1)
		h.r.opt.Metrics.ReadAhead("used", 1)
		return ans
	}
	return nil
}

// valid reports whether the answers of a window are still what the host would answer.
func (r *Run) valid(w *window) bool {
	return r.undisturbed(w) && time.Since(w.sent) < r.maxAge()
}

func (r *Run) undisturbed(w *window) bool { return r.acted.Load() == w.acted && r.jobs.Load() == 0 }

// closeWindow ends the window before a request is made. What a host answered ahead is older than
// what it answers now, so none of it is used after that.
func (h *Host) closeWindow() {
	w := h.window
	if w == nil {
		return
	}
	h.window = nil
	wasted := max(0, w.reading.Count()-w.used)
	if wasted > 0 {
		h.r.spare.Add(int64(wasted))
		h.r.opt.Metrics.ReadAhead("dropped", wasted)
	}
	switch {
	case !h.r.undisturbed(w):
		h.size = 1
	case !h.r.valid(w): // the next window will get about as far
		h.size = min(w.used+2, wire.MaxAhead)
	case wasted > 0:
		h.size = min(2*max(w.used, 1), wire.MaxAhead)
	default:
		h.size = min(2*h.size, wire.MaxAhead)
	}
}

// find searches the last run for the request, starting at the expected position.
func (h *Host) find(q *request) {
	if q == nil {
		return
	}
	same := func(s step) bool { return s.request == q }
	if i := slices.IndexFunc(h.last[h.at:], same); i >= 0 {
		h.at += i + 1
	} else if i := slices.IndexFunc(h.last[:h.at], same); i >= 0 {
		h.at = i + 1
	}
}

// guess returns what the agent should read ahead after a request, or nil.
func (h *Host) guess(q *request, password string) *fleet.Reading {
	if h.acting || q != nil && q.acts.Load() || h.at >= len(h.last) {
		return nil
	}
	from := max(h.at-1, 0) // the request itself, if it was found
	r := &fleet.Reading{Agent: ed25519.PublicKey(h.last[from].agent)}
	size := 0
	for _, i := range h.next(h.last[from].agent) {
		s := h.last[i]
		if s.password && password == "" {
			break
		}
		body := s.body()
		if s.password {
			var task wire.Task
			if task.ParseBody(body) != nil || task.Become == nil {
				break
			}
			task.Become.Password = password
			var err error
			if body, err = task.AppendBody(nil); err != nil {
				break
			}
		}
		if size += len(body); size > maxGuessBytes {
			break
		}
		r.Tasks = append(r.Tasks, body)
	}
	if len(r.Tasks) == 0 {
		return nil
	}
	return r
}

// next returns the positions of the requests that probably follow, up to the first that acts.
func (h *Host) next(agent string) []int {
	var out []int
	for i := h.at; i < len(h.last) && len(out) < h.size && !h.last[i].acts.Load(); i++ {
		if h.last[i].agent == agent {
			out = append(out, i)
		}
	}
	return out
}

// places returns the positions of a reading's guesses. Unlike next it ignores acts, which may have
// been set since the guess.
func (h *Host) places(r *fleet.Reading) []int {
	out := make([]int, 0, len(r.Tasks))
	for i := h.at; i < len(h.last) && len(out) < len(r.Tasks); i++ {
		if h.last[i].agent == string(r.Agent) {
			out = append(out, i)
		}
	}
	return out
}
