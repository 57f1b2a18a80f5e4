package notify

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
)

// event is a notification that is sent once, whatever its targets know of the job.
type event struct {
	*Notification
	failed bool // targets that want failures get it too
}

// undoEvents returns the notifications of a closed request about an undo and about lockouts.
func (n *Notifier) undoEvents(ctx context.Context, o store.RequestResult) (events []event, err error) {
	list, err := n.DB.ReversalsBy(ctx, o.Run)
	var results []string
	undone := 0
	for _, v := range list {
		if !v.Lockout {
			results, undone = append(results, strings.ReplaceAll(v.State, "_", " ")+": "+some(v.Hosts)), undone+len(v.Hosts)
			continue
		}
		project, job, _ := strings.Cut(string(v.Owner), "/")
		if v.State == string(record.LockoutDisarmed) || job == "" {
			continue
		}
		title := "%s: hosts will revert a run because no new login succeeded"
		if v.State == string(record.LockoutReverted) {
			title = "%s: hosts reverted a run after a lockout"
		} else if v.State == string(record.LockoutAccessRestored) {
			title = "%s: hosts restored access after a lockout, and keep the rest of the run"
		}
		out := &Notification{
			Title: fmt.Sprintf(title, v.Owner), Text: "Hosts: " + some(v.Hosts), Project: project, Job: string(v.Owner), Outcome: settings.OnUndo,
			Run: v.Target, URL: n.Address + "/runs/" + url.PathEscape(v.Target),
		}
		out.setHosts(v.Hosts)
		events = append(events, event{out, true})
	}
	if o.Options.Undo == nil || o.Options.Check || o.Options.Parent != nil { // a pipeline reports its undo
		return events, err
	}
	state := record.State(o.RunState)
	failed := state != record.StateOK && state != record.StateChanged || o.Failed+o.Unreachable > 0
	out := n.describe(ctx, o, "ok") // without the findings
	out.Title, out.Outcome, out.Number = fmt.Sprintf("%s: run %s was undone", out.Job, o.Options.Undo.Target()), settings.OnUndo, undone
	if failed {
		out.Title = fmt.Sprintf("%s: run %s was not fully undone", out.Job, o.Options.Undo.Target())
	}
	out.Text = strings.TrimSpace(line(cmp.Or(o.Error, o.RunError)) + "\n" + strings.Join(results, "\n"))
	return append(events, event{out, failed}), err
}

// addEvents stores the notifications for the targets of their jobs that want them.
func (n *Notifier) addEvents(ctx context.Context, tx *store.Tx, events []event) error {
	for _, e := range events {
		for target, to := range n.targets(e.Project, strings.TrimPrefix(e.Job, e.Project+"/")) {
			if to.Wants(e.Outcome) || e.failed && to.Wants("failed") {
				if err := n.add(ctx, tx, target, e.Notification); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
