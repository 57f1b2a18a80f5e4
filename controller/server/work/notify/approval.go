package notify

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
)

// awaitHosts is how long the notification of a request waits for its hosts to be listed.
const awaitHosts = 20 * time.Second

// evaluateApprovals notifies the targets of a job once when a request awaits approval, and once when
// it is approved, rejected or has expired.
func (n *Notifier) evaluateApprovals(ctx context.Context) error {
	ids, err := n.DB.UnnotifiedApprovals(ctx)
	for _, id := range ids {
		var q *model.Request
		if q, err = n.DB.Request(ctx, id); q != nil && !n.leaveToOthers(store.RequestResult{Request: q}) {
			err = n.evaluateApproval(ctx, q)
		}
		if err != nil {
			break
		}
	}
	return err
}

func (n *Notifier) evaluateApproval(ctx context.Context, q *model.Request) (err error) {
	stage, outcome := store.ApprovalClosed, ""
	switch {
	case q.State == model.RequestAwaitingApproval && q.NeedsPlan():
		return nil
	case q.State == model.RequestAwaitingApproval && q.Listing == nil && n.Now().Sub(q.AwaitingSince).Abs() < awaitHosts:
		return nil
	case q.State == model.RequestAwaitingApproval:
		stage, outcome = store.ApprovalRequested, settings.OnApproval
	case q.Approver != "":
		outcome = "approved"
	case q.Cause == model.CauseRejected, q.Cause == model.CauseExpired:
		outcome = string(q.Cause)
	}
	review, err := n.Review(ctx, q)
	if err != nil {
		return err
	}
	notification, targets := n.describeApproval(q, review, outcome), n.targets(q.Project, q.Job)
	return n.DB.Update(ctx, func(tx *store.Tx) error {
		first, err := tx.SetApprovalNotified(ctx, q.ID, stage)
		for target, to := range targets {
			if first && err == nil && outcome != "" && to.Wants(settings.OnApproval) {
				err = n.add(ctx, tx, target, notification)
			}
		}
		return err
	})
}

func (n *Notifier) describeApproval(q *model.Request, r *model.Review, outcome string) *Notification {
	out := &Notification{
		Project: q.Project, Job: q.FullName(), Outcome: outcome, Check: q.Options.Check, Who: q.Requester.Name, URL: fmt.Sprintf("%s/requests/%d", n.Address, q.ID),
		Request: q.ID, Reason: line(q.Reason), Commit: q.Content.Commit, Approver: q.Approver, Expires: r.Expires, Prompts: map[string]string{},
	}
	out.Title = fmt.Sprintf("%s: request %d %s", out.Job, q.ID, map[string]string{
		settings.OnApproval: "is awaiting approval", "approved": "was approved by " + line(q.Approver), "rejected": "was rejected", "expired": "has expired",
	}[outcome])
	if q.Options.Undo != nil {
		out.Title = strings.Replace(out.Title, ": request ", ": undo request ", 1)
	}
	if q.Approver == "" {
		out.addLine("", q.Error)
	}
	out.addLine("Requested by: ", q.Requester.Name)
	out.addLine("Reason: ", q.Reason)
	out.addLine("Selection: ", q.Options.Where())
	out.addLine("Options: ", strings.Join(q.Options.Launch(), ", "))
	out.setHosts(r.Hosts)
	if r.HostsError != "" {
		out.addLine("Hosts: unknown. ", r.HostsError)
	} else if outcome == settings.OnApproval {
		out.addLine("Hosts: ", cmp.Or(some(r.Hosts), "none"))
	}
	out.addLine("", r.Plan)
	out.addLine("Commit: ", fmt.Sprintf("%.12s %s", q.Content.Commit, r.Subject))
	out.addLine("Author: ", r.Author)
	for _, name := range slices.Sorted(maps.Keys(r.Prompts)) {
		out.Prompts[name] = line(strings.ReplaceAll(r.Prompts[name], "\n", " "))
		out.addLine("Prompt "+line(name)+": ", out.Prompts[name])
	}
	if !r.Expires.IsZero() {
		out.addLine("Expires: ", r.Expires.UTC().Format("2006-01-02 15:04 MST"))
	}
	return out
}
