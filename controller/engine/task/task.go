// Package task runs one task on one host.
//
//	HostTask.Do                     task.go
//	   |  variables of the host
//	   |  the items of its loop     loop.go         none: once, as it is
//	   v
//	item.run, for each              item.go
//	   |  delegate_to               on which host
//	   |  when                      false: skipped
//	   |  keywords and arguments    keywords.go, args.go
//	   v
//	item.attempts                   attempts.go     again until it is good (until, retries)
//	   |  the action                package actions: decides what to ask of the host
//	   |     Module, Raw, ...       host.go         makes a sub-task of it
//	   |        send                send.go         connects, sends, checks the answer
//	   |  changed_when, failed_when
//	   v
//	Outcome                         outcome.go      what the strategy acts on
//
// An action is a plugin of the controller, such as copy or template. A sub-task is one
// module run on one host; an action may need several, or none. An outcome is what a
// task, or one item of its loop, ended with.
package task

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"volant/controller/change/plan"
	"volant/controller/change/plan/redact"
	"volant/controller/inspect/compare/evidence"
	"volant/controller/link/inflight"
	"volant/controller/project/compat"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/project/reads"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// HostTask is one task on one host. It runs on the host's driver.
type HostTask struct {
	runner   *Runner
	play     *playbook.Play
	playVars *vars.Play

	Host  string // its name in the inventory
	Step  *compile.Step
	Task  *playbook.Task
	Shown *events.Task // what callbacks know of the task
	Seq   uint32       // counts the tasks of the run on the host

	Vars    *vars.Context   // of the host, with those of the task
	Edits   *Edits          // what the operator changed in the debugger; nil: nothing
	Journal Journal         // nil: nothing is kept
	Room    *inflight.Share // of large results; nil: they never wait
	emit    func(events.Event)
	// CaughtUp waits until the task's messages so far have been passed to the display. It may be nil.
	CaughtUp func()
	// ChangeInventory adds the host or group that a result asks for, and reports whether that
	// changed anything. It may be nil.
	ChangeInventory func(o *Outcome) (bool, error)
	// Unwritable returns why the run cannot write its record, journal or undo identity. It may be
	// nil.
	Unwritable func() error
	// Silent says that the run was interrupted and the host did not say that it stopped.
	Silent bool
	// Finishes says that the task has run a package manager, which an interrupt does not stop.
	Finishes bool
	// Rescue is plan.Trial.Rescue.
	Rescue bool
	// Postponed is plan.Trial.Postponed.
	Postponed bool
	// MayBeSkipped says, after MetaCondition in a plan, that apply may not run the task.
	MayBeSkipped bool
	// StandbyFor is plan.Binding.StandbyFor.
	StandbyFor string
	// SpansRuns says that other runs have other hosts of the play.
	SpansRuns bool
	// Rescuable says that a block would rescue a failure. Only volant compare needs it.
	Rescuable bool
	// ItemsUnread says that no callback, debugger or rescue section reads the output of items in
	// the result of their loop.
	ItemsUnread bool
	// Reading, unless nil, is told Done once the task has read the host's variables.
	Reading *sync.WaitGroup

	search   []string // directories that files are looked for in
	loopErr  error    // an undefined loop, raised once the task was not skipped
	fatal    error    // of an item, which ends the run
	warnings []events.Warning
	reads    *variableReads // only for volant compare
	inputs   *reads.Set     // what the task has read; nil unless a server has started the run

	// These are used while a plan is made.
	uncertainty, loopUncertainty plan.Uncertainty            // about what was read last, and by the loop
	localUncertainties           map[string]plan.Uncertainty // see plan.Trial.LoopVariables
	itemUncertainties            []plan.Uncertainty          // by item, if they differ
	statusReads                  plan.StatusReads            // since uncertainty was taken
	asAtApply                    bool                        // ansible_check_mode is false
	secrets                      *redact.Task                // see planSecrets

	readers         readers
	accumulator     accumulator
	progress        progress
	deprecations    []events.Deprecation
	timing          events.Timing
	loopValues      []any // what the loop variable holds for each item
	untrusted       bool  // an item of the loop holds text that a managed host sent
	untrustedAnswer bool  // the result holds text of a managed host that is not from the arguments
}

var _ usererr.Sink = (*HostTask)(nil)

// Do runs the task and returns its outcome, also if it fails. begin is when the task
// began on the first host.
func (x *HostTask) Do(ctx context.Context, begin time.Time) *Outcome {
	if x.runner.opt.Compare != nil {
		x.reads = newVariableReads(evidence.Loop)
	}
	x.inputs = x.runner.opt.Store.Tracker().Begin(x.Host)
	x.readers.beginTask(x.runner.Secrets())
	o := x.safely(ctx, begin)
	x.markProjections(o)
	reportReads(x, o)
	if x.runner.opt.Compare != nil {
		x.reportToCompare(o)
	}
	x.Room.Pin()
	if x.Journal != nil {
		x.Journal.Keep(o, 0)
	}
	return o
}

