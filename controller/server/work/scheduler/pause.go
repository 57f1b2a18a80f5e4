package scheduler

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/store"
)

const maxReason = 1000 // characters

// lastPause returns the current or the last pause of a schedule. It is found by name or by key, so
// that it survives a change of either.
func (e entry) lastPause(pauses []store.SchedulePause) store.SchedulePause {
	key := e.Key()
	for _, p := range pauses {
		if p.Project == e.project && p.Job == e.job.Name && (p.Name != "" && p.Name == e.Name || p.Key == key && (p.Name == "" || e.job.Schedule(p.Name) == nil)) {
			return p
		}
	}
	return store.SchedulePause{}
}

// paused returns the current pause of a schedule, or nil.
func (e entry) paused(pauses []store.SchedulePause) *model.Pause {
	if p := e.lastPause(pauses); p.Key != "" && p.Resumed.IsZero() {
		return &p.Pause
	}
	return nil
}

// Pause stops a schedule from firing, for the user of ctx. id is jobs.Schedule.ID. Pausing a paused
// schedule has no effect.
func (s *Scheduler) Pause(ctx context.Context, project, job, id, reason string) error {
	return s.setPaused(ctx, project, job, id, true, reason)
}

// Resume ends the pause of a schedule, for the user of ctx. The times during the pause do not fire.
func (s *Scheduler) Resume(ctx context.Context, project, job, id string) error {
	return s.setPaused(ctx, project, job, id, false, "")
}

func (s *Scheduler) setPaused(ctx context.Context, project, job, id string, pause bool, reason string) error {
	entries, rights, user := s.entries(), model.PermissionsFrom(ctx), auth.From(ctx)
	i := slices.IndexFunc(entries, func(e entry) bool { return e.project == project && e.job.Name == job && e.ID() == id })
	switch {
	case i < 0 || !rights.May(model.RightView, project, job):
		return model.NotFoundError("There is no such schedule.")
	case user == nil || !rights.May(model.RightRun, project, job):
		return model.ForbiddenError("This requires the right to run the job.")
	case utf8.RuneCountInString(reason) > maxReason || !utf8.ValidString(reason) || strings.Contains(reason, "\x00"):
		return model.AtField("reason", model.UserError(fmt.Sprintf("The reason must be text of up to %d characters.", maxReason)))
	}
	e, now := entries[i], s.Now()
	return s.DB.Update(ctx, func(tx *store.Tx) error {
		pauses, err := tx.SchedulePauses(ctx)
		if err != nil || (e.paused(pauses) != nil) == pause {
			return err
		}
		p, action := e.lastPause(pauses), "schedule resumed"
		if pause {
			p, action = store.SchedulePause{Project: project, Job: job, Key: e.Key(), Name: e.Name, Schedules: knownSchedules(e.job)}, "schedule paused"
			p.Pause = model.Pause{Who: user.Name, Reason: strings.TrimSpace(reason), Since: now}
		} else {
			p.Resumed, err = now, tx.AdvanceSchedule(ctx, e.name, now)
		}
		if err == nil {
			err = tx.SetSchedulePause(ctx, p)
		}
		if err != nil {
			return err
		}
		return auth.Audit(ctx, tx, action, project+"/"+job, strings.TrimSuffix(describe(e.Schedule)+": "+strings.TrimSpace(reason), ": "))
	})
}

// describe names a schedule for the audit log.
func describe(s *jobs.Schedule) string {
	if s.Name != "" {
		return s.Name
	}
	when := strings.TrimSpace(s.Cron + s.At + " " + s.Zone)
	if s.Every != 0 {
		when = "every " + s.Period().String()
	}
	return s.ID() + " (" + when + ")"
}
