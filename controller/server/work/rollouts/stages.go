package rollouts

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
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/runspec"
)

// StartStage adds the request of the stage that is due.
func (ro *Service) StartStage(ctx context.Context, q *model.Request, p *model.Pipeline, i int) (*model.Pipeline, error) {
	if next, err := ro.continueStep(ctx, q, p, i); next != nil || err != nil {
		return next, err
	}

	var departed pipeline.Departures
	var err error
	switch s := p.Stages[i]; {
	case s.OfUndo, s.Kind == model.StageWave && len(s.Attempts) > 0:
		departed, _, err = ro.findDepartures(ctx, q, p, i)
	case s.Kind == model.StageSlice && len(s.Attempts) > 0:
		departed, err = ro.departuresFromSlice(ctx, q, p, i)
	}
	if err != nil {
		return nil, err
	}
	current := pipeline.WithDepartures(p, departed)
	if s := current.Stages[i]; len(s.Departed) > 0 && len(pipeline.Hosts(s)) == 0 {
		return ro.StoreEvent(ctx, q, p, pipeline.Ended{Stage: i, Departed: departed, Message: "Its remaining hosts have left."})
	}

	if why := ro.whyUnrepaired(ctx, q, current, current.Stages[i]); why != "" {
		return ro.StoreEvent(ctx, q, p, pipeline.Ended{Stage: i, Departed: departed, Outcome: pipeline.NotRun, Message: why})
	}

	child, err := ro.stageRequest(ctx, q, current, i)
	switch {
	case core.Transient(err) || ctx.Err() != nil:
		return nil, cmp.Or(ctx.Err(), err)
	case err != nil:
		return ro.StoreEvent(ctx, q, p, pipeline.Ended{Stage: i, Departed: departed, Outcome: pipeline.NotRun, Message: err.Error()})
	case child == nil && len(pipeline.LeftAlone(p)) > 0:
		return ro.StoreEvent(ctx, q, p, pipeline.Ended{Stage: i, Departed: departed, Message: "The run changed no other host that is present."})
	case child == nil:
		return ro.StoreEvent(ctx, q, p, pipeline.Ended{Stage: i, Departed: departed, Message: "The run changed no host that is present."})
	}
	return ro.change(ctx, q, p, func(tx *store.Tx) (pipeline.Event, error) {
		if err := releaseForRollback(ctx, tx, current, current.Stages[i]); err != nil {
			return nil, err
		}
		err := tx.AddRequest(ctx, child)
		return pipeline.Started{Stage: i, Request: child.ID, Departed: departed}, err
	})
}

// stageRequest returns the request of a stage, or nil for an undo that has nothing to do.
func (ro *Service) stageRequest(ctx context.Context, q *model.Request, p *model.Pipeline, i int) (child *model.Request, err error) {
	s := p.Stages[i]
	switch {
	case s.Kind == model.StageUndo:
		return ro.undoRequest(ctx, q, p, i)
	case s.Kind == model.StageStep || s.Kind == model.StageOnFailure:
		return ro.StepRequest(ctx, q, p, i)
	case len(pipeline.Hosts(s)) == 0: // it would run on all
		return nil, model.Errorf("The stage has no hosts.")
	case s.Kind == model.StageRollback:
		return ro.rollbackRequest(ctx, q, p, i)
	}

	spec := q.RunSpec
	spec.Options.Hosts = pipeline.Hosts(s)
	child = ro.childOf(q, p, i, spec)
	child.Sealed, err = ro.Requests.Seal(child.RunSpec, ro.Requests.Unseal(q))
	return child, err
}

// childOf returns the queued request of a stage, without secrets. It has the approval of its parent q,
// and is admitted when it starts.
func (ro *Service) childOf(q *model.Request, p *model.Pipeline, i int, spec model.RunSpec) *model.Request {
	spec.Options.Parent = &model.Parent{Pipeline: q.ID, Stage: i, Kind: p.Stages[i].Kind, Server: p.Stages[i].Server, Automatic: p.Undo != nil && p.Undo.User == ""}
	spec.Options.Parent.Repeat = slices.ContainsFunc(p.Stages[i].Attempts, func(a model.Attempt) bool { return !a.NotRun })
	child := &model.Request{RunSpec: spec, State: model.RequestQueued, Requested: ro.Now(), Server: ro.Cluster.ID, Attempt: 1}
	if spec.Options.Force { // it overrides only a pause from before the request
		child.Requested = q.Requested
	}
	approveAs(child, q.Approver)
	return child
}

