package worktest

import (
	"context"
	"reflect"
	"time"
	"unsafe"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/dispatch"
	"volant/wire"
)

// The queue exports neither its steps nor its tasks, and only this file reaches them. The linker
// does not compare signatures, so dispatch/export_test.go fails to compile if one changes.

//go:linkname queuePass volant/controller/server/work/dispatch.(*Queue).pass
func queuePass(*dispatch.Queue, context.Context) (time.Duration, error)

//go:linkname queueClaim volant/controller/server/work/dispatch.(*Queue).claim
func queueClaim(*dispatch.Queue, context.Context, *model.Request, model.RunSpec, []*model.Request, ...func(*store.Tx) error) (*wire.Fence, error)

//go:linkname queuePrepareRun volant/controller/server/work/dispatch.(*Queue).prepareRun
func queuePrepareRun(*dispatch.Queue, context.Context, *model.Request, model.RunSpec, *projects.Project) (unsafe.Pointer, error)

//go:linkname queueLaunch volant/controller/server/work/dispatch.(*Queue).launch
func queueLaunch(*dispatch.Queue, context.Context, unsafe.Pointer, []*model.Request) error

//go:linkname queueFinish volant/controller/server/work/dispatch.(*Queue).finish
func queueFinish(*dispatch.Queue, context.Context, *model.Request, *store.RequestRun) error

// Launch admits a request and starts its process, whatever it would have to wait for.
func (e *Server) Launch(ctx context.Context, q *model.Request) error {
	spec, project, err := e.Requests.Admit(ctx, q)
	if err != nil {
		return err
	}
	run, err := queuePrepareRun(e.Queue, ctx, q, spec, project)
	if err != nil {
		return err
	}
	return queueLaunch(e.Queue, ctx, run, nil)
}

// Finish closes a running request, as the queue does when its run has ended in this way.
func (e *Server) Finish(ctx context.Context, q *model.Request, run *store.RequestRun) error {
	return queueFinish(e.Queue, ctx, q, run)
}

// AwaitTasks waits for the queue's tasks in progress, and reports whether there were any.
func (e *Server) AwaitTasks() (some bool) {
	for _, task := range e.tasks().Seq2() {
		<-*field[chan struct{}](task, "done")
		some = some || !*field[bool](task, "ended")
	}
	return some
}

// retryTasks lets the next pass retry the tasks that have failed.
func (e *Server) retryTasks() {
	for _, task := range e.tasks().Seq2() {
		*field[time.Time](task, "retry") = time.Time{}
	}
}

func (e *Server) tasks() reflect.Value {
	return reflect.ValueOf(e.Queue).Elem().FieldByName("tasks")
}

// field returns the address of a field of a task. It panics unless the field exists and is a T.
func field[T any](task reflect.Value, name string) *T {
	f := task.Elem().FieldByName(name)
	return reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Interface().(*T)
}
