package executor

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"volant/controller/inventory"
	"volant/controller/server/model"
	"volant/controller/server/projects"
	"volant/controller/server/queue"
	"volant/controller/server/store"
)

const (
	// listingTimeout is how long the hosts of a request may take to list.
	listingTimeout = time.Minute
	maxListings    = 4        // at a time
	maxListingSize = 16 << 20 // bytes of output
	// everyHost is a playbook that selects all hosts within the limit. A job's own plays do not show
	// the hosts of groups that are made during the run.
	everyHost = "- hosts: all,localhost\n  gather_facts: false\n"
)

const errUnapprovedRef = model.UserError("Listing them would run code of the requested ref, which is not approved.")

// listForApprover starts to list the hosts of a request that awaits approval, once.
func (e *Executor) listForApprover(ctx context.Context, q *model.Request) {
	const others = 5 * time.Second // for so long, it is left to the server that received it
	if q.State == model.RequestAwaitingApproval && q.Listing == nil && q.Definition != nil && !q.Unsupported &&
		(!e.DB.Shared() || e.Cluster.Is(q.Server) || e.Now().Sub(q.Requested).Abs() > others) {
		e.startListing(ctx, q)
	}
}

// awaitsListing reports whether a queued request needs a listing before it starts, and starts that.
// Limited runs of concurrent jobs do, and those that may have only held hosts.
// A listing from before a wait shows what to wait for, but a
// run starts only with a fresh one: a dynamic inventory may have changed.
func (e *Executor) awaitsListing(ctx context.Context, q *model.Request, pause *model.Pause, waits, fresh bool) bool {
	c := e.conditions(q)
	if c.Pause = pause; fresh || q.Unsupported {
		return false
	}
	if !e.confinable(q) {
		needs := len(q.Options.Held) > 0 && q.Options.Hosts == nil
		if needs && !waits {
			e.startListing(ctx, q)
		}
		return needs
	}
	if !waits || (q.Listing == nil || !q.Listing.Complete) && queue.Admit(q, c).Wait == "" {
		e.startListing(ctx, q)
	}
	return true
}

// confinable reports whether a run may start beside others of its job, on its listed hosts.
func (e *Executor) confinable(q *model.Request) bool {
	return q.Options.Limited() && queue.Concurrent(q, e.conditions(q))
}

// startListing lists the hosts of a request in the background. If it cannot do so yet, a later pass calls it again.
func (e *Executor) startListing(ctx context.Context, request *model.Request) {
	q := *request
	q.Options.Held = nil // they are listed too
	p, _, err := e.currentJob(&q)
	if e.localOf(&q).listing || e.listings.Load() >= maxListings || errors.As(err, new(projects.NotReadyError)) {
		return
	}
	if q.State == model.RequestAwaitingApproval && err == nil && !e.Projects.Ready(p, q.Requested) {
		return
	}
	e.listings.Add(1)
	e.update(&q, func(l *local) { l.listing = true })
	e.work.Go(func() { // ends with ctx or listingTimeout
		queued := q.State == model.RequestQueued
		listing := &model.Listing{Complete: queued && e.confinable(&q)}
		err := Recovered(func() (err error) {
			listing.Hosts, err = e.listHosts(ctx, &q, listing.Complete)
			return err
		})
		if err != nil {
			listing.Error, _, _ = strings.Cut(err.Error(), "\ngoroutine ")
		}
		listing.Domains = e.domainsForApprover(ctx, &q)
		err = e.apply(ctx, &q, queue.List, func(next *model.Request) { next.Listing = listing })
		stored := ignoring(err, store.ErrRequestChanged) == nil
		if !stored && ctx.Err() == nil {
			e.Log.Warn("Storing the hosts of a request failed", "request", q.ID, "error", err)
		}
		e.update(&q, func(l *local) {
			if l.listing = false; queued {
				l.fresh = listing
			}
		})
		if e.listings.Add(-1); stored {
			signal(e.wakeups)
		}
	})
}

// listable returns the spec of a request with its variables, if its code may run to list its hosts.
func (e *Executor) listable(ctx context.Context, q *model.Request) (spec model.RunSpec, _ *projects.Project, err error) {
	if q.State == model.RequestQueued {
		return e.admit(ctx, q)
	}
	if q.Options.Ref != "" {
		return spec, nil, errUnapprovedRef
	}
	p, j, err := e.currentJob(q)
	if err != nil {
		return spec, nil, err
	}
	if text := e.Outdated(q); text != "" {
		return spec, nil, model.UserError(text)
	}
	spec, err = e.buildSpec(q.RunSpec, p, j, q.Content)
	return spec, p, err
}

