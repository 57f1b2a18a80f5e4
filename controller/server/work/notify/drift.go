package notify

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// maskedDrift tracks drift apart from the outcome of check runs, so that it is reported while
// another host is unreachable, and when it returns while changes are pending. changes are those
// of the outcome.
func (n *Notifier) maskedDrift(ctx context.Context, o store.RequestResult, changes []change) (masked []change, err error) {
	if !o.Options.Check || !reportable(o) || o.Hosts == 0 || o.Cause != "" {
		return nil, nil
	}
	job, outcome := subjectOf(o), "ok"
	if o.Drifted > 0 {
		if !slices.ContainsFunc(runsOf(o), func(run string) bool { return len(n.drift(ctx, run)) > 0 }) { // it is silenced
			return nil, nil
		}
		outcome = "drifted"
	}
	for target, to := range n.targets(o.Project, o.Job) {
		if !to.Wants("drifted") {
			continue
		}
		c := change{Notified: store.Notified{Subject: job + " drift", Check: true, Target: target, Outcome: outcome}}
		last, err := n.DB.NotifiedOutcome(ctx, c.Subject, true, target)
		if last == "" && err == nil { // earlier releases tracked only the outcome
			last, err = n.DB.NotifiedOutcome(ctx, job, true, target)
		}
		if err != nil {
			return nil, err
		}
		reported := slices.ContainsFunc(changes, func(c change) bool { return c.Target == target && c.notification != nil && c.Outcome == "drifted" })
		if outcome == "drifted" && last != outcome && !reported {
			c.notification = n.describe(ctx, o, outcome)
			c.notification.Before = sentAs(cmp.Or(last, "ok"))
		}
		masked = append(masked, c)
	}
	return masked, nil
}

// drift returns the drifted tasks of a check run, with their causes as messages. Pending changes
// and silenced findings are left out.
func (n *Notifier) drift(ctx context.Context, run string) (drifted []*record.Finding) {
	findings, _, err := n.History.RunFindings(ctx, run, n.Now())
	if err != nil {
		n.Log.Warn("Reading the findings of a run failed", "run", run, "error", err)
	}
	for _, f := range findings {
		if f.State != model.HostDrifted {
			continue
		}
		var causes []string
		for _, by := range f.By {
			cause := "changed by " + by.Who
			if by.Guess {
				cause = "possibly " + cause
			}
			if by.Command != "" {
				cause += " (" + by.Command + ")"
			}
			if by.Who != "" {
				causes = append(causes, cause)
			}
		}
		drifted = append(drifted, &record.Finding{Task: f.Task, Hosts: f.Hosts, Message: strings.Join(causes, ", ")})
	}
	return drifted
}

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
		// A check that fails does not show that the drift has ended.
		if drifted, err := n.DB.JobHasStatus(ctx, job, model.HostDrifted); drifted || o.Failed > 0 || err != nil {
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
			c.notification.Before = sentAs(last)
		}
		changes = append(changes, c)
		if last == "ok" || last == "drifted" { // another outcome stands until a check of all hosts
			changes = append(changes, change{Notified: store.Notified{Subject: job, Check: true, Target: target, Outcome: outcome}})
		}
	}
	return changes, nil
}
