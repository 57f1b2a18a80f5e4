package notify

import (
	"context"
	"fmt"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
)

// RemediationStopped stores the notifications about a stop, in the transaction that makes it.
// Without hosts, it is about the whole job.
func (n *Notifier) RemediationStopped(ctx context.Context, tx *store.Tx, project, job string, hosts []string, reason string) error {
	out := n.describeJob(project, job, settings.OnRemediation, "remediation has stopped", reason, hosts)
	out.addLine("", "It stays stopped until a user resumes it.")
	return n.addEvents(ctx, tx, []event{{out, true}})
}

// ConvergenceStopped stores the notifications about a stop, in the transaction that makes it.
func (n *Notifier) ConvergenceStopped(ctx context.Context, tx *store.Tx, project, job string, hosts []string, reason string) error {
	out := n.describeJob(project, job, settings.OnConvergence, "convergence has stopped", reason, hosts)
	out.addLine("", "No host is configured until a user resumes it, or the job releases a revision.")
	return n.addEvents(ctx, tx, []event{{out, true}})
}

// repairEvents returns the notification for a closed request of remediation, unless that is a check.
func (n *Notifier) repairEvents(ctx context.Context, o store.RequestResult) []event {
	if o.Options.Remediation == nil || o.Options.Check || o.Requester.Kind == model.ByUser {
		return nil
	}
	var changed []*record.Finding
	state := record.State(o.RunState)
	if r, err := n.History.Report(ctx, o.Run); err == nil && r.Hosts != nil && r.Check { // a request whose plan was empty has the run of that plan
		state = record.StateOK
	} else if err == nil {
		changed = r.Changed
	}
	result, title, details := "failed", "%s: remediation failed on %s", "failed"
	switch {
	case o.State == model.RequestFailed, o.Cause != "", o.Unreachable > 0:
	case state == record.StateChanged:
		result, title, details = "repaired", "%s: remediation repaired %s", "ok"
	case state == record.StateOK:
		result, title, details = "unchanged", "%s: remediation changed nothing on %s", "ok"
	}
	out := n.describe(ctx, o, details)
	out.Title, out.Outcome, out.Result = fmt.Sprintf(title, out.Job, some(o.Options.Hosts)), settings.OnRepair, result
	out.Request, out.Commit = o.ID, o.Content.Commit
	out.setHosts(o.Options.Hosts)
	for _, f := range changed[:min(len(changed), maxFindings)] {
		out.Tasks = append(out.Tasks, line(f.Task))
		out.addLine("Changed: ", line(f.Task)+" on "+some(f.Hosts))
	}
	if more := len(changed) - maxFindings; more > 0 {
		out.addLine("", fmt.Sprintf("and %d more", more))
	}
	out.addLine("Commit: ", fmt.Sprintf("%.12s", out.Commit))
	out.addLine("Repeats run: ", o.Options.Remediation.Run)
	return []event{{out, false}} // a failure stops remediation, which has its own notification
}
