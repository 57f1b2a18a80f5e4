package alerts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
)

const (
	// firingFor is how long an alert counts as firing after its last notification, unless the cooldown is longer.
	firingFor = time.Hour
	// lateWithin is how long after a resolution another Alertmanager may still report the alert as firing.
	lateWithin   = time.Minute
	maxAlertSize = 16 << 10 // bytes of labels and annotations
)

const resolvedMessage = "Its alerts were resolved before it started."

// errNeedsRequest ends a transaction that has chosen alerts for which no request is built yet.
var errNeedsRequest = errors.New("the request for the alerts is not built")

// alertBatch is the part of a notification that matches one job.
type alertBatch struct {
	*Service
	project string
	job     *jobs.Job
	group   model.AlertGroup

	chosen  []model.Alert  // that would start the job
	request *model.Request // for chosen
	refusal string         // why request is not admitted
}

// submit stores the results of the alerts together with their request. Building a request reads the
// project, which is too slow for a transaction, so the transaction is repeated once it is built.
func (b *alertBatch) submit(ctx context.Context) (statuses []model.AlertStatus, err error) {
	for {
		err := b.DB.Update(ctx, func(tx *store.Tx) error {
			resolved, err := b.resolve(ctx, tx)
			if err == nil {
				statuses, err = b.fire(ctx, tx)
			}
			statuses = append(statuses, resolved...)
			return err
		})
		if err == nil {
			break
		}
		if !errors.Is(err, errNeedsRequest) {
			return nil, err
		}
		b.request, err = b.Requests.NewRequest(b.spec(auth.From(ctx)), nil)
		if b.refusal = model.Refusal(err); err != nil && b.refusal == "" {
			return nil, err
		}
	}
	if b.request != nil && b.request.ID != 0 {
		b.Requests.Announce(ctx, b.request)
	} else {
		b.Changed()
	}
	return statuses, nil
}

// spec returns the run for the chosen alerts. Its reason has no text of an alert.
func (b *alertBatch) spec(sender *model.User) model.RunSpec {
	var hosts, match []string
	for _, a := range b.chosen {
		hosts = append(hosts, a.Host)
	}
	slices.Sort(hosts)
	for _, name := range slices.Sorted(maps.Keys(b.job.Alerts.Match)) {
		match = append(match, name+"="+b.job.Alerts.Match[name])
	}
	requester := model.Trigger(model.ByAlert)
	requester.Sender = sender.Name
	return model.RunSpec{
		Project: b.project, Job: b.job.Name, Options: model.Options{Hosts: slices.Compact(hosts), Alerts: b.chosen}, Requester: requester,
		Reason: fmt.Sprintf("Triggered by an alert with %.500q, sent as %s.", strings.Join(match, ", "), sender.Name),
	}
}

// resolve stores the resolved alerts, and cancels the pending requests that have no other.
func (b *alertBatch) resolve(ctx context.Context, tx *store.Tx) (statuses []model.AlertStatus, err error) {
	for _, a := range b.group.Resolved {
		s, err := tx.AlertStatus(ctx, b.project, b.job.Name, a)
		s.Result = model.AlertResolved
		if err = cmp.Or(err, tx.SaveAlertStatus(ctx, s, b.Now())); err != nil {
			return nil, err
		}
		statuses = append(statuses, s)
	}
	open, err := tx.OpenRequestsOfJob(ctx, b.project, b.job.Name)
	for _, q := range open {
		if err != nil || !q.State.Pending() || !slices.ContainsFunc(statuses, func(s model.AlertStatus) bool { return s.Request == q.ID }) {
			continue
		}
		var resolved bool
		if resolved, err = tx.AlertsResolved(ctx, q); resolved {
			_, err = requests.Transition(ctx, tx, q, queue.Cancel, requests.Because(model.CauseResolved, resolvedMessage))
			err = cmp.Or(err, auth.Audit(ctx, tx, "run not started", q.FullName(), requests.AuditText(q, resolvedMessage)))
		}
	}
	return statuses, err
}

