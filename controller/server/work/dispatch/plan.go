package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
)

// requestPlan adds the request that plans q, and fixes the spec of q.
func (dq *Queue) requestPlan(ctx context.Context, q *model.Request, spec model.RunSpec) error {
	check := &model.Request{RunSpec: spec, Sealed: q.Sealed, State: model.RequestQueued, Requested: dq.Now(), Server: q.Server, Attempt: 1}
	check.Options.Check = true
	check.Options.PlanFor = q.ID
	check.Reason = strings.TrimSpace(fmt.Sprintf("Plan for request %d. %s", q.ID, q.Reason))
	if spec.Options.Force { // it overrides only a pause from before the request
		check.Requested = q.Requested
	}
	if queue.Admit(check, dq.Requests.Conditions(check)).NeedsApproval { // it would run the code of another ref
		check.State = model.RequestAwaitingApproval
		check.AwaitingSince = dq.Now()
	}

	return dq.Requests.Commit(ctx, q, func(tx *store.Tx) (*model.Request, error) {
		if now, err := tx.Request(ctx, q.ID); now == nil || now.Options.Planned() {
			return nil, cmp.Or(err, store.ErrRequestChanged)
		}
		if err := tx.AddRequest(ctx, check); err != nil {
			return nil, err
		}
		spec.Options.PlanRequest = check.ID
		return requests.Transition(ctx, tx, q, queue.Bind, func(next *model.Request) { next.RunSpec = spec })
	})
}

// advancePlan requests a plan for an approver, gives a request its finished plan, or cancels the plan
// of a closed request. open are all open requests.
func (dq *Queue) advancePlan(ctx context.Context, q *model.Request, open []*model.Request) error {
	switch o := q.Options; {
	case q.Unsupported || !q.State.Open():
	case o.PlanFor != 0:
		if !slices.ContainsFunc(open, func(p *model.Request) bool { return p.ID == o.PlanFor && p.State.Pending() }) {
			return dq.cancelPlan(ctx, q)
		}
	case !q.State.Pending():
	case !q.NeedsPlan():
		if dq.Requests.MayHaveOldPlan(q) {
			dq.inBackground(ctx, q, taskPlan, dq.replaceOldPlan)
		}
	case o.PlanRequest != 0:
		check, err := dq.DB.Request(ctx, o.PlanRequest)
		for check != nil && check.Retry != 0 {
			check, err = dq.DB.Request(ctx, check.Retry)
		}
		if err != nil {
			return err
		}
		if check != nil && check.State.Open() {
			return nil
		}
		dq.inBackground(ctx, q, taskPlan, func(ctx context.Context, q *model.Request) error { return dq.collectPlan(ctx, q, check) })
	case q.State == model.RequestAwaitingApproval:
		return dq.requestPlan(ctx, q, q.RunSpec)
	}
	return nil
}

// replaceOldPlan is the task that discards the plan of an earlier release.
func (dq *Queue) replaceOldPlan(ctx context.Context, q *model.Request) error {
	err := dq.Requests.ReplaceOldPlan(ctx, q)
	if err == nil && dq.Requests.MayHaveOldPlan(q) { // its record cannot be read
		return errLater
	}
	return err
}

func (dq *Queue) cancelPlan(ctx context.Context, check *model.Request) error {
	message := fmt.Sprintf("Request %d no longer needs this plan.", check.Options.PlanFor)
	switch {
	case check.State.Pending():
		return dq.Requests.Apply(ctx, check, queue.Cancel, requests.Because(model.CauseCanceled, message))
	case check.Interrupts > 0:
		return nil
	}
	return dq.Requests.Apply(ctx, check, queue.Interrupt, func(next *model.Request) { // the server that runs it sends the interrupt
		next.Cause = model.CauseCanceled
		next.Error = message
		next.Interrupts = max(1, next.Interrupts)
	})
}

