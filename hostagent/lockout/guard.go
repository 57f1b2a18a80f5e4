package lockout

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/home"
	"volant/hostagent/lockout/gate"
	"volant/stage"
	"volant/wire"
)

const (
	pollEvery   = 250 * time.Millisecond
	saveEvery   = 2 * time.Second  // a reboot adds at most this to the deadline
	drainWithin = 15 * time.Second // for canceled sub-tasks to end
	maxAttempts = 5                // of a revert that keeps crashing
)

// Guard waits until the guard is disarmed or its deadline passes, and then reverts the run. After a
// crash or a reboot it continues.
func Guard(ctx context.Context, id string, log *slog.Logger) error {
	if gate.Dir(id) == "" {
		return fmt.Errorf("invalid guard %q", id)
	}
	home.Notify("READY=1")
	for {
		g, err := check(id)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			_ = g.remove() // a disarm is doing the same, unless it was interrupted
			return nil
		case err != nil:
			return err
		case g.decided():
			log.Warn("No new login confirmed the run; reverting it", "run", g.Run)
			return g.finish(ctx, log)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollEvery):
		}
	}
}

// check decides to revert if the deadline has passed. It holds the lock that renewing and disarming
// hold, so the host decides once.
func check(id string) (*guard, error) {
	unlock, err := lock(gate.Dir(id))
	if err != nil {
		return &guard{ID: id}, err
	}
	defer unlock()
	g, err := load(id)
	if err != nil || g.decided() {
		return g, err
	}
	switch left, rebooted := g.left(), g.Boot != stage.BootID(); {
	case left <= 0:
		if err := os.Rename(g.path(gate.Open), g.path(gate.Closed)); err != nil {
			return g, err
		}
		_ = syncDir(g.path("")) // a full or failing disk must not prevent the revert
	case rebooted || g.Left-left >= saveEvery:
		if g.setDeadline(left) != nil && rebooted {
			return g, os.Rename(g.path(gate.Open), g.path(gate.Closed)) // the time could never run out
		}
	}
	return g, nil
}

// finish reverts the run, leaves the verdict and removes the guard.
func (g *guard) finish(ctx context.Context, log *slog.Logger) error {
	if !exists(g.verdictPath(verdictSuffix)) {
		_ = g.deliver(pendingSuffix, nil) // it only makes the next run wait
		g.Attempts++
		_ = writeJSON(g.path(stateFile), g) // the disk may be full
		items := []wire.UndoItem{result(wire.ChangeExternal, "revert", errors.New("it was interrupted repeatedly"))}
		if g.Attempts <= maxAttempts {
			items = g.revert(ctx)
		}
		v := newVerdict(g, items)
		log.Warn("Reverted the run", "run", g.Run, "remaining", v.Remaining)
		if err := g.deliver(verdictSuffix, v); err != nil {
			log.Error("Cannot save the verdict", "err", err)
		}
	}
	_ = os.Remove(g.verdictPath(pendingSuffix))
	return g.remove()
}

// drain waits for the run's sub-tasks, which cancel themselves when the gate closes.
func (g *guard) drain() error {
	f, err := os.Open(g.path(gate.Closed))
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // only locked
	for start := time.Now(); unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) != nil; {
		if time.Since(start) > drainWithin {
			return errors.New("it did not stop, and may have changed the host during the revert")
		}
		time.Sleep(pollEvery) // flock has no timeout
	}
	return nil
}

// revert undoes the run. Repeating it is harmless.
func (g *guard) revert(ctx context.Context) (items []wire.UndoItem) {
	if err := g.drain(); err != nil {
		items = append(items, result(wire.ChangeExternal, "running task", err))
	}
	if unlock, err := lock(gate.Root); err == nil { // one revert at a time
		defer unlock()
	}
	var before live
	if err := readJSON(g.path(liveFile), &before); err != nil {
		return append(g.undo(ctx), result(wire.ChangeExternal, "live state", err))
	}
	firewall, network := exists(g.path(gate.Firewall)), exists(g.path(gate.Network))
	if firewall { // first, because the undo may remove the programs that do this
		items = append(items, before.restoreFirewall(ctx)...)
	}
	undone := g.undo(ctx)
	items = append(items, undone...)
	reloaded, touched := before.reload(ctx, undone, firewall, network)
	items = append(items, reloaded...)
	if network || touched[gate.Network] {
		items = append(items, before.restoreNetwork(ctx)...)
	}
	if firewall || touched[gate.Firewall] {
		items = append(items, before.restoreFirewall(ctx)...)
	}
	return items
}

// result describes one step of the revert.
func result(kind wire.ChangeKind, name string, err error) wire.UndoItem {
	it := wire.UndoItem{Change: wire.Change{Kind: kind, Name: name, Reversal: wire.ReversalCounter}, Status: wire.UndoRestored}
	if err != nil {
		it.Status, it.Reason = wire.UndoFailed, err.Error()
	}
	return it
}

func succeeded(it wire.UndoItem) bool {
	return it.Status == wire.UndoRestored || it.Status == wire.UndoUnchanged
}