// fire decides about the firing alerts, and stores the results, the request and the refusals.
func (b *alertBatch) fire(ctx context.Context, tx *store.Tx) (statuses []model.AlertStatus, err error) {
	now, cooldown := b.Now(), time.Duration(b.job.Alerts.Cooldown)
	earlier, err := tx.FiringAlerts(ctx, b.project, b.job.Name, now.Add(-max(firingFor, cooldown)))
	cooling, coolingErr := tx.CoolingHosts(ctx, b.project, b.job.Name, now.Add(-cooldown))
	if err = cmp.Or(err, coolingErr); err != nil {
		return nil, err
	}
	firing := map[string]bool{}
	for _, s := range earlier {
		firing[s.Host] = true
	}
	for _, a := range b.group.Firing {
		s, err := tx.AlertStatus(ctx, b.project, b.job.Name, a)
		if err == nil && s.Result == model.AlertResolved {
			err = reopenAlert(ctx, tx, &s, now)
		}
		if err != nil {
			return nil, err
		}
		if s.Request == 0 {
			s.Host = a.Host
		}
		statuses = append(statuses, s)
		if s.Result != model.AlertResolved {
			firing[s.Host] = true
		}
	}
	delete(firing, "")

	before := slices.Clone(statuses)
	var chosen []model.Alert
	for i, a := range b.group.Firing {
		switch s := &statuses[i]; {
		case s.Result == model.AlertResolved: // another Alertmanager is late
		case b.group.Truncated:
			s.Result = model.AlertTruncated
		case s.Request != 0:
			s.Result = model.AlertDuplicate
		case s.Host == "":
			s.Result = model.AlertUnknownHost
		case len(firing) > b.job.Alerts.MaxHosts:
			s.Result = model.AlertTooManyHosts
		case slices.Contains(cooling, s.Host):
			s.Result = model.AlertCooldown
		case alertSize(a) > maxAlertSize:
			s.Result = model.AlertTooLarge
		default:
			s.Result, chosen = model.AlertRequested, append(chosen, a)
		}
	}
	if len(chosen) > 0 && !slices.EqualFunc(chosen, b.chosen, sameAlert) {
		b.chosen = chosen
		return nil, errNeedsRequest
	}
	if len(chosen) > 0 && b.refusal == "" {
		err = tx.AddRequest(ctx, b.request)
	}
	refused := map[model.AlertResult][]string{} // the hosts of alerts whose result is new
	for i := 0; i < len(statuses) && err == nil; i++ {
		s := &statuses[i]
		if s.Result == model.AlertResolved { // it keeps the time at which it was resolved
			continue
		}
		if s.Result == model.AlertRequested && b.refusal != "" {
			s.Result = model.AlertNotAdmitted
		} else if s.Result == model.AlertRequested {
			s.Request = b.request.ID
		}
		err = tx.SaveAlertStatus(ctx, *s, now)
		if s.Result != before[i].Result {
			refused[s.Result] = append(refused[s.Result], cmp.Or(s.Host, fmt.Sprintf("%.100q", b.group.Firing[i].Labels[b.job.Alerts.HostLabel])))
		}
	}
	return statuses, cmp.Or(err, b.report(ctx, tx, refused, earlier, len(firing)))
}

// reopenAlert makes a resolved alert count again, unless the notification may only be late. Alertmanager
// resolves alerts when Prometheus stalls, and then reports them with the same start.
func reopenAlert(ctx context.Context, tx *store.Tx, s *model.AlertStatus, now time.Time) error {
	resolved, err := tx.AlertSeen(ctx, *s)
	if err != nil || now.Sub(resolved) <= lateWithin {
		return err
	}
	q, err := tx.Request(ctx, s.Request)
	s.Result = ""
	if q == nil || q.Cause == model.CauseResolved {
		s.Request = 0
	}
	return err
}

// report adds refusals to the audit log. It notifies of the unexpected ones, unless an earlier alert
// that still fires has the same result.
func (b *alertBatch) report(ctx context.Context, tx *store.Tx, refused map[model.AlertResult][]string, earlier []model.AlertStatus, firing int) (err error) {
	for _, r := range []struct {
		result model.AlertResult
		notify bool
		why    string
	}{
		{model.AlertUnknownHost, false, "The label " + b.job.Alerts.HostLabel + " names no host of the job."},
		{model.AlertCooldown, false, "The cooldown has not ended, or an earlier request is still open."},
		{model.AlertTooManyHosts, true, fmt.Sprintf("Alerts fire for %d hosts, but max_hosts is %d.", firing, b.job.Alerts.MaxHosts)},
		{model.AlertTruncated, true, "The notification is truncated, so the number of firing hosts is unknown."},
		{model.AlertTooLarge, true, fmt.Sprintf("The labels and annotations of an alert exceed %d KiB.", maxAlertSize>>10)},
		{model.AlertNotAdmitted, true, b.refusal},
	} {
		hosts := slices.Compact(slices.Sorted(slices.Values(refused[r.result])))
		if len(hosts) == 0 || err != nil {
			continue
		}
		err = auth.Audit(ctx, tx, "alert refused", b.project+"/"+b.job.Name, r.why+" Hosts: "+model.HostList(hosts))
		if err == nil && r.notify && b.AlertsRefused != nil && !slices.ContainsFunc(earlier, func(s model.AlertStatus) bool { return s.Result == r.result }) {
			err = b.AlertsRefused(ctx, tx, b.project, b.job.Name, r.why, hosts)
		}
	}
	return err
}

func alertSize(a model.Alert) (size int) {
	for _, texts := range []map[string]string{a.Labels, a.Annotations} {
		for name, text := range texts {
			size += len(name) + len(text)
		}
	}
	return size
}
