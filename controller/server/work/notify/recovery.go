package notify

import (
	"context"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
)

// endedDrift ends drift by the statuses of the job's hosts, since the run that removes it, such as
// a repair, often covers only one of them. Once no host is drifted, the next drift is reported. The
// job has recovered once all hosts are in sync, because another status may hide drift.
//
// others are the request's other changes, which take precedence. The targets in outer learn the
// result from a pipeline.
func (n *Notifier) endedDrift(ctx context.Context, o store.RequestResult, others []change, outer []string) (changes []change, err error) {
	if o.Hosts == 0 || o.Failed > 0 { // a run that fails does not show that the drift has ended
		return nil, nil
	}
	job := o.FullName()
	known, err := n.DB.NotifiedDrift(ctx)
	known = slices.DeleteFunc(known, func(k store.Notified) bool {
		changed := slices.ContainsFunc(others, func(c change) bool { return c.Check && c.Subject == k.Subject && c.Target == k.Target })
		return changed || !isSubjectOf(job, strings.TrimSuffix(k.Subject, driftSuffix))
	})
	if len(known) == 0 || err != nil {
		return nil, err
	}
	if drifted, err := n.DB.JobHasStatus(ctx, job, model.HostDrifted); drifted || err != nil {
		return nil, err
	}
	inSync, err := n.DB.JobInSync(ctx, job)
	if err != nil {
		return nil, err
	}

	targets := n.targets(o.Project, o.Job)
	for _, k := range known {
		onlyDrift := strings.HasSuffix(k.Subject, driftSuffix)
		if !onlyDrift && !inSync {
			continue
		}
		k.Outcome = "ok"
		c := change{Notified: k}
		if to, ok := targets[k.Target]; ok && !onlyDrift && to.Wants("ok") && !slices.Contains(outer, k.Target) {
			c.notification = n.describe(ctx, o, "ok")
			// A receiver may pair it with the notification of the drift by Job and Check.
			c.notification.Before, c.notification.Check = "drifted", true
		}
		changes = append(changes, c)
	}
	return changes, nil
}

// leftOutHosts reports whether holds keep a run from some of its job's hosts. Its success is then
// not a recovery, as when it covers only the hosts that an undone rollout has never changed.
func (n *Notifier) leftOutHosts(ctx context.Context, o store.RequestResult) (bool, error) {
	if !runspec.ObeysHolds(o.Options) {
		return false, nil
	}
	held, err := n.DB.HostsHeldFor(ctx, o.RunSpec)
	return len(held) > 0, err
}

// heldPrefix precedes a tracked outcome that remains only because hosts are held. It differs from
// every outcome, so both the recovery and the next failure are reported.
const heldPrefix = "held "

// whileHeld returns what a target knows after a success that has left out held hosts.
func whileHeld(last string) string {
	switch last {
	case "", "ok":
		return "ok"
	case "drifted": // see endedDrift
		return last
	}
	return heldPrefix + strings.TrimPrefix(last, heldPrefix)
}

// repeatsRecovery records the run of a recovery, and reports whether the target has one for that
// run already. A run can end several outcomes: an empty plan is both a check and the run of its
// request.
func repeatsRecovery(ctx context.Context, tx *store.Tx, target string, out *Notification) (bool, error) {
	if out.Outcome != "ok" || out.Run == "" {
		return false, nil
	}
	subject := out.Job + " recovery"
	last, err := tx.NotifiedOutcome(ctx, subject, false, target)
	if err != nil {
		return false, err
	}
	return last == out.Run, tx.SetNotified(ctx, store.Notified{Subject: subject, Target: target, Outcome: out.Run})
}
