package lockout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/controller/link/fleet"
	"volant/wire"
)

// awaitWithin is longer than an agent waits for the guard of another run.
const awaitWithin = 6 * time.Minute

// Before precedes the first sub-task of each task on a host, in every run. It waits for the guards of other
// runs that the agent has announced, and reports its verdicts. The sub-task must not be sent after an error.
// login is only called if a guard waits for one. k may be nil.
func (k *Keeper) Before(ctx context.Context, name string, link fleet.Link, login func() (*Login, error)) error {
	if k == nil {
		return nil
	}
	if blocked, ok := k.blocked.Load(name); ok {
		return blocked.(error) //nolint:forcetypeassert // see block
	}
	hello := link.Info()
	if !hello.Verdicts && len(hello.Guards) == 0 {
		return nil
	}
	if _, done := k.asked.LoadOrStore([2]any{link, hello.Clock}, true); done {
		return nil
	}
	if len(k.others(hello.Guards)) > 0 {
		_, err := k.await(ctx, name, link, login)
		return err
	}
	if hello.Verdicts {
		k.collect(ctx, name, link)
	}
	return nil
}

// After follows a sub-task that gave out, which may be nil, or the fault err. If another run had armed the host
// by then, it waits for the verdict, and fails unless that run is confirmed: the sub-task may have relied on
// its changes. link and login are only called then. k may be nil.
func (k *Keeper) After(ctx context.Context, name string, link func() (fleet.Link, error), login func() (*Login, error), out *wire.Outcome, err error) error {
	if k == nil {
		return nil
	}
	if fault, ok := errors.AsType[*wire.Fault](err); ok && fault.Code == wire.FaultArmed {
		return k.block(name, shown(fault.Text))
	}
	if out == nil || len(out.Guards) == 0 && !out.Verdicts || ctx.Err() != nil {
		return nil
	}
	l, err := link()
	if err != nil {
		return err
	}
	others := k.others(out.Guards)
	if len(others) == 0 {
		if out.Verdicts {
			k.collect(ctx, name, l)
		}
		return nil
	}
	ended, err := k.await(ctx, name, l, login)
	if err == nil && slices.ContainsFunc(others, func(id string) bool { return ended[id] != wire.LockoutDisarmed }) {
		err = k.block(name, "another run armed the host during this task (--revert-on-lockout), and its revert may have changed the result")
	}
	return err
}

// others returns the guards that are not this run's.
func (k *Keeper) others(guards []string) []string {
	return slices.DeleteFunc(slices.Clone(guards), func(id string) bool {
		_, own := k.guards.Load(id)
		return own
	})
}

// await waits for the guards of other runs, and reports their verdicts. It logs in for those that
// have restored access, which keeps them from undoing the rest of their run.
func (k *Keeper) await(ctx context.Context, name string, link fleet.Link, login func() (*Login, error)) (map[string]wire.LockoutState, error) {
	k.opt.Warn(name + " is armed for another run (--revert-on-lockout). Waiting until that run is confirmed or reverted. " +
		"If the host waits for a login after restoring access, this run provides it.")
	limited, cancel := context.WithTimeout(ctx, awaitWithin)
	defer cancel()
	request := &wire.LockoutRequest{Op: wire.LockoutCollect, Run: k.opt.Run, Await: true, CanLogIn: true}
	reply, err := fleet.AskLockout(limited, link.Run, request)
	for logins := 1; err == nil && reply.State == wire.LockoutWaiting && request.CanLogIn; logins++ {
		request.CanLogIn = k.reach(limited, name, login) && logins < wire.MaxGuards
		reply, err = fleet.AskLockout(limited, link.Run, request)
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil:
		return nil, k.block(name, "the host is armed for another run (--revert-on-lockout), and waiting for its verdict failed: "+shown(err.Error()))
	case reply.Error != "":
		return nil, k.block(name, shown(reply.Error))
	}
	k.report(name, reply.Verdicts)
	return reply.Ended, nil
}

// reach makes the new login that the guard of another run waits for. It reports success.
func (k *Keeper) reach(ctx context.Context, name string, login func() (*Login, error)) bool {
	l, err := login()
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, minLoginWait)
		defer cancel()
		h := &host{k: k, name: name, home: k.opt.Logins.AgentHome(ctx, l.Target)}
		_, err = h.ask(ctx, l, wire.LockoutReach, 0)
	}
	if err != nil && ctx.Err() == nil {
		const format = "%s has restored access, but a new login with become has failed, so it may undo the rest of that run: %s"
		k.opt.Warn(fmt.Sprintf(format, name, err))
	}
	return err == nil
}

// block returns the error for all further tasks of a host. Confirm reports it again, in case they ignore errors.
func (k *Keeper) block(name, reason string) error {
	err := fmt.Errorf("cannot run on %s: %s", name, reason)
	k.blocked.Store(name, err)
	return err
}

// takeBlocked returns and forgets the blocked hosts.
func (k *Keeper) takeBlocked() (failures []Failure) {
	for name, err := range k.blocked.Range {
		failures = append(failures, Failure{Host: name.(string), Err: err.(error), Refused: true}) //nolint:forcetypeassert // see block
	}
	k.blocked.Clear()
	return failures
}
