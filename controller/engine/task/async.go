package task

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math/big"
	"os"
	"strings"
	"time"

	"volant/actions"
	"volant/controller/link/fleet"
	"volant/controller/project/compat"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/wire"
)

// jobID is the name of a background job, in ansible-core's form.
func jobID() string {
	n, err := rand.Int(rand.Reader, big.NewInt(1_000_000_000_000))
	if err != nil {
		n = big.NewInt(time.Now().UnixNano() % 1_000_000_000_000)
	}
	return fmt.Sprintf("j%012d.%d", n.Int64(), os.Getpid())
}

// asJob makes a sub-task a background job that may take that many seconds.
func (h *managedHost) asJob(ctx context.Context, t *wire.Task, seconds int64) {
	t.Async, t.JobID = seconds, jobID()
	t.Options.Dict = t.Options.Clone()
	t.Options.Set("async_dir", h.asyncDir(ctx))
}

// asTaskJob makes a sub-task the background job that the keyword async asks for.
func (h *managedHost) asTaskJob(ctx context.Context, req *fleet.Request) {
	h.asJob(ctx, &req.Task, int64(h.keywords.async))
	if h.keywords.poll > 0 { // with poll: 0, the job is meant to outlive the run
		req.Task.Polled, h.polled = true, &polledJob{start: req}
	}
}

// Background implements actions.ParallelHost.
func (h *managedHost) Background(ctx context.Context, name string, args *value.Dict, limit time.Duration) (actions.Result, error) {
	req, err := h.request(ctx, name, args, nil)
	if err != nil {
		return nil, err
	}
	h.asJob(ctx, &req.Task, int64(limit/time.Second))
	return h.answer(ctx, req)
}

// startAndPoll runs the action, and waits for its background job unless poll is 0.
func (it *item) startAndPoll(ctx context.Context, run *actions.Run) (*value.Dict, error) {
	defer it.host.releasePipe()
	task := *run.Task // the action may replace its arguments
	res, onAgent, err := it.startHeld(ctx, run)
	if it.stopped != nil { // an action plugin may have caught the error
		res, err = nil, it.stopped
	}
	if _, own := actions.Lookup(it.resolved); (own || run.Spec != nil) && !throughHost[actions.Short(it.resolved)] {
		it.runner.opt.Ahead.Acted()
	}

	started := err == nil && !value.Truth(res.Lookup("skipped")) && !value.Truth(res.Lookup("failed"))
	if started && onAgent && it.keywords.async > 0 && it.keywords.poll > 0 {
		res, err = it.poll(ctx, res)
	}
	if ctx.Err() != nil {
		it.host.stopJob(ctx)
	} else if errors.Is(err, errStoppedBeforeResume) {
		*run.Task, it.host.polled = task, nil
		return it.startAndPoll(ctx, run)
	}
	return res, err
}

// errStoppedBeforeResume makes startAndPoll start a job again.
var errStoppedBeforeResume = errors.New("the job was stopped when the run was interrupted")

// poll waits for the background job that res describes.
func (it *item) poll(ctx context.Context, res *value.Dict) (*value.Dict, error) {
	jid, ok := res.Get("ansible_job_id")
	if !ok || jid == nil {
		res := value.DictOf("failed", true, "msg", "No job id was returned by the async task")
		it.emit(events.AsyncFailed{Host: it.Host, Task: it.out.Shown, Outcome: &events.Outcome{Value: res.Clone(), Status: events.Failed}})
		return res, nil
	}
	status, _ := res.Str("results_file")
	job := it.host.polled
	if job != nil {
		job.id = value.Str(jid)
	}
	final, err := it.wait(ctx, value.Str(jid), status)
	if err != nil {
		return nil, err
	}
	if job.stoppedBeforeResume(final) {
		return nil, errStoppedBeforeResume
	}
	o := events.Outcome{Value: final.Clone(), Status: StatusOf(final), Mark: it.mark(final)}
	if value.Truth(final.Lookup("failed")) {
		it.emit(events.AsyncFailed{Host: it.Host, Task: it.out.Shown, Outcome: &o})
	} else {
		it.emit(events.AsyncOK{Host: it.Host, Task: it.out.Shown, Outcome: &o})
	}
	return final, nil
}

// wait polls a job. status is the path of its status file, if the host named one.
func (it *item) wait(ctx context.Context, jid, status string) (*value.Dict, error) {
	ask := func(mode string) (*value.Dict, error) {
		args := value.DictOf("jid", jid)
		if mode != "" {
			args.Set("mode", mode)
		}
		run := it.actionRun(ctx)
		t := *run.Task
		t.Action, t.Args, t.RawArgs, t.Async, t.Poll = "ansible.legacy.async_status", args, args, 0, 0
		// The job's ~ is HOME, which may not be the home directory of the account.
		if dir, ok := strings.CutSuffix(status, "/"+jid); ok && strings.HasPrefix(t.AsyncDir, "~/") && strings.HasSuffix(dir, t.AsyncDir[1:]) {
			t.AsyncDir = dir
		}
		run.Task = &t
		if it.host.continued {
			if e, _ := it.elsewhere(ctx); e != nil {
				return it.inExecutor(ctx, *run, e)
			}
		}
		return actions.Start(ctx, run)
	}
	var last *value.Dict
	for left := it.keywords.async; left > 0; left -= it.keywords.poll {
		if !sleep(ctx, "async poll", time.Duration(it.keywords.poll)*time.Second) {
			return nil, ctx.Err()
		}
		res, err := ask("")
		if err != nil {
			if ctx.Err() != nil || left <= it.keywords.poll {
				return nil, err
			}
			if _, gone := errors.AsType[*actions.Unreachable](err); !gone {
				it.Verbose(4, fmt.Sprintf("Exception during async poll, retrying... (%s)", err))
			}
			continue
		}
		last = res
		if value.Truth(res.Lookup("finished")) || value.Truth(res.Lookup("failed")) && value.Truth(res.Lookup("_ansible_parsed")) || value.Truth(res.Lookup("skipped")) {
			break
		}
		o := events.Outcome{Value: res, Status: StatusOf(res), Mark: it.mark(res)}
		it.emit(events.AsyncPoll{Host: it.Host, Task: it.out.Shown, Outcome: &o})
	}
	if last == nil {
		last = value.NewDict(0)
	}
	if value.Truth(last.Lookup("finished")) {
		it.runner.opt.Ahead.JobDone()
	} else {
		named := !it.has(compat.AsyncTimeoutUnparsable) || it.has(compat.AsyncTimeoutNamed)
		parsed := value.Truth(last.Lookup("_ansible_parsed")) || last.Has("ansible_job_id")
		if it.has(compat.UniformResults) {
			last = last.Clone()
			completeKeys(last)
			last = it.runner.ordered(withoutTraceback(last), false)
			last.Delete("ansible_parsed")
		}
		if named && parsed {
			return value.DictOf("failed", true, "msg", fmt.Sprintf("async task did not complete within the requested time - %ds", it.keywords.async), "async_result", last), nil
		}
		return value.DictOf("failed", true, "msg", "async task produced unparsable results", "async_result", last), nil
	}
	if _, err := ask("cleanup"); err != nil && ctx.Err() != nil {
		return nil, err
	}
	return last, nil
}