// listHosts runs the command of a request with --list-hosts. complete is as in model.Listing.
func (e *Executor) listHosts(ctx context.Context, q *model.Request, complete bool) ([]string, error) {
	if q.Options.Undo != nil {
		return e.hostsOfUndo(ctx, q.Options)
	}
	if q.PipelineKind() == model.PipelineSteps {
		return nil, userError("Each step has the hosts of its own job.")
	}
	spec, p, err := e.listable(ctx, q)
	if err != nil {
		return nil, err
	}
	spec.Options.Verbosity, spec.Definition.RevertOnLockout = 0, 0
	spec.Options.PlanFor, spec.Options.PlanOnly, spec.Options.Plan = 0, false, nil
	cmd, files, err := e.command(ctx, spec, p, e.unseal(q))
	if err != nil {
		return nil, err
	}
	if complete {
		cmd.Args = slices.Insert(cmd.Args, 2+len(spec.Definition.Playbooks), files.Add(everyHost))
	}
	cmd.Args = slices.Insert(cmd.Args, 2, "--list-hosts")
	cmd.Env = append(cmd.Env, "ANSIBLE_FORCE_COLOR=false", "ANSIBLE_NOCOLOR=true", "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED=true")
	out := &limited{most: maxListingSize}
	cmd.Stdout, cmd.WaitDelay, cmd.SysProcAttr = out, time.Second, &syscall.SysProcAttr{Setsid: true}
	files.User.Prepare(cmd)
	if err := files.Start(cmd); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = files.User.Signal(-cmd.Process.Pid, syscall.SIGKILL) }) // it may just have ended
	switch err := cmd.Wait(); {
	case !stop():
		return nil, userError("Listing them took longer than %s.", listingTimeout)
	case err != nil: // its messages may hold secrets, which only the record of a run masks
		return nil, userError("Listing them failed (%s): the limit matches no host, or the inventory or the playbook has an error. A check run shows the details.", err)
	case out.buf.Len() == maxListingSize:
		return nil, userError("There are too many to list.")
	}
	return parseHosts(bufio.NewScanner(&out.buf))
}

// parseHosts returns the sorted names in the output of --list-hosts.
func parseHosts(lines *bufio.Scanner) (hosts []string, err error) {
	lines.Buffer(nil, maxListingSize)
	lists, left := 0, 0
	for lines.Scan() {
		line := strings.TrimSpace(lines.Text())
		if left > 0 {
			hosts, left = append(hosts, line), left-1
		} else if count, ok := strings.CutPrefix(line, "hosts ("); ok {
			if left, err = strconv.Atoi(strings.TrimSuffix(count, "):")); err != nil {
				return nil, fmt.Errorf("reading the list of hosts: %w", err)
			}
			lists++
		}
	}
	slices.Sort(hosts)
	if hosts = slices.Compact(hosts); lists == 0 || left != 0 || len(hosts) > maxHosts {
		return nil, userError("The list is incomplete or too long.")
	}
	return hosts, lines.Err()
}

// confine narrows the spec of a run that is about to start to its listed hosts, so that it meets no
// other run of its job even if the inventory has changed since. The stored spec stays as it is.
func (e *Executor) confine(q *model.Request, spec model.RunSpec) model.RunSpec {
	if l := q.Listing; l != nil && l.Complete && len(l.Hosts) > 0 && queue.Concurrent(q, e.conditions(q)) {
		spec.Options.Hosts, q.Listing = l.Hosts, &model.Listing{Hosts: l.Hosts, Complete: true, Enforced: true}
		if slices.Equal(slices.Sorted(slices.Values(inventory.SplitPatterns(spec.Options.Limit))), l.Hosts) {
			spec.Options.Limit = "" // it only repeats the hosts, and would make the recorded limit hard to read
		}
	} else {
		q.Listing = nil
	}
	return spec
}

// ahead returns the earlier queued requests that wait only for other runs.
func (e *Executor) ahead(ctx context.Context, q *model.Request, pause *model.Pause) ([]queue.Neighbor, error) {
	open, err := e.DB.OpenRequests(ctx)
	if err != nil {
		return nil, err
	}
	return e.neighbors(ctx, q, slices.DeleteFunc(open, func(other *model.Request) bool {
		if other.ID >= q.ID || other.State != model.RequestQueued || other.Unsupported || queue.Yields(other) {
			return true
		}
		c := e.conditions(other)
		c.Pause = pause
		return c.Rules == nil || queue.Admit(other, c).Wait != ""
	}))
}

// neighbors adds to other requests what is known about the hosts of their jobs.
func (e *Executor) neighbors(ctx context.Context, q *model.Request, others []*model.Request) (out []queue.Neighbor, err error) {
	for _, other := range others {
		n := queue.Neighbor{Request: other}
		if other.FullName() != q.FullName() {
			if n.HostsShared, n.HostsKnown, err = e.DB.JobsShareHosts(ctx, q.FullName(), other.FullName()); err != nil {
				return nil, err
			}
		}
		out = append(out, n)
	}
	return out, nil
}
