package notify

import (
	"context"
	"net/url"

	"volant/controller/server/settings"
	"volant/controller/server/store"
)

// RemediationStopped stores the notifications about a stop, in the transaction that makes it.
// Without hosts, it is about the whole job.
func (n *Notifier) RemediationStopped(ctx context.Context, tx *store.Tx, project, job string, hosts []string, reason string) error {
	out := &Notification{
		Title: project + "/" + job + ": remediation has stopped", Text: line(reason), Project: project, Job: project + "/" + job, Outcome: settings.OnRemediation,
		URL: n.Address + "/jobs/" + url.PathEscape(project) + "/" + url.PathEscape(job), Number: len(hosts),
	}
	if len(hosts) > 0 {
		out.Text += "\nHosts: " + some(hosts)
	}
	for _, host := range hosts[:min(len(hosts), maxHosts)] {
		out.Hosts = append(out.Hosts, line(host))
	}
	out.Text += "\nIt stays stopped until a user resumes it."
	return n.addEvents(ctx, tx, []event{{out, true}})
}
