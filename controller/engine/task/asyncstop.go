package task

import (
	"context"
	"errors"
	"slices"
	"time"

	"volant/actions"
	"volant/controller/link/fleet"
	"volant/internal/py/value"
	"volant/wire"
)

const (
	// jobStopsWithin is how long an interrupted run waits for a host to stop a polled job.
	jobStopsWithin = 15 * time.Second
	// packageJobStopsWithin replaces it for a package manager, which the host lets finish.
	packageJobStopsWithin = time.Hour
	// stopNumber is added to wire.TaskID.N of a request to stop. The journal does not have such
	// requests, so a resumed run would otherwise give the same ID to a poll.
	stopNumber = 1 << 31
)

// polledJob is an async job that its task waits for.
type polledJob struct {
	start *fleet.Request
	id    string // as the host has reported it; "" until then
}

// stoppedBeforeResume reports whether res is the status of a job that the run had started and
// stopped before it was resumed. Like every task that an interrupt has stopped, it runs again.
func (j *polledJob) stoppedBeforeResume(res *value.Dict) bool {
	return j != nil && j.id != j.start.Task.JobID && res.Bool(wire.JobStopped)
}

// stopJob stops the polled job of an item that was interrupted or has timed out. If the host does
// not confirm that, the run says where the job may still be running.
func (h *managedHost) stopJob(ctx context.Context) {
	job := h.polled
	if job == nil || (job.id == "" && job.start.SentTo == nil) {
		return
	}

	within := jobStopsWithin
	if errors.Is(ctx.Err(), context.Canceled) && slices.Contains(transactionModules, actions.Short(job.start.Task.Module)) {
		within = packageJobStopsWithin
		h.Report().Note(waitingForPackages)
	}
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), within)
	defer cancel()

	if err := h.sendStop(stopping, job); err != nil {
		h.Silent = h.Silent || errors.Is(ctx.Err(), context.Canceled)
		h.warnStillRunning()
	}
}

func (h *managedHost) sendStop(ctx context.Context, job *polledJob) error {
	if err := h.connect(ctx); err != nil {
		return err
	}

	start := &job.start.Task
	req := &fleet.Request{Task: wire.Task{
		ID: start.ID, Module: wire.StopJobModule, JobID: start.JobID,
		Options: start.Options, Environment: start.Environment, Become: h.target.Become,
	}}
	req.Task.ID.N += stopNumber
	if job.id != "" {
		req.Task.JobID = job.id
	}
	_, err := h.transport.Run(ctx, req)
	return err
}

// warnStillRunning names the host that has the task, which may be a delegate.
func (it *item) warnStillRunning() {
	it.Report().Note("The task may still be running on %s, which did not confirm that it has stopped.", it.targetName())
}
