// Package alerts turns the notifications of Alertmanager into requests.
//
// A notification reaches only the jobs that have the key alerts and that its sender may run. The
// result of each alert is stored in the transaction that adds its request, and the sender cannot
// approve that request.
//
// Package api receives the notifications, remote knows the hosts of each job, and requests admits
// the runs. Labels are matched to hosts in the same way as in package promgate.
package alerts

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/pipeline/promgate"
	"volant/controller/server/work/remote"
	"volant/controller/server/work/requests"
	"volant/internal/wait"
)

// Service is safe for concurrent use.
type Service struct {
	*core.Env
	Requests *requests.Service
	// Inventory is remote.Service.Inventory.
	Inventory func(ctx context.Context, project, job string) (model.Inventory, error)
}

const (
	// alertInventoryWait is how long a notification waits for inventories. Alertmanager waits at least 10 seconds.
	alertInventoryWait = 5 * time.Second
	alertRetention     = 30 * 24 * time.Hour
)

// SubmitAlerts passes a notification to the jobs of a project that have the key alerts and that the
// user of ctx may run. After a projects.NotReadyError, the same notification may succeed later.
func (as *Service) SubmitAlerts(ctx context.Context, project string, group model.AlertGroup) (all []model.AlertStatus, err error) {
	list, err := as.alertJobs(ctx, project)
	if err != nil {
		return nil, err
	}
	var batches []*alertBatch
	for _, j := range list {
		b := &alertBatch{Service: as, project: project, job: j, group: group}
		b.group.Firing, b.group.Resolved = matching(j, group.Firing), matching(j, group.Resolved)
		if len(b.group.Firing) > 0 {
			_, _ = as.Inventory(ctx, project, j.Name) // starts all listings at once; findHosts reports errors
		}
		if len(b.group.Firing)+len(b.group.Resolved) > 0 {
			batches = append(batches, b)
		}
	}
	wait, cancel := context.WithTimeout(ctx, alertInventoryWait)
	defer cancel()
	for _, b := range batches {
		if hostsErr := b.findHosts(wait); hostsErr != nil { // resolved alerts and other jobs go ahead
			b.group.Firing, err = nil, cmp.Or(err, hostsErr)
		}
		statuses, submitErr := b.submit(ctx)
		all, err = append(all, statuses...), cmp.Or(submitErr, err)
	}
	return all, err
}

// alertJobs returns the jobs to which the user of ctx may send alerts. It fails if there is none.
func (as *Service) alertJobs(ctx context.Context, project string) ([]*jobs.Job, error) {
	if u := auth.From(ctx); u == nil || u.TokenProject != "" && u.TokenProject != project {
		return nil, model.ForbiddenError("This token is for another project.")
	}
	if model.PermissionsFrom(ctx).SeesProject(project) {
		p := as.Projects.Get(project)
		if _, err := p.Job(""); errors.As(err, new(projects.NotReadyError)) {
			return nil, err
		}
		if behind, err := as.Projects.Behind(ctx, project); behind || err != nil {
			return nil, cmp.Or(err, notReady("This server is fetching the commit that the other servers use for the project."))
		}
		list := slices.DeleteFunc(slices.Clone(p.Jobs), func(j *jobs.Job) bool { return j.Alerts == nil || !as.Requests.MayRun(ctx, project, j.Name) })
		if len(list) > 0 {
			return list, nil
		}
	}
	return nil, model.NotFoundError("The project " + project + " has no job with the key alerts that you may run.")
}

func notReady(text string) error { return projects.NotReadyError{UserError: model.UserError(text)} }

// matching returns the alerts that are for a job, each once and in a fixed order.
func matching(j *jobs.Job, alerts []model.Alert) []model.Alert {
	alerts = slices.DeleteFunc(slices.Clone(alerts), func(a model.Alert) bool { return !j.Alerts.Matches(a.Labels) })
	slices.SortStableFunc(alerts, compareAlerts)
	return slices.CompactFunc(alerts, sameAlert)
}

func compareAlerts(a, b model.Alert) int {
	return cmp.Or(strings.Compare(a.Fingerprint, b.Fingerprint), cmp.Compare(a.StartsAt.UnixMilli(), b.StartsAt.UnixMilli()))
}

func sameAlert(a, b model.Alert) bool { return compareAlerts(a, b) == 0 }

// findHosts sets the hosts of the firing alerts. It waits for the inventory until ctx ends; the
// listing then continues, so that a retry finds it.
func (b *alertBatch) findHosts(ctx context.Context) error {
	if len(b.group.Firing) == 0 {
		return nil
	}
	inventory, err := b.Inventory(ctx, b.project, b.job.Name)
	for err == nil && inventory.Pending && ctx.Err() == nil {
		wait.Sleep(ctx, 20*time.Millisecond)
		inventory, err = b.Inventory(ctx, b.project, b.job.Name)
	}
	switch {
	case err != nil:
		return err
	case inventory.Pending && time.Since(inventory.Listed) > remote.InventoryAge:
		return notReady("The inventory of the job " + b.job.Name + " is being listed.")
	case inventory.Error != "":
		return notReady("Job " + b.job.Name + ": " + inventory.Error)
	}
	// In an alert, localhost is the machine of Prometheus. In a run, it is the server.
	local := func(name string) bool { return strings.EqualFold(name, "localhost") }
	var names []string
	for _, h := range inventory.Hosts {
		if !local(h.Name) {
			names = append(names, h.Name)
		}
	}
	addresses := maps.Clone(inventory.Addresses)
	maps.DeleteFunc(addresses, func(_, address string) bool { return local(address) })
	hostOf := promgate.HostMatcher(names, addresses)
	for i, a := range b.group.Firing {
		b.group.Firing[i].Host = hostOf(a.Labels[b.job.Alerts.HostLabel])
	}
	return nil
}

// ForgetAlerts deletes the alerts that have not been reported for a long time.
func (as *Service) ForgetAlerts(ctx context.Context, now time.Time) error {
	return as.DB.Update(ctx, func(tx *store.Tx) error { return tx.DeleteAlerts(ctx, now.Add(-alertRetention)) })
}
