package notify

import (
	"context"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
)

// AlertsRefused notifies the targets of a job that alerts for some hosts did not start it.
func (n *Notifier) AlertsRefused(ctx context.Context, tx *store.Tx, project, job, why string, hosts []string) error {
	out := n.describeJob(project, job, settings.OnAlert, "alerts were refused", why, hosts)
	return n.addEvents(ctx, tx, []event{{out, true}})
}

// alertEvents returns the notification for a failed run that an alert has requested. Such a run covers
// only some hosts, so it does not change the outcome of its job.
func (n *Notifier) alertEvents(ctx context.Context, o store.RequestResult) []event {
	state := record.State(o.RunState)
	failed := o.State == model.RequestFailed || o.Cause == model.CauseStopped || o.Cause == model.CauseServerLost ||
		state == record.StateFailed || state == record.StateNoHosts || o.Failed+o.Unreachable > 0
	if !failed || o.Requester.Kind != model.ByAlert || o.Pipeline != "" || o.Options.Parent != nil || o.Options.PlanFor != 0 {
		return nil
	}
	out := n.describe(ctx, o, "failed")
	out.Title, out.Outcome = out.Job+": the run for an alert failed", settings.OnAlert
	return []event{{out, true}}
}