// approveAs gives a request whose spec is complete the approval of a user, or none for "".
func approveAs(q *model.Request, approver string) {
	q.Approver = approver
	q.ApprovedDigest = ""
	if approver != "" {
		q.ApprovedDigest = q.Digest()
	}
}

// probeOf returns a request like those of the waves or slices of q, but on all hosts.
// It is for admit and listHosts, and is never stored.
func probeOf(q *model.Request) *model.Request {
	probe := *q
	probe.State = model.RequestQueued
	probe.Delegated = false
	probe.Options.Parent = &model.Parent{Pipeline: q.ID, Kind: model.StageSlice}
	approveAs(&probe, q.Approver)
	return &probe
}

// syncWithin is how long the end of a record may take to reach this server.
const syncWithin = time.Minute

// outcomeOf returns how the request of a stage has ended, or nil if it has not.
func (ro *Service) outcomeOf(ctx context.Context, parent *model.Request, s model.Stage) (*pipeline.Ended, error) {
	id := s.Attempts[len(s.Attempts)-1].Request
	q, err := ro.DB.Request(ctx, id)
	switch {
	case err != nil:
		return nil, err
	case q == nil:
		return &pipeline.Ended{Outcome: pipeline.Failed, Message: fmt.Sprintf("Request %d is missing from the database.", id)}, nil
	case q.State.Open():
		return nil, nil
	}

	ended := &pipeline.Ended{Outcome: pipeline.Failed, Run: q.Run, Message: q.Error, Interrupted: q.Cause == model.CauseServerLost}
	var state record.State
	switch {
	case q.Cause == model.CauseHeld && s.Kind == model.StageRollback:
		ended.Outcome = pipeline.NotRun
	case q.Cause == model.CauseHeld, q.Run == "" && q.State == model.RequestFinished: // the latter is a pipeline
		ended.Outcome = pipeline.Succeeded
		ended.Held = pipeline.Hosts(s)
	case q.Started.IsZero():
		ended.Outcome = pipeline.NotRun
	case q.Run != "":
		r, err := ro.History.Report(ctx, q.Run)
		if errors.Is(err, store.ErrUnavailable) || ctx.Err() != nil {
			return nil, cmp.Or(err, ctx.Err())
		}

		recordIncomplete := err != nil || r.State == record.StateRunning
		if recordIncomplete && q.Cause != model.CauseServerLost && ro.awaitsRecord(parent, q) {
			return nil, nil
		}
		if err != nil {
			ended.Message = cmp.Or(q.Error, "The record of the run cannot be read.")
		} else {
			leavesPending := q.LeavesHostsPending() && (s.Kind == model.StageWave || s.Kind == model.StageSlice)
			evaluateRun(ended, r, s, leavesPending)
			addDueHandlers(ended, r, s)
			addEarlyEnd(ended, q, r, s)
			ro.addHealth(ctx, ended, parent, r, s)
			if err := ro.leaveToEarlierAttempt(ctx, ended, r, s); err != nil {
				return nil, err
			}
			state = r.State
			if err := ro.explain(ctx, ended, q, r, s); err != nil {
				return nil, err
			}
			if leavesPending {
				addAbsent(ended, r, s)
			} else if s.Kind == model.StageRollback {
				addUnreached(ended, r, s)
				if err := ro.addLeftovers(ctx, ended, parent, s); err != nil {
					return nil, err
				}
			}
		}
	}

	failed := ended.Outcome != pipeline.Succeeded && ended.Outcome != pipeline.NotRun
	if failed && !ro.Policy().SharesViewers(q.Project, parent.Job, q.Job) {
		ended.Message = fmt.Sprintf("Request %d has the error.", q.ID) // only for the viewers of the step's job
	}

	if s.Kind == model.StageStep {
		evaluateStep(ended, q, state)
	}
	if s.Kind == model.StageStep && ended.Outcome != pipeline.NotRun {
		if ended.Results, err = ro.stepResults(ctx, q); core.Transient(err) {
			return nil, err
		} else if err != nil && ended.Outcome == pipeline.Succeeded { // later steps must not run without them
			ended.Outcome = pipeline.Failed
			ended.Message = "The results of set_stats cannot be read: " + err.Error()
		}
		// The message becomes that of the pipeline, so it names no result that some viewer may not
		// see.
		shared := ended.Results.Only(func(job string) bool { return ro.Policy().SharesViewers(q.Project, parent.Job, job) })
		ended.Message = strings.TrimSpace(ended.Message + " " + shared.Warning())
	}
	return ended, nil
}

