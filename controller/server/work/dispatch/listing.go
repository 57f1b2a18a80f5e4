package dispatch

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"volant/controller/project/inventory"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/queue"
	"volant/internal/panics"
)

// listForApprover starts to list the hosts of a request that awaits approval, once.
func (dq *Queue) listForApprover(ctx context.Context, q *model.Request) {
	const others = 5 * time.Second // for so long, it is left to the server that received it

	awaitsApprover := q.State == model.RequestAwaitingApproval
	listable := q.Definition != nil && !q.Unsupported
	if !awaitsApprover || !listable || q.Listing != nil {
		return
	}

	receivedHere := !dq.DB.Shared() || dq.Cluster.Is(q.Server)
	if receivedHere || dq.Now().Sub(q.Requested).Abs() > others {
		dq.startListing(ctx, q)
	}
}

// awaitsListing reports whether a queued request needs a listing before it starts, and starts that.
// Limited runs of concurrent jobs do, and those that may have only held hosts.
// A listing from before a wait shows what to wait for, but a
// run starts only with a fresh one: a dynamic inventory may have changed.
func (dq *Queue) awaitsListing(ctx context.Context, q *model.Request, pause *model.Pause, waits, fresh bool) bool {
	c := dq.Requests.Conditions(q)
	c.Pause = pause
	if fresh || q.Unsupported {
		return false
	}

	if !dq.confinable(q) {
		needs := len(q.Options.Held) > 0 && q.Options.Hosts == nil
		if needs && !waits {
			dq.startListing(ctx, q)
		}
		return needs
	}

	if !waits {
		dq.startListing(ctx, q)
		return true
	}

	// c has no other runs. If the request would start without them, its hosts may end the wait.
	hostsKnown := q.Listing != nil && q.Listing.Complete
	if !hostsKnown && queue.Admit(q, c).Wait == "" {
		dq.startListing(ctx, q)
	}
	return true
}

// confinable reports whether a run may start beside others of its job, on its listed hosts.
func (dq *Queue) confinable(q *model.Request) bool {
	return q.Options.Limited() && queue.Concurrent(q, dq.Requests.Conditions(q))
}

// startListing lists the hosts of a request in the background. If it cannot do so yet, a later pass calls it again.
func (dq *Queue) startListing(ctx context.Context, q *model.Request) {
	p, _, err := dq.CurrentJob(q)
	if errors.As(err, new(projects.NotReadyError)) {
		return
	}

	forApprover := q.State == model.RequestAwaitingApproval
	if forApprover && err == nil && !dq.Projects.Ready(p, q.Requested) {
		return
	}

	_ = dq.background(ctx, q, taskList, dq.list) // sweep reports a failure
}

// list is the task that lists and stores the hosts of a request. Its result is the listing of a queued one.
func (dq *Queue) list(ctx context.Context, q *model.Request) (any, error) {
	q.Options.Held = nil // they are listed too
	queued := q.State == model.RequestQueued
	listing := &model.Listing{Complete: queued && dq.confinable(q)}
	err := panics.Catch(func() (err error) {
		listing.Hosts, err = dq.Requests.ListHosts(ctx, q, listing.Complete)
		return err
	})
	if err != nil {
		listing.Error, _, _ = strings.Cut(err.Error(), "\ngoroutine ")
	}

	err = dq.Requests.Apply(ctx, q, queue.List, func(next *model.Request) { next.Listing = listing })
	if !queued {
		return nil, err
	}
	return listing, err
}

// listReach lists, in the background, the hosts that the run of a queued or running request can reach.
func (dq *Queue) listReach(ctx context.Context, q *model.Request) {
	if dq.Requests.Reaches().NeedsReach(q) {
		dq.inBackground(ctx, q, taskReach, dq.Requests.Reaches().ListReach)
	}
}

// confine narrows the spec of a run that is about to start to its listed hosts, so that it meets no
// other run of its job even if the inventory has changed since. The stored spec stays as it is.
func (dq *Queue) confine(q *model.Request, spec model.RunSpec) model.RunSpec {
	l := q.Listing
	hostsKnown := l != nil && l.Complete && len(l.Hosts) > 0
	if !hostsKnown || !queue.Concurrent(q, dq.Requests.Conditions(q)) {
		q.Listing = nil
		return spec
	}

	spec.Options.Hosts = l.Hosts
	q.Listing = &model.Listing{Hosts: l.Hosts, Complete: true, Enforced: true}
	if slices.Equal(slices.Sorted(slices.Values(inventory.SplitPatterns(spec.Options.Limit))), l.Hosts) {
		spec.Options.Limit = "" // it only repeats the hosts, and would make the recorded limit hard to read
	}
	return spec
}
