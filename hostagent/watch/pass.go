package watch

import (
	"context"
	"errors"
	"io/fs"
	"runtime/debug"
	"slices"
	"time"

	"volant/internal/mounts"
	"volant/wire"
)

// unwatched is an error that only an event or a registration ends. Its text is the reason in hints.
type unwatched string

func (u unwatched) Error() string { return string(u) }

// failure is like unwatched, but the resource is read again after a delay.
type failure string

func (f failure) Error() string { return string(f) }

// errBusy says that a resource cannot be compared yet.
var errBusy = errors.New("busy")

// maxBusy is how long a unit's job or a package transaction defers a comparison.
const maxBusy = 5 * time.Minute

// pass reads several resources, and keeps what they have in common. Whatever changes meanwhile causes an event.
type pass struct {
	*Watcher
	registering   bool
	compared      int
	hashedBefore  int64
	remote        mounts.Remote
	dirs          map[string]*source // by path
	common        map[wire.ChangeKind]*reading
	accounts      map[wire.Resource]string
	localAccounts map[wire.Resource]bool
	inventory     *inventory
}

func (w *Watcher) newPass(registering bool) *pass {
	return &pass{
		Watcher: w, registering: registering, hashedBefore: w.hashed, remote: mounts.Current(),
		dirs: map[string]*source{}, common: map[wire.ChangeKind]*reading{},
	}
}

// end returns the memory of a large pass to the system. An idle process would keep it for minutes.
func (p *pass) end() {
	if p.compared >= 500 {
		time.AfterFunc(time.Second, debug.FreeOSMemory)
	}
}

// reading is the result of reading a resource. Its marks were in place before its state was read.
type reading struct {
	state  digest
	marks  []*mark
	err    error
	busy   bool      // the state is about to change
	ctime  time.Time // the latest of its files; zero if that says nothing
	shared bool      // it covers files with other names
}

// once starts r with what prepare finds, which is called once per pass and kind. It reports whether that succeeded.
func (p *pass) once(r *reading, kind wire.ChangeKind, prepare func(*reading) error) bool {
	c := p.common[kind]
	if c == nil {
		c = &reading{}
		c.err = prepare(c)
		p.common[kind] = c
	}
	r.marks, r.busy, r.err = slices.Clone(c.marks), c.busy, c.err
	return c.err == nil
}

func (p *pass) read(ctx context.Context, e *entry) (r reading) {
	switch kind, name := e.Resource.Kind, e.Resource.Name; {
	case e.Skip != "":
		r.err = unwatched(e.Skip)
	case name == "":
		r.err = unwatched("the name is empty")
	case kind == wire.ChangeFile:
		r.err = p.readFile(ctx, &r, e)
	case kind == wire.ChangeUnit:
		r.err = p.readUnit(&r, name, e.Shallow)
	case kind == wire.ChangeUser, kind == wire.ChangeGroup:
		r.err = p.readAccount(&r, e.Resource)
	case kind == wire.ChangePackage:
		r.err = p.readPackage(ctx, &r, name)
	default:
		r.err = unwatched("this kind is not supported")
	}
	return r
}

// compare reads an entry, and updates its state, marks and schedule.
func (p *pass) compare(ctx context.Context, e *entry) reading {
	p.compared++
	hashed := p.hashed
	r := p.read(ctx, e)
	now := time.Now()
	if e.first.IsZero() {
		e.first = now
	}
	e.marks = slices.Clone(r.marks) // without spare capacity
	if errors.Is(r.err, errBusy) || r.busy && !p.registering && now.Sub(e.first) < maxBusy {
		e.due = now.Add(p.timing.longest)
		return r
	}
	retry := e.retry
	e.due, e.retry, e.Reason = time.Time{}, 0, ""
	e.Denied = false
	if reason, ok := errors.AsType[unwatched](r.err); ok {
		e.Reason = string(reason)
	} else if errors.Is(r.err, fs.ErrPermission) { // losing or gaining access is a change
		e.Reason, r.state = ReasonDenied, sum(ReasonDenied)
		e.Denied = true
	} else if r.err != nil {
		reason, ok := errors.AsType[failure](r.err)
		if !ok {
			reason = "it cannot be read" // the error may have a private name
		}
		e.Reason, e.retry = string(reason), min(max(2*retry, p.timing.longest), maxBackoff)
		e.due = now.Add(e.retry)
	}
	changed := r.state != digest{} && r.state != e.Last
	if changed {
		if e.Last == (digest{}) {
			e.Base = r.state
		} else {
			e.changed = e.first
		}
		e.Last = r.state
	}
	if !p.registering && (changed || e.Tree || p.hashed > hashed) {
		e.charge(now, p.hashed-hashed, p.timing)
	}
	e.first = time.Time{}
	return r
}