// stepResults returns what the request of a step passes on.
func (ro *Service) stepResults(ctx context.Context, q *model.Request) (r model.Results, _ error) {
	if q.Run != "" {
		return ro.resultsOf(ctx, q.Job, q.Run)
	}
	p, err := ro.DB.Pipeline(ctx, q.ID)
	if p == nil {
		return r, err
	}
	if p.Kind == model.PipelineSteps {
		return runspec.Passable(p.ResultsBefore(len(p.Stages)), nil), nil
	}
	var runs []string
	for _, s := range p.Stages {
		for _, a := range s.Attempts {
			if a.Run != "" && !s.OfUndo && !a.Replaced {
				runs = append(runs, a.Run)
			}
		}
	}
	return ro.resultsOf(ctx, q.Job, runs...)
}

// awaitsRecord reports whether the end of the record of a finished request may still arrive from another server.
func (ro *Service) awaitsRecord(parent, q *model.Request) (waits bool) {
	ro.driven.Update(parent, func(l *driven) {
		if l.awaited == nil {
			l.awaited = map[int64]time.Time{}
		}
		l.awaited[q.ID] = cmp.Or(l.awaited[q.ID], ro.Now())
		waits = ro.DB.Shared() && ro.Now().Sub(l.awaited[q.ID]) < syncWithin
	})
	return waits
}

// staleCode is the exit code of an apply that changed nothing because its plan is stale.
const staleCode = 6

// oneLine turns the list in the error of a stale plan into a sentence.
func oneLine(text string) string {
	return strings.NewReplacer(":\n  - ", ": ", "\n  - ", "; ", "\n", ". ").Replace(text)
}

// evaluateRun completes the outcome of a stage from the record of its run.
func evaluateRun(ended *pipeline.Ended, r *record.Report, s model.Stage, leavesPending bool) {
	for _, h := range r.Recaps() {
		if !h.State().Succeeded() && !h.Offline {
			ended.Failed = append(ended.Failed, h.Host)
		}
		if h.Failed > 0 {
			ended.TaskFailed = append(ended.TaskFailed, h.Host)
		}
	}
	if s.Kind == model.StageUndo {
		ended.TaskFailed = undoFailures(r.Undone)
		ended.Leftovers = leftoversOf(r.Undone)
	}
	slices.Sort(ended.TaskFailed)

	offline := r.PendingHosts()
	repeatsFailedHosts := slices.ContainsFunc(s.Attempts, func(a model.Attempt) bool { return len(a.Failed) > 0 })
	if leavesPending && repeatsFailedHosts { // they are still lost
		ended.Failed = append(ended.Failed, offline...)
	} else if leavesPending {
		ended.Pending = offline
	}

	interrupted := r.End == nil || r.State == record.StateInterrupted || r.State == record.StateCancelled
	if interrupted {
		ended.Message = cmp.Or(ended.Message, "The run was interrupted.")
		return
	}

	stalePlan := r.End.Code == staleCode && r.End.Error != "" && s.Kind == model.StageWave
	// An invalid playbook ends a run before its first task, which is no reason to undo.
	refused := r.End.Error != "" && len(r.Tasks) == 0 && len(r.Recaps()) == 0 && s.Kind == model.StageWave
	aborted := r.Aborted || r.End.Aborted
	hasOtherHosts := len(ended.Failed)+len(ended.Pending) < len(pipeline.Hosts(s))

	switch {
	case stalePlan, refused:
		ended.Outcome = pipeline.NotRun
		ended.Failed = nil
		ended.Message = fmt.Sprintf("%.1000s", oneLine(r.End.Error))
	case len(ended.Failed) > 0 && aborted && hasOtherHosts:
		ended.Aborted = true
		ended.Message = "The run failed on " + model.HostList(ended.Failed) + ", which ended the play for the other hosts."
	case len(ended.Failed) > 0 && r.End.Error == "":
		ended.Outcome = pipeline.HostsFailed
		ended.Message = "The run failed on " + model.HostList(ended.Failed) + "."
		if s.Kind == model.StageUndo {
			ended.PartlyUndone = undoHosts(r.Undone, func(u *record.Undone) bool { return u.State == record.HostPartlyUndone })
			ended.UndoFailed = len(ended.TaskFailed) > 0
			ended.Message = incompleteUndo(ended.Failed, r.Undone)
		}
	case runSucceeded(r, s, offline, leavesPending):
		ended.Outcome = pipeline.Succeeded
	default:
		ended.Message = strings.TrimSpace(fmt.Sprintf("The run ended with the status %q. %.1000s", r.State, r.End.Error))
	}
}

