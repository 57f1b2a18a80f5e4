package undo

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/proc"
	"volant/wire"
)

const (
	stopPollEvery = 50 * time.Millisecond
	stopWithin    = proc.KillGrace + 3*time.Second
)

// StopRun stops the processes that a run has started since Options.Since, so that none writes after
// its undo. It returns an item for each group, also for those that it leaves running because they
// may be services. With Options.Check it stops nothing. After an error, the run must not be undone;
// a lockout revert gets an item instead.
func (s *Store) StopRun(ctx context.Context, req *wire.UndoRequest, opt Options) (items []wire.UndoItem, err error) {
	d, err := s.openDir(false)
	if err != nil {
		return nil, nil //nolint:nilerr // Serve reports it
	}
	defer d.close()

	report := func(p proc.Process, reason string, detail wire.UndoDetail) {
		change := wire.Change{Kind: wire.ChangeExternal, Name: fmt.Sprintf("process %d (%s)", p.PID, p.Name), Reversal: wire.ReversalNone}
		known := slices.ContainsFunc(items, func(it wire.UndoItem) bool { return it.Change == change })
		if !known && len(items) < maxGroups {
			items = append(items, wire.UndoItem{Change: change, Status: wire.UndoNotReversed, Reason: reason, Detail: detail})
		}
	}

	var due []runningGroup
	spared := map[int]bool{}
	for _, g := range d.runningGroups() {
		if g.Log != logName(req.Run, req.Host) || g.Time <= opt.Since {
			continue
		}

		manager := slices.IndexFunc(g.members, proc.Process.ManagesPackages)
		switch {
		case manager >= 0 && !req.Lockout:
			return nil, fmt.Errorf("the run is still changing packages (process %d); undo it again when that has ended", g.members[manager].PID)
		case manager < 0 && g.Handler && req.Handlers && g.mayBeService(req.Killed): // the handler restarts it
			spared[g.ID] = true
		case manager >= 0, g.mayBeService(req.Killed || req.Lockout):
			report(g.members[0], "the run started it, and it still runs", "")
			spared[g.ID] = true
		case opt.Check:
			report(g.members[0], "the run started it, and the undo would stop it", wire.DetailWouldStop)
		default:
			due = append(due, g)
		}
	}

	for _, p := range stopGroups(ctx, due, spared) {
		if !req.Lockout {
			return nil, fmt.Errorf("process %d (%s) of the run cannot be stopped; undo the run again when it has ended", p.PID, p.Name)
		}
		report(p, "the run started it, and it cannot be stopped", "")
	}
	for _, g := range due {
		report(g.members[0], "it was still running and was stopped; its effects are unknown", "")
	}
	return items, nil
}

// mayBeService reports whether stopping the group may be an outage. killed says that the run did
// not end.
func (g *runningGroup) mayBeService(killed bool) bool {
	if !g.Left { // unless it leads the group, a server is only a part of an unfinished command
		return g.members[0].Listens()
	}

	leftOnPurpose := !killed && !g.Job
	return leftOnPurpose || slices.ContainsFunc(g.members, proc.Process.Listens)
}

// stopGroups ends the processes of some groups, except descendants in the spared groups, and
// returns those that remain. Parents get their signal first, so that a script does not go on with
// its next command.
func stopGroups(ctx context.Context, groups []runningGroup, spared map[int]bool) (left []proc.Process) {
	if len(groups) == 0 {
		return nil
	}

	begin := time.Now()
	for first := true; ; first = false {
		all := slices.DeleteFunc(proc.Processes(), func(p proc.Process) bool { return spared[p.Group] })
		known := left
		for _, g := range groups {
			known = append(known, g.Members(all)...)
		}
		left = proc.Family(all, func(p proc.Process) bool { return slices.ContainsFunc(known, p.Same) })
		if len(left) == 0 || time.Since(begin) > stopWithin {
			return left
		}

		for _, p := range left {
			if first {
				_ = unix.Kill(p.PID, unix.SIGTERM) // the next round shows the result
			} else if time.Since(begin) > proc.KillGrace {
				_ = unix.Kill(p.PID, unix.SIGKILL)
			}
		}

		select {
		case <-ctx.Done():
			return left
		case <-time.After(stopPollEvery):
		}
	}
}
