package relay

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/internal/wait"
	"volant/wire/outbound"
	"volant/wire/session"
)

const (
	// The shortest and the longest pause between looks at the states of waiting hosts.
	progressEvery  = 500 * time.Millisecond
	progressLatest = 10 * time.Second
	// progressPauseFactor makes the pause that many times as long as a slow look took.
	progressPauseFactor = 10
	// fewWaiters is how many hosts get a query each. More of them share one for all states.
	fewWaiters = 20
)

// waiter is a host on which `volant-agent join --wait` runs. A connection has at most one.
type waiter struct {
	host *model.EnrolledHost
	next chan outbound.Progress // holds one; keepProgress skips a waiter that has not taken it
}

// sendProgress reports the progress of its own jobs to an agent, until they have ended or it stops listening.
func (r *Relay) sendProgress(conn session.Conn) {
	stream, err := conn.AcceptStream(conn.Context())
	if err != nil {
		return
	}
	defer stream.Close() //nolint:errcheck // the agent has gone
	ctx := stream.Context()
	w := &waiter{next: make(chan outbound.Progress, 1)}
	for {
		if w.host, err = r.Hosts.DB.EnrolledHost(ctx, conn.Peer()); err == nil {
			break
		}
		if !wait.Sleep(ctx, progressLatest) { // the heartbeat reports a database that fails
			return
		}
	}
	if w.host == nil { // it was removed, and its connection ends
		return
	}
	if len(w.host.Jobs) == 0 {
		_ = outbound.Write(stream, outbound.Progress{State: outbound.Impossible, Why: "the enrollment link of this host names no job; create one with volant agent enroll --job"})
		return
	}
	r.waiters.Store(w, nil)
	defer r.waiters.Delete(w)
	for sent := (outbound.Progress{}); !sent.Final(); {
		select {
		case p := <-w.next:
			if p != sent && outbound.Write(stream, p) != nil {
				return
			}
			sent = p
		case <-ctx.Done():
			return
		}
	}
}

// keepProgress gives waiters their progress until ctx ends. Any server may run their jobs, so it
// reads the database, but only while a host waits.
func (r *Relay) keepProgress(ctx context.Context) {
	for pause := progressEvery; wait.Sleep(ctx, pause); {
		begun := time.Now()
		var waiters []*waiter
		for w := range r.waiters.Range {
			waiters = append(waiters, w.(*waiter))
		}
		_ = r.offerProgress(ctx, waiters) // the heartbeat reports a database that fails
		pause = min(max(progressEvery, progressPauseFactor*time.Since(begun)), progressLatest)
	}
}

func (r *Relay) offerProgress(ctx context.Context, waiters []*waiter) error {
	if len(waiters) == 0 {
		return nil
	}
	states, err := r.statesOf(ctx, waiters)
	if err != nil {
		return err
	}
	stopped, err := r.Hosts.DB.StoppedConvergences(ctx)
	if err != nil {
		return err
	}
	for _, w := range waiters {
		select {
		case w.next <- progress(w.host, states[w.host.Name], stopped):
		default:
		}
	}
	return nil
}

// statesOf returns at least the states of the waiters, by host.
func (r *Relay) statesOf(ctx context.Context, waiters []*waiter) (map[string][]model.Convergence, error) {
	names := []string{""}
	if len(waiters) <= fewWaiters {
		names = nil
		for _, w := range waiters {
			names = append(names, w.host.Name)
		}
	}
	states := map[string][]model.Convergence{}
	for _, name := range names {
		rows, err := r.Hosts.DB.Convergences(ctx, "", "", name)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			states[row.Host] = append(states[row.Host], row)
		}
	}
	return states, nil
}

// progress sums up the jobs of a host. A failed job comes first, then one that runs, then the first
// that has not converged. stopped has the jobs whose convergence has stopped.
func progress(host *model.EnrolledHost, states []model.Convergence, stopped []string) outbound.Progress {
	sum := outbound.Progress{State: outbound.Converged, Job: short(strings.Join(host.Jobs, ", "))}
	for _, job := range host.Jobs {
		p := jobProgress(host, job, states, slices.Contains(stopped, job))
		switch {
		case p.State == outbound.Failed:
			return p
		case p.State == outbound.Converged:
		case sum.State == outbound.Converged, p.State == outbound.Running && sum.State != outbound.Running:
			sum = p
		}
	}
	return sum
}

// jobProgress leaves out why a run has failed, which may quote a task's output.
func jobProgress(host *model.EnrolledHost, job string, states []model.Convergence, stopped bool) outbound.Progress {
	for _, c := range states {
		if c.Project+"/"+c.Job != job || c.Arrived.Before(host.Enrolled) { // of the machine that it has replaced
			continue
		}
		if c.HasRelease() { // even if a later arrival has already changed its inputs
			return outbound.Progress{State: outbound.Converged, Job: job}
		}
		switch c.State {
		case model.ConvergenceFailed:
			if stopped || c.RetryAt.IsZero() {
				return outbound.Progress{State: outbound.Failed, Job: job, Run: c.Run}
			}
			return outbound.Progress{State: outbound.Pending, Job: job, Run: c.Run, Why: "The run " + cmp.Or(c.Run, "(not started)") + " has failed on this host. The server will try again."}
		case model.ConvergenceRunning:
			if c.Why != "" {
				return outbound.Progress{State: outbound.Queued, Job: job, Why: short(c.Why)}
			}
			return outbound.Progress{State: outbound.Running, Job: job}
		case model.ConvergencePending:
			return outbound.Progress{State: outbound.Pending, Job: job, Why: short(c.Why)}
		}
	}
	return outbound.Progress{State: outbound.Pending, Job: job, Why: "The job has not seen the host yet."}
}