// runSucceeded reports whether the status of a run that has reached its end lets its stage succeed.
func runSucceeded(r *record.Report, s model.Stage, offline []string, leavesPending bool) bool {
	if r.State == record.StateOK || r.State == record.StateChanged {
		return true
	}

	// A stage that names its hosts must find them, unless convergence takes care of them later.
	mayHaveNoHosts := len(s.Hosts) == 0 || leavesPending
	if r.State == record.StateNoHosts && mayHaveNoHosts {
		return true
	}

	onlyOffline := len(offline) > 0 && r.End.Error == ""
	toleratesOffline := leavesPending || r.State == record.StateSomeUnreachable
	return onlyOffline && toleratesOffline
}

// addAbsent adds to the pending hosts those that a complete run did not have: they have left the
// inventory, or convergence has changed them since the plan.
func addAbsent(ended *pipeline.Ended, r *record.Report, s model.Stage) {
	if ended.Outcome != pipeline.Succeeded && ended.Outcome != pipeline.HostsFailed {
		return
	}

	accounted := slices.Concat(ended.Failed, ended.Held)
	for _, h := range r.Recaps() {
		if !h.Offline {
			accounted = append(accounted, h.Host)
		}
	}
	slices.Sort(accounted)
	ended.Pending = slices.Sorted(slices.Values(model.Without(pipeline.Hosts(s), accounted)))
}

// addDueHandlers adds the hosts on which the run of a wave has left a handler due. They count as failed.
func addDueHandlers(ended *pipeline.Ended, r *record.Report, s model.Stage) {
	if s.Kind != model.StageWave || ended.Outcome != pipeline.HostsFailed {
		return
	}

	due, err := r.ReadDue()
	for _, host := range pipeline.Hosts(s) {
		failed := slices.Contains(ended.Failed, host)
		isDue := due[host] != nil && due[host].HasHandlers()
		mayBeDue := err != nil && failed // the record cannot rule it out
		if isDue || mayBeDue {
			ended.Due = append(ended.Due, host)
			if !failed {
				ended.Failed = append(ended.Failed, host)
			}
		}
	}

	if len(ended.Due) > 0 {
		ended.Message += " Handlers are still due on " + model.HostList(ended.Due) + "."
	}
}

// explain adds to the outcome of a stage the held hosts that its run left out, and the task that
// failed or the handlers that an undo did not repeat. The record has masked their texts.
func (ro *Service) explain(ctx context.Context, ended *pipeline.Ended, q *model.Request, r *record.Report, s model.Stage) error {
	if s.Kind == model.StageUndo {
		ended.Skipped = undoHosts(r.Undone, (*record.Undone).Departed)
		if wave, err := ro.History.Report(ctx, q.Options.Undo.Run); err == nil { // the undo is incomplete either way
			ended.Message += unrepeated(wave, r.Undone)
		}
		return nil
	}

	ended.Message += firstError(r, ended.Failed)

	held, err := ro.DB.HeldHosts(ctx, q.Project, q.Job)
	leftOut := make(map[string]bool, len(held))
	for _, host := range held {
		leftOut[host] = true
	}
	for _, h := range r.Recaps() {
		delete(leftOut, h.Host)
	}
	for _, host := range pipeline.Hosts(s) {
		if leftOut[host] {
			ended.Held = append(ended.Held, host)
		}
	}
	return err
}

// firstError returns the taskError of one of the failed hosts, or "".
func firstError(r *record.Report, failed []string) string {
	for _, f := range r.Wrong {
		if host := f.Hosts[0]; !f.Rescued[host] && slices.Contains(failed, host) {
			return taskError(f.Task, host, f.Message)
		}
	}
	return ""
}

// taskError returns a sentence about a failed task, with a space before it.
func taskError(task, host, message string) string {
	return fmt.Sprintf(" Task %.100q on %s: %.200s.", task, host, strings.TrimSuffix(record.Cell(record.Headline(message)), "."))
}