func (x *HostTask) readVars(ctx context.Context) (*vars.Context, error) {
	if x.Reading != nil {
		defer x.Reading.Done()
	}
	return x.playVars.ForReader(ctx, x.inputs, x.Host, x.Task, x.Step.Keywords.Value(playbook.Environment))
}

// safely runs the task. A panic fails it and ends the run.
func (x *HostTask) safely(ctx context.Context, begin time.Time) (o *Outcome) {
	defer func() {
		if p := recover(); p != nil {
			bug := &usererr.Bug{Doing: fmt.Sprintf("task %s on %s", x.Shown.Name, x.Host), Panic: p, Stack: debug.Stack()}
			x.Vars = nil // nothing is rendered again
			o = x.broken(ctx, bug)
			o.Fatal = bug
		}
	}()
	x.timing.Queue = time.Since(begin)
	var watch *stopwatch.Watch
	if stopwatch.From(ctx) != nil {
		ctx, watch = stopwatch.Start(ctx, stopwatch.Task)
		defer func() {
			if o != nil {
				o.Spent, o.Ended = watch.Take(), time.Now()
			}
		}()
	}
	v, err := x.readVars(ctx)
	if err != nil {
		o := x.broken(ctx, err)
		o.Fatal = err
		return o
	}
	v.Set("ansible_search_path", value.Strings(x.search...), false)
	x.Edits.Apply(v)
	x.Vars, v.Running = v, x
	if begin := x.runner.opt.PluginTask; begin != nil {
		var end func()
		ctx, end = begin(ctx)
		defer end()
	}
	x.UpdateLogin(ctx)
	start := time.Now()
	o = x.run(ctx)
	if err := x.inputs.Missing(); err != nil { // whatever ignore_errors and rescue say
		o = x.broken(ctx, err)
		o.refused = true
	}
	x.project(ctx, o)
	spent := x.timing
	o.Timing = spent
	o.Timing.Total = time.Since(start)
	o.Timing.Render = max(0, o.Timing.Total-spent.Union-spent.Connect-spent.Wire-spent.Host)
	if x.fatal != nil {
		o.Fatal = x.fatal
	}
	if ctx.Err() != nil {
		o.Fatal = ctx.Err()
	}
	return o
}

// run is the whole task: its loop, or its only item.
func (x *HostTask) run(ctx context.Context) *Outcome {
	x.trackUncertainty()
	items, loop, err := x.items(ctx)
	items, err = x.planLoopItems(ctx, items, loop, err)
	switch {
	case err != nil && usererr.Is(err, usererr.Undefined):
		x.loopErr = err
	case err != nil:
		return x.broken(ctx, err)
	}
	if x.loopErr != nil || !loop {
		o := x.runItem(ctx, x.Vars, nil)
		setDefault(o.Value, "changed", false)
		o.Loop = loop
		return o
	}
	if len(items) == 0 {
		o := x.newOutcome(x.emptyLoop())
		o.Loop, o.RunOnce = true, value.Truth(x.Step.Keywords.Value(playbook.RunOnce))
		x.putWarnings(o)
		return o
	}
	return x.loop(ctx, items)
}

// emptyLoop is the result of a loop without items.
func (x *HostTask) emptyLoop() *value.Dict {
	const reason = "No items in the list"
	if !x.has(compat.UniformResults) {
		return value.DictOf("changed", false, "skipped", true, "skipped_reason", reason, "results", value.ListOf())
	}
	old := value.NewTemplate(reason, value.Pos{})
	old.Deprecated = &value.Deprecation{Msg: "The 'skipped_reason' value is deprecated.", Help: "Use 'skip_reason' instead.", Version: "2.24"}
	return value.DictOf("changed", false, "failed", false, "skipped", true, "skip_reason", reason, "skipped_reason", old, "results", value.ListOf())
}

// broken is the outcome of a task that failed before any item could run.
func (x *HostTask) broken(ctx context.Context, err error) *Outcome {
	res := value.DictOf("failed", true, "exception", unavailable, "msg", usererr.Brief(cause(err)))
	if x.has(compat.UniformResults) {
		completeKeys(res)
	}
	x.progress.loop = nil
	it := &item{HostTask: x, vars: x.Vars, out: x.newOutcome(res)}
	it.takeRawKeywords()
	if x.Vars != nil {
		x.noLog(ctx, it)
	}
	o := it.out
	o.Err, o.Status = cause(err), events.Failed
	x.putWarnings(o)
	o.Mark = it.mark(res)
	return o
}

func (x *HostTask) newOutcome(res *value.Dict) *Outcome {
	return &Outcome{Outcome: events.Outcome{Value: res, Status: StatusOf(res)}, Shown: x.Shown}
}

// sleep waits for d and reports whether ctx is still active. why names the wait in a profile.
func sleep(ctx context.Context, why string, d time.Duration) bool {
	defer stopwatch.Begin(ctx, stopwatch.Pause, why).End()
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// isCancel reports whether err is the run being interrupted.
func isCancel(ctx context.Context, err error) bool {
	return ctx.Err() != nil && errors.Is(err, ctx.Err())
}
