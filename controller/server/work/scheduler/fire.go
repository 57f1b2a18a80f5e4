package scheduler

import (
	"context"
	"errors"
	"fmt"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

var errPaused = errors.New("the schedule was paused while it fired")

// fire requests the run of a scheduled time, or records why there is none. late is how long
// after that time no server was running, and missed counts the earlier times that have not fired.
func (s *Scheduler) fire(ctx context.Context, e entry, at time.Time, late time.Duration, missed int) error {
	if pauses, err := s.DB.SchedulePauses(ctx); err != nil {
		return err
	} else if p := e.paused(pauses); p != nil {
		return s.DB.Update(ctx, func(tx *store.Tx) error {
			return tx.AddFiring(ctx, e.name, model.Firing{Time: at, Reason: "The schedule was paused by " + p.Who + "."}, s.Now())
		})
	}
	earlier := ""
	if missed == 1 {
		earlier = " 1 earlier time was missed."
	} else if missed > 1 {
		earlier = fmt.Sprintf(" %d earlier times were missed.", missed)
	}
	reason := "No server was running at that time."
	restored, err := s.DB.LatestRestore(ctx)
	if err != nil {
		return fmt.Errorf("reading the time of the last restore: %w", err)
	}
	catchesUp := e.Missed == "once" && (e.Within == 0 || late <= time.Duration(e.Within))
	if at.Before(restored) { // the backup lacks the firings since it was made, so it would run twice
		reason = "The database was restored since, so this time may already have had its run."
	} else if late <= missedAfter || catchesUp {
		run := e.run("Scheduled for " + at.Format("2 January 15:04 MST") + "." + earlier)
		if e.Name != "" {
			run.Reason = e.Name + ": " + run.Reason
		}
		reason, err = s.Submit(ctx, run, func(tx *store.Tx, request int64) error {
			if pauses, err := tx.SchedulePauses(ctx); err != nil {
				return err
			} else if e.paused(pauses) != nil {
				return errPaused // the next pass records it
			}
			return tx.AddFiring(ctx, e.name, model.Firing{Time: at, Request: request}, s.Now())
		})
		if reason == "" || err != nil {
			return err
		}
	}
	err = s.DB.Update(ctx, func(tx *store.Tx) error {
		return tx.AddFiring(ctx, e.name, model.Firing{Time: at, Reason: reason + earlier}, s.Now())
	})
	if err == nil {
		s.Log.Warn("A scheduled run was skipped", "project", e.project, "job", e.job.Name, "time", at, "reason", reason+earlier)
	}
	return err
}

// Prune deletes old firings.
func (s *Scheduler) Prune(ctx context.Context, now time.Time) error {
	return s.DB.Update(ctx, func(tx *store.Tx) error { return tx.DeleteFirings(ctx, now.Add(-firingRetention)) })
}
