package lockout

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"volant/hostagent/lockout/gate"
	"volant/internal/filelock"
	"volant/wire"
)

// How long to wait for canceled sub-tasks to end: before the network is restored, and before the files are.
const (
	drainBriefly = 2 * time.Second
	drainWithin  = 15 * time.Second
)

// revert undoes the run. Repeating it is harmless.
//
// Live network state comes first: a sub-task or a store may wait for a file server, and the undo may remove the
// programs that restore it. It also comes last, because the services that are reloaded change it.
func (g *guard) revert(ctx context.Context, log *slog.Logger) *outcome {
	var items []wire.UndoItem
	before, unreadable := g.wantedLive()
	if unreadable != nil {
		items = append(items, result(wire.ChangeExternal, "live state", unreadable))
	}
	var settings []wire.UndoItem
	_ = g.drain(ctx, drainBriefly) // reported below
	before.left, before.profileCopies = g.readLeft(ctx, before), g.profileCopies()
	found := &live{Tables: g.readFirewall(ctx)}
	for _, rule := range found.rulesNotIn(before) { // no undo store keeps them
		log.Info("Firewall rule is new", "rule", rule)
	}
	if unreadable == nil {
		settings = before.restore(ctx, g.marked())
	}
	var early []wire.UndoItem
	var resets []string
	if packages := (packageWait{g}); packages.busy(ctx) {
		log.Info("A task is changing packages; restoring access and waiting for it")
		early = packages.restoreAccess(ctx, before, unreadable == nil)
		resets = g.resetFailedLogins(ctx, g.restored(ctx, early))
		packages.wait(ctx)
	}
	if err := g.drain(ctx, drainWithin); err != nil {
		items = append(items, result(wire.ChangeExternal, "running task", err))
	}
	unlock, err := filelock.Dir(g.path(gate.Root), 0) // one revert at a time
	if err == nil {
		defer unlock()
	}
	var undone, reloaded []wire.UndoItem
	stores, changed := g.stores(), g.marked()
	for pass := 0; pass < 2 && len(stores) > 0; pass++ { // a store that failed may need the network, or was killed
		for _, s := range stores {
			s.failed, undone = false, slices.DeleteFunc(undone, func(it wire.UndoItem) bool { return it.Change.Name == s.name() })
		}
		items = append(items, g.restorePermissions(false)...) // a store in another's directory is refused
		latest := g.undo(ctx, stores)
		latest = append(latest, g.restorePermissions(true)...)
		undone, stores = append(undone, latest...), slices.DeleteFunc(stores, func(s *store) bool { return !s.failed })
		if unreadable == nil && (pass == 0 || slices.ContainsFunc(latest, succeeded)) {
			reloaded = append(reloaded, before.reload(ctx, g.restored(ctx, latest), changed)...)
			settings = finalResults(settings, before.restore(ctx, changed))
		}
	}

	undone = withoutRepaired(append(early, undone...), reloaded)
	done := &outcome{items: slices.Concat(items, undone, g.irreversibleTasks(), reloaded, settings), saved: g.saved(ctx)}
	done.rules = found.rulesNotIn(&live{Tables: g.readFirewall(ctx)})
	done.rules = slices.Concat(done.rules, resets, g.resetFailedLogins(ctx, g.restored(ctx, undone)))
	g.reportDown(ctx, done)
	return done
}

// reportDown adds the services that ran before the run and are down, whether the run or the revert
// has stopped them. They count as remaining items.
func (g *guard) reportDown(ctx context.Context, o *outcome) {
	var err error
	if o.down, err = g.down(ctx, g.Services, g.Ports); err != nil {
		o.items = append(o.items, result(wire.ChangeExternal, "check of the services", err))
	}

	for _, name := range o.down {
		reported := slices.ContainsFunc(o.items, func(it wire.UndoItem) bool {
			return it.Action == wire.UndoChecked && it.Change.Name == strings.TrimSuffix(name, ".service")
		})
		if !reported {
			it := result(wire.ChangeUnit, name, errors.New("it ran before the run, and is down"))
			it.Action = wire.UndoChecked
			o.items = append(o.items, it)
		}
	}
}

// withoutRepaired removes the failures of the undo to start, restart or reload a unit that the
// guard has restarted since.
func withoutRepaired(undone, reloaded []wire.UndoItem) []wire.UndoItem {
	restarted := map[string]bool{}
	for _, it := range reloaded {
		restarted[strings.TrimSuffix(it.Change.Name, ".service")] = it.Action == wire.UndoRestarted
	}

	kinds := []wire.ChangeKind{wire.ChangeUnit, wire.ChangeRestart, wire.ChangeReload}
	return slices.DeleteFunc(undone, func(it wire.UndoItem) bool {
		failedAction := it.Status == wire.UndoFailed && it.Action != wire.UndoChecked && slices.Contains(kinds, it.Change.Kind)
		return failedAction && restarted[strings.TrimSuffix(it.Change.Name, ".service")]
	})
}

// marked returns the classes of live state that the run may have changed.
func (g *guard) marked() map[string]bool {
	return map[string]bool{gate.Firewall: exists(g.file(gate.Firewall)), gate.Network: exists(g.file(gate.Network))}
}

// drain waits for the run's sub-tasks, which cancel themselves when the gate closes.
func (g *guard) drain(ctx context.Context, within time.Duration) error {
	f, err := os.Open(g.file(gate.Private(g.Recipient)))
	if os.IsNotExist(err) { // 0.3.0 armed the host
		f, err = os.Open(g.file(gate.Closed))
	}
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // only locked
	for ; filelock.TryLock(f) != nil; within -= pollEvery {
		if within <= 0 || g.clock.sleep(ctx, pollEvery) != nil {
			return errors.New("it did not stop, and may have changed the host during the revert")
		}
	}
	return nil
}

// finalResults merges the results of restoring live state twice. A failure of the first pass counts only for a
// table that the last does not see, because the undo has removed its tool. What needed no change is left out.
func finalResults(first, last []wire.UndoItem) (items []wire.UndoItem) {
	first = slices.DeleteFunc(first, func(it wire.UndoItem) bool {
		tool, _, _ := strings.Cut(it.Change.Name, " table ")
		return !succeeded(it) && !slices.Contains(firewallTools, tool)
	})
	places := map[string]int{}
	for _, it := range slices.Concat(first, last) {
		i, seen := places[it.Change.Name]
		switch {
		case !seen:
			places[it.Change.Name], items = len(items), append(items, it)
		case it.Status != wire.UndoUnchanged:
			items[i] = it
		case items[i].Status != wire.UndoUnchanged:
			items[i] = result(it.Change.Kind, it.Change.Name, nil)
		}
	}
	return slices.DeleteFunc(items, func(it wire.UndoItem) bool { return it.Status == wire.UndoUnchanged })
}

// result describes one step of the revert.
func result(kind wire.ChangeKind, name string, err error) wire.UndoItem {
	it := wire.UndoItem{Change: wire.Change{Kind: kind, Name: name, Reversal: wire.ReversalCounter}, Status: wire.UndoRestored}
	if err != nil {
		it.Status, it.Reason = wire.UndoFailed, err.Error()
	}
	return it
}

// unchanged describes live state that is as it was before the run.
func unchanged(name string) wire.UndoItem {
	it := result(wire.ChangeExternal, name, nil)
	it.Status = wire.UndoUnchanged
	return it
}

func succeeded(it wire.UndoItem) bool {
	return it.Status == wire.UndoRestored || it.Status == wire.UndoUnchanged
}
