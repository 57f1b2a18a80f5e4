package lockout

import (
	"context"
	"sync"
	"time"

	"volant/controller/fleet"
	"volant/wire"
)

const (
	noticeWithin = 5 * time.Second
	noticePoll   = 500 * time.Millisecond
)

// noteKeeping notes that a host keeps what the run has changed there, or a part of it.
func (k *Keeper) noteKeeping(name string) {
	if k.changed(name) {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.keeping[name] = true
	}
}

func (k *Keeper) changed(name string) bool { return k.opt.Changed != nil && k.opt.Changed(name) }

// othersKeep reports whether another host keeps changes of the run, or is expected to.
func (k *Keeper) othersKeep(name string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	for other := range k.keeping {
		if other != name {
			return true
		}
	}
	for other, h := range k.hosts { // empty during Confirm
		if other != name && h.isRenewed() && k.changed(other) {
			return true
		}
	}
	return false
}

// isRenewed reports whether the host's last login succeeded, and the next is not overdue.
func (h *host) isRenewed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.failing && time.Until(h.deadline) > h.k.opt.Within/2
}

// notifyBeforeDeadline calls notify whenever the host is about to revert, until ctx ends. A notice
// cannot be withdrawn, so it waits as long as it can for the other hosts to lock out too.
func (h *host) notifyBeforeDeadline(ctx context.Context) {
	lead := min(h.k.opt.Within/5, noticeWithin)
	for {
		left := h.left()
		pause := min(left-lead, h.k.opt.Within/2) // the end of a reboot shortens the deadline
		if left < 0 {
			pause = h.k.opt.Within / 2
		} else if left <= lead {
			h.notify(ctx)
		}

		select {
		case <-ctx.Done():
			return
		case <-time.After(max(pause, noticePoll)):
		}
	}
}

// notifyUnconfirmed notifies the hosts whose confirmation has failed.
func notifyUnconfirmed(ctx context.Context, hosts map[string]*host) {
	var all sync.WaitGroup
	for _, h := range hosts {
		if h.failure != nil && h.left() > 0 {
			all.Go(func() { h.notify(ctx) })
		}
	}
	all.Wait()
}

// notify sends wire.LockoutSplit if other hosts keep the run. It uses the open connection, which
// outlives most lockouts. A host that does not get the notice reverts as if it were the only one.
func (h *host) notify(ctx context.Context) {
	h.mu.Lock()
	link := h.link
	request := &wire.LockoutRequest{Op: wire.LockoutSplit, Guard: h.id}
	h.mu.Unlock()
	if link == nil || h.notified.Load() || !h.k.othersKeep(h.name) {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), noticeWithin)
	go func() { // ends when the link gives up, which takes longer than ctx
		defer cancel()
		reply, err := fleet.AskLockout(ctx, link.Run, request)
		if err == nil && reply.State == wire.LockoutArmed {
			h.notified.Store(true)
			h.k.noteKeeping(h.name)
		}
	}()
	<-ctx.Done()
}
