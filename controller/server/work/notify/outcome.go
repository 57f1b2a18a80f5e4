package notify

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
)

// batch is how many requests are evaluated at a time.
const batch = 100

// These outcomes are tracked, but no notification has them.
const (
	// unevaluated is that of a check whose only differences depend on tasks that it has skipped.
	// It is sent as "unknown". It can last forever, and must not hide a later check that fails.
	unevaluated = "unevaluated"
	// onlyPending is that of a check which has found only changes of the project.
	onlyPending = "pending"
)

// sentAs returns the outcome that a notification has for a tracked one.
func sentAs(outcome string) string {
	outcome = strings.TrimPrefix(outcome, heldPrefix)
	if outcome == unevaluated {
		return "unknown"
	}
	return outcome
}

// wants reports whether a target is notified of a tracked outcome.
func wants(to settings.Notify, outcome string) bool {
	if sentAs(outcome) == "unknown" {
		return to.Wants("unknown", "failed")
	}
	return to.Wants(outcome)
}

// evaluate creates the notifications for closed requests and for failures.
func (n *Notifier) evaluate(ctx context.Context) error {
	for {
		list, err := n.DB.UnevaluatedRequests(ctx, batch)
		if err != nil {
			return err
		}
		list = slices.DeleteFunc(list, n.leaveToOthers)
		for _, o := range list {
			if err := n.evaluateRequest(ctx, o); err != nil {
				return err
			}
		}
		if len(list) < batch {
			return n.evaluateFailures(ctx)
		}
	}
}

// leaveToOthers reports whether to wait with a request of a job that this server does not know, for
// example because it is still fetching the project. It would notify no target.
func (n *Notifier) leaveToOthers(o store.RequestResult) bool {
	if n.HasJob == nil || n.HasJob(o.Project+"/"+o.Job) || len(n.Wants(o.Project, o.Job)) > 0 {
		return false
	}
	now := n.Now()
	maps.DeleteFunc(n.unknown, func(_ int64, since time.Time) bool { return now.Sub(since) > time.Hour })
	if n.unknown[o.ID].IsZero() {
		n.unknown[o.ID] = now
	}
	return now.Sub(n.unknown[o.ID]) < claimFor
}

// reportable reports whether a request stands for its job, or for a schedule with its own limit.
func reportable(o store.RequestResult) bool {
	return o.Options.Command == nil && (!o.Options.Partial() || limitedSchedule(o))
}

func limitedSchedule(o store.RequestResult) bool {
	return o.Requester.Kind == model.BySchedule && o.Options.Limit != "" && len(o.Options.Hosts) == 0
}

// subjectOf returns the subject under which an outcome is tracked. Each limit of a schedule has its
// own, so that a success on some hosts does not end a failure on others.
func subjectOf(o store.RequestResult) string {
	if limitedSchedule(o) {
		return fmt.Sprintf("%s@%.8x", o.FullName(), sha256.Sum256([]byte(o.Options.Limit)))
	}
	return o.FullName()
}

// isSubjectOf reports whether subjectOf can return a subject for PROJECT/JOB.
func isSubjectOf(job, subject string) bool {
	return subject == job || strings.HasPrefix(subject, job+"@")
}

// outcomeOf returns the outcome of a job, or "" for a request that says nothing about it: one for
// some of its hosts, one that a user canceled, or one of a user that did not start.
func outcomeOf(o store.RequestResult) string {
	state := record.State(o.RunState)
	switch {
	case !reportable(o), rejectedPush(o), o.Pipeline != "": // the last two have their own notifications
		return ""
	case o.Cause == model.CauseServerLost:
		return string(record.StateInterrupted)
	case o.State == model.RequestFailed && o.Requester.Kind == model.ByUser:
		return ""
	case o.State == model.RequestFailed, o.Cause == model.CauseUpgradesKept:
		return "failed"
	case (state == record.StateInterrupted || state == record.StateCancelled) && o.Cause != "" && o.Cause != model.CauseSuperseded:
		if o.Cause == model.CauseStopped {
			return "failed"
		}
		return ""
	case o.Failed > 0 && o.Options.PlanFor != 0: // the request that needed the plan fails
		return ""
	case o.Failed > 0 && o.Options.Check:
		return "unknown"
	case o.Failed == 0 && o.Unreachable > 0 && !state.Succeeded():
		return "unreachable"
	case state == record.StateFailed || state == record.StateSomeFailed:
		return "failed"
	case state == record.StateChanged && o.Options.Check:
		return outcomeOfDifferences(o)
	case state == record.StateOK, state == record.StateChanged, state == record.StateNoHosts, state == record.StateInterrupted:
		return string(state)
	}
	return ""
}

// outcomeOfDifferences returns the outcome of a check that would change hosts.
func outcomeOfDifferences(o store.RequestResult) string {
	switch {
	case o.Drifted > 0:
		return "drifted"
	case o.Unknown > 0 && o.Options.PlanFor == 0:
		return unevaluated
	}
	return onlyPending
}