// collectPlan gives a request the plan of a closed check, or closes the request. check is nil if it was deleted.
func (dq *Queue) collectPlan(ctx context.Context, q, check *model.Request) (err error) {
	check = cmp.Or(check, &model.Request{Error: "Its request was deleted."})
	event := queue.FailPlan
	cause := model.CausePlanFailed
	message := "The plan failed: " + check.Error
	var p *runindex.RunPlan
	switch {
	case check.Cause == model.CauseHeld:
		event = queue.Cancel
		cause = check.Cause
		message = check.Error
	case check.State == model.RequestCanceled, check.Cause == model.CauseCanceled:
		event = queue.Cancel
		cause = check.Cause
		message = "Its plan was not made: " + check.Error
	case check.Error == "":
		p, err = dq.usablePlan(ctx, q, check)
		if errors.Is(err, store.ErrUnavailable) || ctx.Err() != nil {
			return err
		} else if err != nil {
			message += err.Error()
		} else {
			event = queue.Bind
			cause = ""
			message = ""

			// A release for later hosts or a rollback needs its approval even if no present host
			// would change.
			needsApproval := q.State != model.RequestQueued && (q.ReleasesToLaterHosts() || q.Options.RollsBack())
			drained, err := dq.Executor.DrainedInPlan(ctx, q.RunSpec, &p.Report)
			if err != nil {
				return err
			}
			if len(p.Report.Changed()) == 0 && len(drained) == 0 && !needsApproval {
				event = queue.EmptyPlan
			}
		}
	}

	if p != nil && dq.Requests.MustReplan(q, p.Inputs.Release) { // also if it is empty: this release may find changes
		return dq.Requests.DiscardPlan(ctx, q, p.Inputs.Release)
	}

	kept := ""
	if event == queue.EmptyPlan {
		planned := *q
		planned.Run = check.Run
		if kept, err = dq.Requests.Rollbacks().KeptUpgrades(ctx, &planned); err != nil {
			return err
		}
	}

	err = dq.Requests.Commit(ctx, q, func(tx *store.Tx) (*model.Request, error) {
		if now, err := tx.Request(ctx, q.ID); now == nil || !now.NeedsPlan() || now.Options.PlanRequest != q.Options.PlanRequest {
			return nil, cmp.Or(err, store.ErrRequestChanged)
		}
		return requests.Transition(ctx, tx, q, event, func(next *model.Request) {
			next.Cause = cause
			next.Error = message
			if p != nil {
				next.Options.Plan = new(p.Ref)
			}
			if event == queue.EmptyPlan { // the check is all that it has to show
				next.Run = check.Run
				next.Started = check.Started
				requests.NoteKeptUpgrades(next, kept)
			} else if event == queue.Bind && next.State == model.RequestAwaitingApproval {
				next.AwaitingSince = dq.Now()
			}
		})
	})

	if err == nil && !q.State.Open() {
		dq.Requests.Audit(ctx, "run not started", q, cmp.Or(q.Error, "Its plan has no changes."))
	}
	return err
}

// usablePlan returns the plan that a finished check has made for q. With an error, it may return a plan that shows more.
func (dq *Queue) usablePlan(ctx context.Context, q, check *model.Request) (*runindex.RunPlan, error) {
	p, err := dq.StoredPlan(ctx, check)
	if errors.Is(err, runindex.ErrNoPlan) || (err == nil && foundNoHosts(q, p)) {
		r, err := dq.History.Report(ctx, check.Run)
		if err != nil {
			return nil, err
		}

		// refuseHostless decides about a release without hosts.
		mayRelease := p != nil && r.State == record.StateOK && q.ReleasesToLaterHosts()
		if !mayRelease {
			return nil, model.Errorf("%s", cmp.Or(r.Cause(), fmt.Sprintf("Its run ended with the status %q.", r.State)))
		}
	}

	if p != nil {
		err = cmp.Or(dq.refuseHostless(ctx, q, &p.Report), refuseRunOnce(q, &p.Report))
	}
	if err != nil || len(p.Report.Failures) == 0 || len(p.Report.Changed()) > 0 {
		return p, err
	}

	f := p.Report.Failures[0]
	return p, model.Errorf("No host would change, but not all could be planned. Task %.100q on %s: %.500s%s",
		f.Task.Name, record.Cell(model.HostList(f.Hosts)), record.Cell(f.Message), requests.SkipAdvice(q))
}

// foundNoHosts reports whether the plan of a request has no hosts. Offline hosts count only if
// convergence would apply the revision to them later.
func foundNoHosts(q *model.Request, p *runindex.RunPlan) bool {
	hasLaterHosts := len(p.Report.Pending) > 0 && q.ReleasesToLaterHosts()
	return len(p.Report.Hosts) == 0 && !hasLaterHosts
}

// replan makes the retry of a planned run start over, because its hosts have changed.
func replan(retry *model.Request, now time.Time) {
	if retry.Options.Plan == nil || retry.Options.Parent != nil {
		return
	}

	retry.RunSpec = retry.WithoutPlan()
	retry.ApprovedDigest = ""
	if retry.Approver != "" {
		retry.State = model.RequestAwaitingApproval
		retry.Approver = ""
		retry.AwaitingSince = now
	}
}
