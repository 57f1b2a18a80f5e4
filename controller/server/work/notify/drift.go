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

// driftSuffix follows a subject to name the one under which only its drift is tracked.
const driftSuffix = " drift"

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
		c := change{Notified: store.Notified{Subject: job + driftSuffix, Check: true, Target: target, Outcome: outcome}}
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

// watchedDrift reports the drift that the check of a hint or of a repair has found, under the
// subjects that scheduled checks use, so that neither repeats the other.
func (n *Notifier) watchedDrift(ctx context.Context, o store.RequestResult) (changes []change, err error) {
	automatic := o.Requester.Kind == model.ByWatch || o.Requester.Kind == model.ByRemediation
	if !automatic || !o.Options.Check || o.Hosts == 0 || o.Cause != "" {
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
	if o.Drifted == 0 || len(n.drift(ctx, o.Run)) == 0 { // or it is silenced
		return nil, nil
	}
	job := o.FullName()
	for target, to := range n.targets(o.Project, o.Job) {
		if !to.Wants("drifted") {
			continue
		}
		last, lastErr := n.DB.NotifiedOutcome(ctx, job, true, target)
		drift, err := n.DB.NotifiedOutcome(ctx, job+driftSuffix, true, target)
		if err = errors.Join(err, lastErr); err != nil {
			return nil, err
		}
		if last = cmp.Or(last, "ok"); cmp.Or(drift, last) == "drifted" {
			continue
		}
		c := change{Notified: store.Notified{Subject: job + driftSuffix, Check: true, Target: target, Outcome: "drifted"}}
		c.notification = n.describe(ctx, o, "drifted")
		c.notification.Before = sentAs(last)
		changes = append(changes, c)
		if last == "ok" { // another outcome stands until a check of all hosts
			changes = append(changes, change{Notified: store.Notified{Subject: job, Check: true, Target: target, Outcome: "drifted"}})
		}
	}
	return changes, nil
}
