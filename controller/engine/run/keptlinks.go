package run

import (
	"context"
	"errors"
	"sync"
	"time"

	"volant/controller/link/fleet"
)

// keptIdle is how long connections stay open after a run.
const keptIdle = 5 * time.Minute

// KeepConnections makes the project's runs share their connections and facts, as the tasks of a
// console do. The runs must not overlap and must have no journal. The caller calls end.
func (p *Project) KeepConnections() (end func()) {
	p.kept = &keptLinks{}
	return p.kept.close
}

// keptLinks holds the links between two runs.
type keptLinks struct {
	mu    sync.Mutex // guards what follows
	links *links     // nil: there are none, or a run has them
	idle  *time.Timer
}

// take hands the links over; nil if there are none.
func (k *keptLinks) take() *links {
	k.mu.Lock()
	defer k.mu.Unlock()
	t := k.links
	if t != nil {
		k.links = nil
		k.idle.Stop()
	}
	return t
}

func (k *keptLinks) put(t *links) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.links, k.idle = t, time.AfterFunc(keptIdle, k.close)
}

func (k *keptLinks) close() {
	if t := k.take(); t != nil {
		t.Close()
	}
}

// acquireLinks returns the links of the run before, or new ones.
func (p *Project) acquireLinks(dir string, j *Journal) (*links, error) {
	if p.kept != nil {
		if t := p.kept.take(); t != nil {
			t.reused++
			t.fleet.ResetExpired()
			return t, nil
		}
	}
	return p.connect(dir, j)
}

// releaseLinks closes the links, or keeps them for the next run. They are not kept after one
// was lost: every later run would wait for that host to come back.
func (p *Project) releaseLinks(ctx context.Context, t *links) {
	if p.kept == nil || ctx.Err() != nil || t.lost.Load() || t.reused == maxReuse {
		t.Close()
		return
	}
	p.kept.put(t)
}

// An agent runs an id at most once in a session, and each run counts its steps from the start.
// So the high bits of the step count the runs.
const (
	stepBits = 22
	maxReuse = 1<<(32-stepBits) - 1
)

// reusedLink is a link in a session that earlier runs have used.
type reusedLink struct {
	fleet.Link
	of *links
}

// Run implements fleet.Link.
func (l reusedLink) Run(ctx context.Context, r *fleet.Request) (*fleet.Answer, error) {
	r.Task.ID.Step |= l.of.reused << stepBits
	answer, err := l.Link.Run(ctx, r)
	if errors.As(err, new(*fleet.Unreachable)) {
		l.of.lost.Store(true)
	}
	return answer, err
}

// forRun prepares a link for the current run.
func (t *links) forRun(l fleet.Link, err error) (fleet.Link, error) {
	if err != nil || t.reused == 0 {
		return l, err
	}
	return reusedLink{l, t}, nil
}
