package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"volant/controller/change/plan"
	"volant/controller/record"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/queue"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
)

// A request that needs a plan stays pending while a check request makes it. The two name each other
// in PlanRequest and PlanFor, which are stored in one transaction. An approver needs the plan at
// once. Other requests get theirs when they could start, so that it does not go stale in the queue.

// PlanOf returns the plan that a request is held to, or has made. Without one, the error is a
// model.NotFoundError. The report is shared and must not be modified.
func (e *Executor) PlanOf(ctx context.Context, q *model.Request) (*plan.Report, error) {
	p, err := e.planOf(ctx, q)
	if err != nil {
		return nil, err
	}
	return &p.Report, nil
}

func (e *Executor) planOf(ctx context.Context, q *model.Request) (*runindex.RunPlan, error) {
	run, held := q.Run, q.Options.Plan
	if held != nil {
		run = held.Run
	} else if !q.Options.MakesPlan() || run == "" {
		return nil, model.NotFoundError(fmt.Sprintf("Request %d has no plan.", q.ID))
	}
	p, err := e.History.PlanOf(ctx, run)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, model.NotFoundError("The record with the plan was deleted.")
	case err == nil && held != nil && p.Ref != *held:
		return nil, model.Conflict("The record of the plan has changed since the plan was made. Request the run again.")
	}
	return p, err
}

// refuseUnplanned says why a request must not start as spec, given its job as it is now.
func refuseUnplanned(q *model.Request, spec model.RunSpec, now *jobs.Job) error {
	switch o, d := spec.Options, spec.Definition; {
	case !o.RunsJob():
	case o.Parent == nil && o.Remediation == nil && now.Rollout != nil && d.Rollout == nil:
		return userError("The job has been given a rollout since this run was requested. Request it again.")
	case o.Plan == nil && !d.Plan && (now.Plan || now.Rollout != nil):
		return userError("The job now requires a plan, and this run has none. Request it again.")
	case q.Approver != "" && spec.NeedsPlan(): // by a5dd2967
		return userError("This run was approved without its plan. Request it again.")
	}
	return nil
}

// requestPlan adds the request that plans q, and fixes the spec of q.
func (e *Executor) requestPlan(ctx context.Context, q *model.Request, spec model.RunSpec) error {
	check := &model.Request{RunSpec: spec, Sealed: q.Sealed, State: model.RequestQueued, Requested: e.Now(), Server: q.Server, Attempt: 1}
	check.Options.Check, check.Options.PlanFor = true, q.ID
	check.Reason = strings.TrimSpace(fmt.Sprintf("Plan for request %d. %s", q.ID, q.Reason))
	if spec.Options.Force { // it overrides only a pause from before the request
		check.Requested = q.Requested
	}
	if queue.Admit(check, e.conditions(check)).NeedsApproval { // it would run the code of another ref
		check.State, check.AwaitingSince = model.RequestAwaitingApproval, e.Now()
	}
	return e.commit(ctx, q, func(tx *store.Tx) (*model.Request, error) {
		if now, err := tx.Request(ctx, q.ID); now == nil || now.Options.Planned() {
			return nil, cmp.Or(err, store.ErrRequestChanged)
		}
		if err := tx.AddRequest(ctx, check); err != nil {
			return nil, err
		}
		spec.Options.PlanRequest = check.ID
		return transition(ctx, tx, q, queue.Bind, func(next *model.Request) { next.RunSpec = spec })
	})
}

// advancePlans requests the plans for approvers, gives requests their finished plans, and cancels
// the plans of closed requests. open are all open requests, which it updates.
func (e *Executor) advancePlans(ctx context.Context, open []*model.Request) (failures error) {
	for _, q := range open {
		err := forRequest(q, func() error {
			switch o := q.Options; {
			case q.Unsupported || !q.State.Open():
			case o.PlanFor != 0:
				if !slices.ContainsFunc(open, func(p *model.Request) bool { return p.ID == o.PlanFor && p.State.Pending() }) {
					return e.cancelPlan(ctx, q)
				}
			case !q.State.Pending():
			case !q.NeedsPlan():
				return e.replaceOldPlan(ctx, q)
			case o.PlanRequest != 0:
				return e.collectPlan(ctx, q)
			case q.State == model.RequestAwaitingApproval:
				return e.requestPlan(ctx, q, q.RunSpec)
			}
			return nil
		})
		if stopsPass(ctx, err) {
			return err
		}
		failures = errors.Join(failures, err)
	}
	return failures
}

func (e *Executor) cancelPlan(ctx context.Context, check *model.Request) error {
	message := fmt.Sprintf("Request %d no longer needs this plan.", check.Options.PlanFor)
	switch {
	case check.State.Pending():
		return e.apply(ctx, check, queue.Cancel, because(model.CauseCanceled, message))
	case check.Interrupts > 0:
		return nil
	}
	return e.apply(ctx, check, queue.Interrupt, func(next *model.Request) { // the server that runs it sends the interrupt
		next.Cause, next.Error, next.Interrupts = model.CauseCanceled, message, max(1, next.Interrupts)
	})
}

