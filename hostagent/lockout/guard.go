package lockout

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"volant/hostagent/home"
	"volant/hostagent/lockout/gate"
	"volant/internal/filelock"
	"volant/wire"
)

const (
	pollEvery   = 250 * time.Millisecond
	saveEvery   = 2 * time.Second // a reboot adds at most this to the deadline
	maxAttempts = 20              // of a revert that keeps crashing
)

// Guard waits until the guard is disarmed or its deadline passes, and then reverts the run in two
// stages. After a crash or a reboot it continues.
func Guard(ctx context.Context, id string, log *slog.Logger) error {
	if gate.Dir(id) == "" {
		return fmt.Errorf("invalid guard %q", id)
	}
	h := thisHost()
	if err := h.try(ctx, id); err != nil {
		log.Error("Cannot test the guard", "err", err)
	}
	home.Notify("READY=1")
	return h.watch(ctx, id, log)
}

func (h *host) watch(ctx context.Context, id string, log *slog.Logger) error {
	samplers := newSamplers()
	for {
		g, err := h.check(id)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			_ = g.remove() // a disarm is doing the same, unless it was interrupted
			return nil
		case err != nil:
			return err
		}

		for _, s := range samplers {
			s.poll(ctx, g)
		}
		if !g.stage().counts() {
			if g.advance(ctx, log) {
				_ = os.Remove(g.verdictPath(pendingSuffix))
				return g.remove()
			}
			samplers = newSamplers() // what the first stage changed is no addition by others
		}
		if err := h.clock.sleep(ctx, pollEvery); err != nil {
			return err
		}
	}
}

func newSamplers() []*sampler { return []*sampler{{class: gate.Firewall}, {class: gate.Network}} }

// check begins the next stage if the timer has run out. It holds the lock that a login's request
// holds, so the host decides once.
func (h *host) check(id string) (*guard, error) {
	unlock, err := filelock.Dir(h.guardDir(id), 0)
	if err != nil {
		return &guard{host: h, ID: id}, err
	}
	defer unlock()
	g, err := h.load(id)
	if err != nil || !g.stage().counts() {
		return g, err
	}
	boot, now := h.clock.uptime()
	left, rebooted := g.leftAt(boot, now), g.Boot != boot
	expired := left <= 0
	if !expired && (rebooted || g.Left-left >= saveEvery) {
		expired = g.setDeadline(left) != nil && rebooted // the time could never run out
	}
	switch {
	case !expired:
		return g, nil
	case g.stage() == stageWaiting:
		return g, g.move(waitingFile, missedFile)
	}
	return g, g.move(gate.Open, gate.Closed)
}

// advance carries out the stage that is due. It reports whether the revert has ended, and has then
// left the verdict.
func (g *guard) advance(ctx context.Context, log *slog.Logger) (ended bool) {
	if exists(g.verdictPath(verdictSuffix)) {
		return true
	}
	done := g.revert(ctx, log)
	if done == nil {
		return false
	}

	v := g.newVerdict(done)
	g.logOutcome(log, done, v)
	if err := g.deliver(verdictSuffix, v); err != nil {
		log.Error("Cannot save the verdict", "err", err)
	}
	return true
}

// revert returns the outcome of the revert, or nil if the guard now waits for a login.
func (g *guard) revert(ctx context.Context, log *slog.Logger) *outcome {
	stage := g.stage()
	if stage == stageReached {
		return g.firstOutcome(reachedFile)
	}

	_ = g.deliver(pendingSuffix, nil) // it only makes the next run wait
	g.Attempts++
	_ = g.save() // the disk may be full
	if g.Attempts > maxAttempts {
		return &outcome{Items: []wire.UndoItem{result(wire.ChangeExternal, "revert", errors.New("it was interrupted repeatedly"))}}
	}
	if stage == stageRest {
		log.Warn("No new login succeeded after access was restored; undoing the rest", "run", g.Run)
		return g.undoRest(ctx, g.firstOutcome(missedFile))
	}

	log.Warn("No new login confirmed the run; restoring access", "run", g.Run)
	first := g.restoreAccess(ctx, log)
	if g.Wait > 0 && g.beginWait(ctx, first) {
		log.Warn("Restored access; waiting for a new login", "run", g.Run, "wait", g.Wait)
		return nil
	}
	return g.undoRest(ctx, first)
}
