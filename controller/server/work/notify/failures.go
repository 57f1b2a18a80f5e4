package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// evaluateFailures notifies each target once when a failure starts, and once when it ends. A broken
// inventory is left out: it is the outcome of a run.
func (n *Notifier) evaluateFailures(ctx context.Context) error {
	if changes, err := n.failureChanges(ctx, n.DB.Reader); len(changes) == 0 || err != nil {
		return err
	}
	return n.DB.Update(ctx, func(tx *store.Tx) error {
		changes, err := n.failureChanges(ctx, tx.Reader) // another server may have been first
		return cmp.Or(err, n.apply(ctx, tx, changes))
	})
}

// failureChanges compares the current failures with what the targets know.
func (n *Notifier) failureChanges(ctx context.Context, db store.Reader) (changes []change, err error) {
	failures, err := db.Failures(ctx)
	notified, nerr := db.NotifiedFailures(ctx)
	if err = errors.Join(err, nerr); err != nil {
		return nil, err
	}
	known, current := map[store.Notified]bool{}, map[string]bool{}
	for _, k := range notified {
		known[k] = true
	}
	for _, f := range failures {
		subject := f.Project + "/" + f.Job + "/" + string(f.Kind)
		current[subject] = true
		if f.Kind == model.FailureInventory {
			continue
		}
		for target, to := range n.targets(f.Project, f.Job) {
			k := store.Notified{Subject: subject, Target: target, Outcome: "failed"}
			if !known[k] && to.Wants("failed") {
				changes = append(changes, change{k, n.describeFailure(f, "ok", "failed")})
			}
		}
	}
	for _, k := range notified {
		if to, ok := n.Settings.Current().Notify[k.Target]; ok && !current[k.Subject] {
			parts, c := strings.SplitN(k.Subject, "/", 3), change{Notified: k}
			c.Outcome = "ok"
			if to.Wants("ok") && to.Allows(parts[0]) {
				c.notification = n.describeFailure(model.Failure{Project: parts[0], Job: parts[1], Kind: model.FailureKind(parts[2])}, "failed", "ok")
			}
			changes = append(changes, c)
		}
	}
	return changes, nil
}

func (n *Notifier) describeFailure(f model.Failure, before, outcome string) *Notification {
	out := &Notification{Project: f.Project, Failure: f.Kind, Before: before, Outcome: outcome, URL: n.Address + "/jobs", Text: f.Message}
	if f.Job != "" {
		out.Job, out.URL = f.Project+"/"+f.Job, out.URL+"/"+url.PathEscape(f.Project)+"/"+url.PathEscape(f.Job)
	}
	out.Title = cmp.Or(out.Job, f.Project) + ": " + f.Kind.Summary()
	if outcome == "ok" {
		out.Title += " (resolved)"
	} else if f.Commit != "" {
		out.Text += fmt.Sprintf("\nCommit: %.12s", f.Commit)
	}
	return out
}

// recordFailures sets and clears the failures of a job that follow from a closed request.
// inventory is the run's inventory error, if any. It returns what has changed, for the log.
func recordFailures(ctx context.Context, tx *store.Tx, o store.RequestResult, inventory string) (changed []model.Failure, err error) {
	current, err := tx.Failures(ctx)
	update := func(kind model.FailureKind, message string) {
		f := model.Failure{Project: o.Project, Job: o.Job, Kind: kind, Since: o.Requested}
		i := slices.IndexFunc(current, func(c model.Failure) bool { return c.Project == f.Project && c.Job == f.Job && c.Kind == kind })
		if err != nil || i < 0 && message == "" {
			return
		}
		if i >= 0 && kind == model.FailurePush {
			if o.Requested.Before(current[i].Since) { // this run does not make up for a later push
				return
			}
			err = tx.SetFailure(ctx, "", f) // another rejection starts anew
		}
		f.Message, f.Commit = message, o.Content.Commit
		err = cmp.Or(err, tx.SetFailure(ctx, "", f))
		if i < 0 || message == "" || kind == model.FailurePush {
			changed = append(changed, f)
		}
	}
	if inventory != "" && !o.Options.Partial() || inventory == "" && o.Hosts > 0 && o.Options.Undo == nil {
		update(model.FailureInventory, inventory)
	}
	if rejectedPush(o) {
		update(model.FailurePush, line(o.Error))
	} else if (o.Run != "" || o.Pipeline != "") && !o.Options.Partial() && (!o.Options.Check || o.Requester.Kind == model.ByPush) {
		update(model.FailurePush, "")
	}
	return changed, err
}

func rejectedPush(o store.RequestResult) bool {
	return o.Requester.Kind == model.ByPush && o.Cause == model.CauseNotAdmitted && o.Pipeline == "" && o.Options.Parent == nil
}
