package updates

import (
	"cmp"
	"context"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

const (
	reasonContradicted = "the host's answer has changed since this job asked it"
	reasonUnconfirmed  = "the host could not confirm the answer that it gave this job"
)

// markContradicted makes answers unknown if their machine's latest one, to a job that the caller
// may not view, contradicts them or is unknown. The caller learns neither that job nor its answer.
func (s *Service) markContradicted(ctx context.Context, host string, rows []store.HostUpdates) error {
	may, unrestricted := model.PermissionsFrom(ctx), model.Unrestricted(ctx)
	allJobs, _ := s.jobs(unrestricted)
	hidden := func(j *Job) bool { return j.MaxAge > 0 && !may.May(model.RightView, j.Project, j.Name) }
	if !slices.ContainsFunc(allJobs, hidden) {
		return nil
	}
	all, err := s.DB.CurrentUpdates(unrestricted, host)
	if err != nil {
		return err
	}

	latest := latestByMachine(all)
	for id, row := range latestByMachine(rows) {
		if later := latest[id]; later != nil && !may.May(model.RightView, later.Project, later.Job) {
			dropContradicted(row, later)
			dropUnconfirmed(row, later)
		}
	}
	return nil
}

func latestByMachine(rows []store.HostUpdates) map[identity]*store.HostUpdates {
	latest := map[identity]*store.HostUpdates{}
	for i, row := range rows {
		id := identity{machine: row.Machine, hostname: row.Hostname}
		isLatest := latest[id] == nil || row.At.After(latest[id].At)
		if row.Machine != "" && isLatest {
			latest[id] = &rows[i]
		}
	}
	return latest
}

// dropContradicted keeps a list of updates that is only incomplete, as the host still lacks them.
func dropContradicted(row, later *store.HostUpdates) {
	unknown := record.UpdateAnswer{Reason: reasonContradicted}
	anyGone := slices.ContainsFunc(row.Pending, func(p store.PendingUpdate) bool {
		_, found := slices.BinarySearchFunc(later.Pending, p, func(a, b store.PendingUpdate) int { return cmp.Compare(a.ID, b.ID) })
		return !found
	})
	fellBehind := len(row.Pending) == 0 && len(later.Pending) > 0
	if later.Answers.Updates.Known && (anyGone || fellBehind) {
		row.Answers.Updates, row.Answers.Security = unknown, unknown
	}

	if later.Answers.Reboot.Known && !slices.Equal(row.Answers.Reboot.Details, later.Answers.Reboot.Details) {
		row.Answers.Reboot = unknown
	}
	if later.Answers.Services.Known && !slices.Equal(row.Answers.Services.Details, later.Answers.Services.Details) {
		row.Answers.Services = unknown
	}
}

// dropUnconfirmed handles a later answer that is unknown. It may have replaced a contradicting one.
func dropUnconfirmed(row, later *store.HostUpdates) {
	drop := func(answer *record.UpdateAnswer, latest record.UpdateAnswer) {
		if answer.Known && !latest.Known {
			*answer = record.UpdateAnswer{Reason: reasonUnconfirmed}
		}
	}
	drop(&row.Answers.Updates, later.Answers.Updates)
	drop(&row.Answers.Security, later.Answers.Security)
	drop(&row.Answers.Reboot, later.Answers.Reboot)
	drop(&row.Answers.Services, later.Answers.Services)
}