// inventoryError returns why a run had no hosts or lacked a part of its inventory, or "".
func (n *Notifier) inventoryError(ctx context.Context, o store.RequestResult) string {
	noHosts := record.State(o.RunState) == record.StateNoHosts
	if o.Options.Command != nil || o.Options.Undo != nil || o.RunError == "" && !noHosts {
		return ""
	}
	r, err := n.History.Report(ctx, o.Run)
	switch {
	case err == nil && (noHosts || r.Hosts != nil && len(r.UnreadInventory) > 0):
		return line(r.Cause())
	case noHosts:
		return cmp.Or(o.RunError, "The run had no hosts.")
	}
	return ""
}

// next decides whether a target is notified of an outcome, and which outcome it knows afterward.
// last is the one that it knows so far, or "".
func next(to settings.Notify, last, outcome string) (notify bool, knows string) {
	if general, ok := map[string]string{"changed": "ok", "no hosts": "failed"}[outcome]; ok && !to.Wants(outcome) {
		outcome = general
	}
	// Pending changes may hide drift, but they show that checks work again.
	if outcome == onlyPending && last != "drifted" {
		outcome = "ok"
	}
	switch last = cmp.Or(last, "ok"); {
	case outcome == "" || outcome == onlyPending || outcome == last:
		return false, last
	case wants(to, outcome):
		return true, outcome
	case outcome == "ok": // so that it is notified of the next failure
		return false, outcome
	}
	return false, last
}

// change is a new outcome for a target.
type change struct {
	store.Notified
	notification *Notification // nil if the target does not want it
}

func (n *Notifier) apply(ctx context.Context, tx *store.Tx, changes []change) error {
	for _, c := range changes {
		if err := tx.SetNotified(ctx, c.Notified); err != nil {
			return err
		}
		if c.notification == nil {
			continue
		}
		repeated, err := repeatsRecovery(ctx, tx, c.Target, c.notification)
		if err == nil && !repeated {
			err = n.add(ctx, tx, c.Target, c.notification)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// evaluateRequest creates the notifications for a request, and marks it as evaluated.
func (n *Notifier) evaluateRequest(ctx context.Context, o store.RequestResult) error {
	o, err := n.combineSlices(ctx, o)
	if err != nil {
		return err
	}
	outcome, inventory := outcomeOf(o), n.inventoryError(ctx, o)
	if inventory != "" && outcome != "no hosts" && reportable(o) {
		outcome = "failed"
	}
	if outcome != "" && outcome != "ok" && outcome != onlyPending && o.Run != "" && inventory == "" {
		if silenced, err := n.History.Quiet(ctx, o.Run, n.Now()); err != nil {
			return err
		} else if silenced {
			outcome = ""
		}
	}
	outer, err := n.parentTargets(ctx, n.DB.Reader, o.Request)
	if err != nil {
		return err
	}
	leftOut, err := n.leftOutHosts(ctx, o)
	if err != nil {
		return err
	}
	var changes []change
	described := map[string]Notification{}
	for target, to := range n.targets(o.Project, o.Job) {
		if outcome == "" || slices.Contains(outer, target) {
			continue
		}
		c := change{Notified: store.Notified{Subject: subjectOf(o), Check: o.Options.Check, Target: target}}
		last, err := n.DB.NotifiedOutcome(ctx, c.Subject, c.Check, target)
		if err != nil {
			return err
		}
		var notify bool
		if notify, c.Outcome = next(to, last, outcome); leftOut && c.Outcome == "ok" {
			notify, c.Outcome = false, whileHeld(last)
		}
		if notify {
			notification, ok := described[c.Outcome]
			if !ok {
				notification = *n.describe(ctx, o, sentAs(c.Outcome))
				described[c.Outcome] = notification
			}
			notification.Before, c.notification = sentAs(cmp.Or(last, "ok")), &notification
		}
		changes = append(changes, c)
	}
	drift, err := n.maskedDrift(ctx, o, changes)
	if err != nil {
		return err
	}
	watched, err := n.watchedDrift(ctx, o)
	if err != nil {
		return err
	}
	unknown, err := n.watchedFailure(ctx, o, watched)
	if err != nil {
		return err
	}
	changes = slices.Concat(changes, drift, watched, unknown)
	ended, err := n.endedDrift(ctx, o, changes, outer)
	if err != nil {
		return err
	}
	changes = append(changes, ended...)
	events, err := n.undoEvents(ctx, o)
	if err != nil {
		return err
	}
	events = slices.Concat(events, n.alertEvents(ctx, o), n.repairEvents(ctx, o))
	var failures []model.Failure
	err = n.DB.Update(ctx, func(tx *store.Tx) error {
		first, err := tx.SetEvaluated(ctx, o.ID)
		if !first || err != nil {
			return err
		}
		failures, err = recordFailures(ctx, tx, o, inventory)
		return cmp.Or(err, n.apply(ctx, tx, changes), n.addEvents(ctx, tx, events))
	})
	if err != nil {
		return err
	}
	for _, f := range failures {
		log := n.Log.With("project", f.Project, "job", f.Job, "kind", f.Kind)
		if f.Message == "" {
			log.Info("A job has recovered from a failure")
		} else {
			log.Error("A job has a failure", "request", o.ID, "error", f.Message)
		}
		n.History.Changes.Add()
	}
	return nil
}
