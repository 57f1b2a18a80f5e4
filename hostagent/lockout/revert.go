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

// restoreAccess is the first stage of a revert. Repeating it is harmless.
//
// Live network state comes first: a sub-task or a store may wait for a file server. It also comes
// last, because the services that are reloaded change it.
func (g *guard) restoreAccess(ctx context.Context, log *slog.Logger) *outcome {
	_ = g.drain(ctx, drainBriefly) // reported below
	r := g.newRestoration(ctx, true)
	for _, rule := range r.found.rulesNotIn(r.before) { // no undo store keeps them
		log.Info("Firewall rule is new", "rule", rule)
	}
	if r.unreadable == nil {
		r.settings = r.before.restore(ctx, g.marked())
	}

	// No login counts before the package manager has ended, since its packages may lock out again.
	early := new(outcome)
	if packages := (packageWait{g}); packages.busy(ctx) {
		log.Info("A task is changing packages; restoring access and waiting for it")
		early = r.run(ctx)
		packages.wait(ctx)
	}
	if err := g.drain(ctx, drainWithin); err != nil {
		r.problems = append(r.problems, result(wire.ChangeExternal, "running task", err))
	}

	done := r.run(ctx).after(early)
	hasRest := slices.ContainsFunc(done.Items, isRest) || len(g.irreversibleTasks()) > 0
	done.Items = slices.DeleteFunc(done.Items, isRest)
	if hasRest {
		done.Items = append(done.Items, wire.RestOfRun())
	}
	return done
}

func isRest(it wire.UndoItem) bool { return it.Action == wire.UndoKept }

// undoRest is the second stage of a revert. first is the outcome of restoreAccess. Repeating the
// stage is harmless.
func (g *guard) undoRest(ctx context.Context, first *outcome) *outcome {
	r := g.newRestoration(ctx, false)
	r.loaded = first.Items
	done := r.run(ctx)
	if done.LeftAlone {
		done.Items = slices.Concat(done.Items, slices.DeleteFunc(first.Items, isCheck))
		done.Rules, done.AccessOnly = first.Rules, true
	} else {
		done = done.after(first)
		done.Items = append(done.Items, g.irreversibleTasks()...)
	}

	done.Saved = g.saved(ctx)
	g.reportDown(ctx, done)
	return done
}

func isCheck(it wire.UndoItem) bool { return it.Action == wire.UndoChecked }

// restoration restores the stores, the services that logins need, and the live state for one stage.
type restoration struct {
	guard      *guard
	accessOnly bool
	before     *live // the wanted state, unless it is unreadable
	unreadable error
	found      *live           // the firewall at the beginning
	loaded     []wire.UndoItem // of an earlier stage, which has reloaded their services
	problems   []wire.UndoItem
	settings   []wire.UndoItem // the results of restoring live state
}

func (g *guard) newRestoration(ctx context.Context, accessOnly bool) *restoration {
	r := &restoration{guard: g, accessOnly: accessOnly, found: &live{Tables: g.readFirewall(ctx)}}
	r.before, r.unreadable = g.wantedLive()
	if r.unreadable != nil {
		r.problems = append(r.problems, result(wire.ChangeExternal, "live state", r.unreadable))
	}
	r.before.left, r.before.profileCopies = g.readLeft(ctx, r.before), g.profileCopies()
	return r
}

func (r *restoration) run(ctx context.Context) *outcome {
	g := r.guard
	if unlock, err := filelock.Dir(g.path(gate.Root), 0); err == nil { // one revert at a time
		defer unlock()
	}

	var items, undone, reloaded []wire.UndoItem
	stores, changed := g.stores(), g.marked()
	for pass := 0; pass < 2 && len(stores) > 0; pass++ { // a store that failed may need the network, or was killed
		for _, s := range stores {
			s.failed, s.accessOnly = false, r.accessOnly
			undone = slices.DeleteFunc(undone, func(it wire.UndoItem) bool { return it.Change.Name == s.name() })
		}
		items = append(items, g.restorePermissions(false)...) // a store in another's directory is refused
		latest, newer := r.undo(ctx, stores)
		if len(newer) > 0 && pass == 0 {
			return &outcome{Items: append(newer, latest...), LeftAlone: true}
		}

		latest = slices.Concat(latest, newer, g.restorePermissions(true))
		undone, stores = append(undone, latest...), slices.DeleteFunc(stores, func(s *store) bool { return !s.failed })
		if r.unreadable == nil && (pass == 0 || slices.ContainsFunc(latest, succeeded)) {
			reloaded = append(reloaded, r.before.reload(ctx, g.restored(ctx, r.notLoaded(latest)), changed)...)
			r.settings = finalResults(r.settings, r.before.restore(ctx, changed))
		}
	}

	undone = withoutRepaired(undone, reloaded)
	rules := r.found.rulesNotIn(&live{Tables: g.readFirewall(ctx)})
	return &outcome{
		Items: slices.Concat(r.problems, items, undone, reloaded, r.settings),
		Rules: append(rules, g.resetFailedLogins(ctx, g.restored(ctx, undone))...),
	}
}

// undo is guard.undo. In the first stage no cause counts, so the stores need not agree.
func (r *restoration) undo(ctx context.Context, stores []*store) (items, newer []wire.UndoItem) {
	if !r.accessOnly {
		return r.guard.undo(ctx, stores)
	}
	for _, s := range stores {
		restored, _ := r.guard.undo(ctx, []*store{s})
		items = append(items, restored...)
	}
	return items, nil
}

// notLoaded leaves out what an earlier stage has restored, so that no interface goes down twice.
func (r *restoration) notLoaded(items []wire.UndoItem) []wire.UndoItem {
	loaded := map[string]bool{}
	for _, it := range r.loaded {
		loaded[it.Change.Name] = succeeded(it)
	}
	return slices.DeleteFunc(slices.Clone(items), func(it wire.UndoItem) bool {
		return it.Status == wire.UndoUnchanged && loaded[it.Change.Name]
	})
}

// reportDown adds the services that ran before the run and are down, whether the run or the revert
// has stopped them. They count as remaining items.
func (g *guard) reportDown(ctx context.Context, o *outcome) {
	var err error
	if o.Down, err = g.down(ctx, g.Services, g.Ports); err != nil {
		o.Items = append(o.Items, result(wire.ChangeExternal, "check of the services", err))
	}

	for _, name := range o.Down {
		reported := slices.ContainsFunc(o.Items, func(it wire.UndoItem) bool {
			return it.Action == wire.UndoChecked && it.Change.Name == strings.TrimSuffix(name, ".service")
		})
		if !reported {
			it := result(wire.ChangeUnit, name, errors.New("it ran before the run, and is down"))
			it.Action = wire.UndoChecked
			o.Items = append(o.Items, it)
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