// collectPlan gives a request its plan once that is made, or closes the request.
func (e *Executor) collectPlan(ctx context.Context, q *model.Request) error {
	check, err := e.DB.Request(ctx, q.Options.PlanRequest)
	for check != nil && check.Retry != 0 {
		check, err = e.DB.Request(ctx, check.Retry)
	}
	if err != nil || check != nil && check.State.Open() {
		return err
	}
	check = cmp.Or(check, &model.Request{Error: "Its request was deleted."})
	event, cause, message := queue.FailPlan, model.CausePlanFailed, "The plan failed: "+check.Error
	var p *runindex.RunPlan
	switch {
	case check.Cause == model.CauseHeld:
		event, cause, message = queue.Cancel, check.Cause, check.Error
	case check.State == model.RequestCanceled, check.Cause == model.CauseCanceled:
		event, cause, message = queue.Cancel, check.Cause, "Its plan was not made: "+check.Error
	case check.Error == "":
		if p, err = e.usablePlan(ctx, check); errors.Is(err, store.ErrUnavailable) || ctx.Err() != nil {
			return err
		} else if err != nil {
			message += err.Error()
		} else if event, cause, message = queue.Bind, "", ""; len(p.Report.Changed()) == 0 {
			event = queue.EmptyPlan
		}
	}
	if p != nil && e.mustReplan(q, p.Inputs.Release) { // also if it is empty: this release may find changes
		return e.discardPlan(ctx, q, p.Inputs.Release)
	}
	reserved := false
	if event == queue.Bind {
		reserved, err = e.hasOlderServer(ctx, p.Inputs.Release)
		if err != nil {
			return err
		}
	}
	err = e.commit(ctx, q, func(tx *store.Tx) (*model.Request, error) {
		if now, err := tx.Request(ctx, q.ID); now == nil || !now.NeedsPlan() || now.Options.PlanRequest != q.Options.PlanRequest {
			return nil, cmp.Or(err, store.ErrRequestChanged)
		}
		return transition(ctx, tx, q, event, func(next *model.Request) {
			if next.Cause, next.Error = cause, message; p != nil {
				next.Options.Plan = new(p.Ref)
			}
			if reserved {
				next.Options.PlanRelease = p.Inputs.Release
			}
			if event == queue.EmptyPlan { // the check is all that it has to show
				next.Run, next.Started = check.Run, check.Started
			} else if event == queue.Bind && next.State == model.RequestAwaitingApproval {
				next.AwaitingSince = e.Now()
			}
		})
	})
	if err == nil && !q.State.Open() {
		e.Access.Log(ctx, "run not started", q.FullName(), "requested by "+q.Requester.Name+": "+cmp.Or(q.Error, "Its plan has no changes."))
	}
	return err
}

// usablePlan returns the plan of a finished request. With an error, it may return a plan that shows more.
func (e *Executor) usablePlan(ctx context.Context, check *model.Request) (*runindex.RunPlan, error) {
	p, err := e.planOf(ctx, check)
	if errors.Is(err, runindex.ErrNoPlan) || err == nil && len(p.Report.Hosts) == 0 {
		r, err := e.History.Report(ctx, check.Run)
		if err != nil {
			return nil, err
		}
		return nil, userError("%s", cmp.Or(r.Cause(), fmt.Sprintf("Its run ended with the status %q.", r.State)))
	}
	if err != nil || len(p.Report.Failures) == 0 || len(p.Report.Changed()) > 0 {
		return p, err
	}
	f := p.Report.Failures[0]
	return p, userError("No host would change, but not all could be planned. %s: %.500s", record.Cell(hostList(f.Hosts)), record.Cell(f.Message))
}

// planWait says what a request that needs its plan waits for.
func (e *Executor) planWait(ctx context.Context, q *model.Request) (string, error) {
	check, err := e.DB.Request(ctx, q.Options.PlanRequest)
	if check == nil {
		return queue.Planning, err
	}
	wait, err := e.Waits(ctx, check)
	if wait == "" {
		return queue.Planning, err
	}
	return fmt.Sprintf("Its plan, request %d, is waiting. %s", check.ID, wait), err
}

// replan makes the retry of a planned run start over, because its hosts have changed.
func replan(retry *model.Request, now time.Time) {
	if retry.Options.Plan == nil || retry.Options.Parent != nil {
		return
	}
	if retry.RunSpec, retry.ApprovedDigest = retry.WithoutPlan(), ""; retry.Approver != "" {
		retry.State, retry.Approver, retry.AwaitingSince = model.RequestAwaitingApproval, "", now
	}
}
