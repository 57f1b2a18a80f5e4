package runindex

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
)

// The reasons why a run has no answer about the updates of a host.
const (
	// UpdatesNotAsked is for a host that the job has only run on without the key updates.
	UpdatesNotAsked = "no run has asked the host yet"

	updatesNotReached = "no task of the run connected to an agent on the host"
	updatesNotRun     = "the last check ended before it reached the host"
	updatesCutShort   = "a run that may have changed the host ended without asking it"
	updatesOutdated   = "a later run may have changed packages without asking the host"
)

// updatesBatch is how many hosts are read at a time.
const updatesBatch = 500

// expireUpdates makes the answers of hosts unknown if the run has changed their packages without
// asking again.
func (x *indexer) expireUpdates(ctx context.Context) error {
	project, _, _ := strings.Cut(string(x.run.Owner), "/")
	if x.report.Updates != nil || x.run.Check || x.run.State == record.StateRunning {
		return nil
	}
	for hosts := range slices.Chunk(x.report.HostsWithPackageChanges(), updatesBatch) {
		for i, host := range hosts {
			hosts[i] = keyOf(host)
		}
		if err := x.tx.ExpireHostUpdates(ctx, project, hosts, finishedAt(x.run), updatesOutdated); err != nil {
			return err
		}
	}
	return nil
}

// saveUpdates stores what the hosts of a run have said about their updates.
func (x *indexer) saveUpdates(ctx context.Context) error {
	project, job := x.serverJob()
	if job == "" || x.report.Updates == nil || x.run.State == record.StateRunning {
		return nil
	}

	answers := x.updateAnswers()
	if err := x.saveUpdateAnswers(ctx, project, job, answers); err != nil {
		return err
	}
	return x.alignUpdateHosts(ctx, project, job, answers)
}

// updateAnswers returns the answers in the record, and unknown ones for its other hosts.
func (x *indexer) updateAnswers() map[string]record.HostUpdates {
	answers := map[string]record.HostUpdates{}
	unknown := func(host, reason string) {
		answers[host] = record.HostUpdates{Host: host, At: finishedAt(x.run), Answers: record.UnknownUpdates(reason)}
	}
	cutShort := x.cutShort()
	if cutShort && !x.run.Check { // the record may lack the last tasks
		for _, host := range x.playHosts() {
			unknown(host, updatesCutShort)
		}
	}
	if !cutShort && x.run.Check { // as after a failure in an earlier batch
		for _, host := range StoppedHostsOf(x.report).NotRun {
			unknown(host, updatesNotRun)
		}
	}
	for _, host := range x.recaps {
		switch {
		case host.IsUnreachable():
			unknown(host.Host, record.UpdatesUnreachable)
		case !cutShort:
			unknown(host.Host, updatesNotReached)
		}
	}
	for _, host := range x.report.PendingHosts() {
		unknown(host, record.UpdatesUnreachable)
	}
	maps.DeleteFunc(answers, func(host string, _ record.HostUpdates) bool { return !record.IsManaged(host) })
	for _, answer := range x.report.Updates.Hosts {
		answers[answer.Host] = answer
	}
	return answers
}

// cutShort reports whether the run or its report has ended early.
func (x *indexer) cutShort() bool {
	stopped := x.run.State == record.StateInterrupted || x.run.State == record.StateCancelled
	return stopped || x.report.End == nil || x.report.Cut
}

// playHosts returns the hosts of the plays that have started a task. Some may be repeated.
func (x *indexer) playHosts() (hosts []string) {
	var last *record.Play
	for _, task := range x.report.Tasks {
		if task.Play != last {
			last = task.Play
			hosts = append(hosts, last.Hosts...)
		}
	}
	return hosts
}

func (x *indexer) saveUpdateAnswers(ctx context.Context, project, job string, answers map[string]record.HostUpdates) error {
	catalog, err := loadUpdateCatalog(ctx, x.tx, x.report.Updates.Updates)
	if err != nil {
		return err
	}

	all := slices.Sorted(maps.Keys(answers))
	inRun := setOf(keysOf(all))
	for hosts := range slices.Chunk(all, updatesBatch) {
		keys := keysOf(hosts)
		rows, err := x.tx.UpdatesOfHosts(ctx, project, job, keys)
		if err != nil {
			return err
		}
		stored := make(map[string]store.HostUpdates, len(rows))
		for _, row := range rows {
			stored[row.Host] = row
		}
		var newMachines []string
		for i, host := range hosts {
			if machine := answers[host].Machine; machine != "" && stored[keys[i]].Machine == "" {
				newMachines = append(newMachines, machine)
			}
		}
		renamed, err := x.updatesOfOtherNames(ctx, project, job, newMachines, inRun)
		if err != nil {
			return err
		}

		for i, host := range hosts {
			if err := x.lockHost(ctx, host); err != nil {
				return err
			}
			row, answer := stored[keys[i]], answers[host]
			if row.At.After(answer.At) { // records may arrive late
				continue
			}
			if row.Machine == "" && answer.Machine != "" && len(row.Pending) == 0 {
				row.Pending = renamed[machineName{answer.Machine, answer.Hostname}]
			}
			row.Project, row.Job, row.Host, row.Run = project, job, keys[i], x.run.ID
			if err := catalog.apply(ctx, &row, answer); err != nil {
				return err
			}
			if err := x.tx.SaveHostUpdates(ctx, &row); err != nil {
				return err
			}
		}
	}
	return nil
}

// alignUpdateHosts removes the hosts that the job does not have any more. The job's first answers
// also add its other hosts as unknown.
func (x *indexer) alignUpdateHosts(ctx context.Context, project, job string, answers map[string]record.HostUpdates) error {
	asked, err := x.tx.HostsAskedForUpdates(ctx, project, job)
	if err != nil {
		return err
	}

	included := x.includedHosts(answers)
	first := true
	for host, at := range asked {
		earlier := at.Before(x.run.Started.Truncate(time.Millisecond))
		first = first && !earlier
		if earlier && !included(host) {
			if err := x.tx.DeleteHostUpdates(ctx, project, job, host); err != nil {
				return err
			}
		}
	}
	if !first {
		return nil
	}

	current, err := x.tx.CurrentHosts(ctx, x.report.Job)
	if err != nil {
		return err
	}
	for host := range current {
		if _, has := asked[host]; has || !included(host) || !record.IsManaged(host) {
			continue
		}
		if err := x.lockHost(ctx, host); err != nil {
			return err
		}
		row := &store.HostUpdates{Project: project, Job: job, Host: host, At: x.run.Started, Answers: record.UnknownUpdates(UpdatesNotAsked)}
		if err := x.tx.SaveHostUpdates(ctx, row); err != nil {
			return err
		}
	}
	return nil
}

// includedHosts returns a test that is false for the hosts that the run shows to have left the job.
func (x *indexer) includedHosts(answers map[string]record.HostUpdates) func(host string) bool {
	r := x.report
	if r.Hosts == nil || len(r.UnreadInventory) > 0 || x.cutShort() || r.End.Error != "" {
		return func(string) bool { return true }
	}

	included := map[string]bool{}
	for host := range answers {
		included[keyOf(host)] = true
	}
	hosts := r.Hosts.Hosts
	if r.Updates.AllHosts && !r.End.Aborted && !r.Aborted && r.State != record.StateNoHosts {
		hosts = x.playHosts()
	}
	for _, host := range hosts {
		included[keyOf(host)] = true
	}
	return func(host string) bool { return included[host] }
}
