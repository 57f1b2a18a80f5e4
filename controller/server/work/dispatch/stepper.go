package dispatch

import (
	"context"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// Stepper takes single steps of a queue whose loop does not run. Only package worktest uses it.
type Stepper struct{ dq *Queue }

// StepperForTests returns the stepper of the queue.
func (dq *Queue) StepperForTests() Stepper { return Stepper{dq} }

// Pass advances all open requests once.
func (s Stepper) Pass(ctx context.Context) error {
	_, err := s.dq.pass(ctx)
	return err
}

// Claim makes this server the owner of a request, and starts no process.
func (s Stepper) Claim(ctx context.Context, q *model.Request) error {
	_, err := s.dq.claim(ctx, q, q.RunSpec, nil)
	return err
}

// Launch admits a request and starts its process, whatever it would have to wait for.
func (s Stepper) Launch(ctx context.Context, q *model.Request) error {
	spec, project, err := s.dq.Requests.Admit(ctx, q)
	if err != nil {
		return err
	}
	run, err := s.dq.prepareRun(ctx, q, spec, project)
	if err != nil {
		return err
	}
	return s.dq.launch(ctx, run, nil)
}

// Finish closes a running request, as the queue does when its run has ended in this way.
func (s Stepper) Finish(ctx context.Context, q *model.Request, run *store.RequestRun) error {
	return s.dq.finish(ctx, q, run)
}

// AwaitTasks waits for the tasks in progress, and reports whether there were any.
func (s Stepper) AwaitTasks() (some bool) {
	for _, t := range s.dq.tasks {
		<-t.done
		some = some || !t.ended
	}
	return some
}

// RetryTasks lets the next pass retry the tasks that have failed.
func (s Stepper) RetryTasks() {
	for _, t := range s.dq.tasks {
		t.retry = time.Time{}
	}
}
