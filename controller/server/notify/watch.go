package notify

import (
	"cmp"
	"context"
	"errors"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

// watchedDrift tracks drift after the check of a hint, under the subjects that scheduled checks use,
// so that neither repeats the other. It covers only some hosts, so it ends drift only if no host has any.
func (n *Notifier) watchedDrift(ctx context.Context, o store.RequestResult) (changes []change, err error) {
	if o.Requester.Kind != model.ByWatch || o.Hosts == 0 || o.Cause != "" {
		return nil, nil
	}
	if o.Options.IsComparison() { // what it reveals belongs to the check
		q := *o.Request
		q.Run = q.Options.Remediation.Compares
		o.Request = &q
		hosts := map[string]bool{}
		for _, f := range n.drift(ctx, o.Run) {
			for _, host := range f.Hosts {
				hosts[host] = true
			}
		}
		o.Drifted = len(hosts)
	}
	job, outcome := o.FullName(), "drifted"
	if o.Drifted == 0 || len(n.drift(ctx, o.Run)) == 0 { // or it is silenced
		if drifted, err := n.DB.JobHasDrift(ctx, job); drifted || err != nil {
			return nil, err
		}
		outcome = "ok"
	}
	for target, to := range n.targets(o.Project, o.Job) {
		if !to.Wants("drifted") {
			continue
		}
		last, lastErr := n.DB.NotifiedOutcome(ctx, job, true, target)
		drift, err := n.DB.NotifiedOutcome(ctx, job+" drift", true, target)
		if err = errors.Join(err, lastErr); err != nil {
			return nil, err
		}
		if last = cmp.Or(last, "ok"); (cmp.Or(drift, last) == "drifted") == (outcome == "drifted") {
			continue
		}
		c := change{Notified: store.Notified{Subject: job + " drift", Check: true, Target: target, Outcome: outcome}}
		if outcome == "drifted" || last == "drifted" && to.Wants("ok") {
			c.notification = n.describe(ctx, o, outcome)
			c.notification.Before = last
		}
		if changes = append(changes, c); last == "ok" || last == "drifted" { // another outcome stands until a check of all hosts
			changes = append(changes, change{Notified: store.Notified{Subject: job, Check: true, Target: target, Outcome: outcome}})
		}
	}
	return changes, nil
}
