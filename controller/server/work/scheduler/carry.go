package scheduler

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/store"
)

// A schedule without a name has no identity apart from its settings, so an edit replaces it with a
// new one. Its pause passes to the replacement, or a change of the zone would resume it.

// carryPauses brings the current pauses up to date with the schedules of their jobs.
func (s *Scheduler) carryPauses(ctx context.Context) error {
	pauses, err := s.DB.SchedulePauses(ctx)
	if err == nil && len(s.pauseUpdates(pauses)) > 0 {
		err = s.DB.Update(ctx, func(tx *store.Tx) error {
			pauses, err := tx.SchedulePauses(ctx) // a user may have resumed one meanwhile
			if err != nil {
				return err
			}
			for _, p := range s.pauseUpdates(pauses) {
				if err := tx.SetSchedulePause(ctx, p); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err != nil {
		return fmt.Errorf("keeping edited schedules paused: %w", err)
	}
	return nil
}

// pauseUpdates returns the pauses to store. It leaves those of missing jobs alone, because their
// project may not be loaded yet.
func (s *Scheduler) pauseUpdates(pauses []store.SchedulePause) (updates []store.SchedulePause) {
	if !slices.ContainsFunc(pauses, func(p store.SchedulePause) bool { return p.Resumed.IsZero() }) {
		return nil
	}
	for project, j := range s.Jobs {
		for _, p := range pauses {
			if p.Project == project && p.Job == j.Name && p.Resumed.IsZero() {
				updates = append(updates, carry(p, j, pauses)...)
			}
		}
	}
	return updates
}

// carry returns the updates for one current pause of a job. While its schedule exists, the pause
// only notes which schedules the job has. Once that is gone, the pause passes to each new schedule,
// unless that is more like another removed one, or a user has paused or resumed it since.
func carry(p store.SchedulePause, j *jobs.Job, pauses []store.SchedulePause) (updates []store.SchedulePause) {
	entries, current := entriesOf(p.Project, j), knownSchedules(j)
	if i := slices.IndexFunc(entries, func(e entry) bool { return e.paused([]store.SchedulePause{p}) != nil }); i >= 0 {
		if slices.Equal(p.Schedules, current) {
			return nil
		}
		p.Schedules = current
		if p.Name != "" && p.Name == entries[i].Name {
			p.Key = entries[i].Key()
		}
		return []store.SchedulePause{p}
	}
	if p.Schedules == nil {
		return nil
	}

	removed := slices.DeleteFunc(slices.Clone(p.Schedules), func(k store.KnownSchedule) bool { return isAmong(k, current) })
	outlived := p
	outlived.Schedules = nil // a schedule that is added later is not its replacement
	updates = append(updates, outlived)
	for i, e := range entries {
		replacesOther := slices.ContainsFunc(removed, func(k store.KnownSchedule) bool { return likeness(k.Key, e.Key()) > likeness(p.Key, e.Key()) })
		decided := e.paused(pauses) != nil || e.lastPause(pauses).Resumed.After(p.Since)
		if !isAmong(current[i], p.Schedules) && !replacesOther && !decided {
			updates = append(updates, store.SchedulePause{Project: p.Project, Job: p.Job, Key: e.Key(), Name: e.Name, Pause: p.Pause, Schedules: current})
		}
	}
	return updates
}

func knownSchedules(j *jobs.Job) (known []store.KnownSchedule) {
	for i := range j.Schedules {
		known = append(known, store.KnownSchedule{Key: j.Schedules[i].Key(), Name: j.Schedules[i].Name})
	}
	return known
}

func isAmong(k store.KnownSchedule, list []store.KnownSchedule) bool {
	return slices.ContainsFunc(list, func(other store.KnownSchedule) bool {
		return other.Key == k.Key || (k.Name != "" && other.Name == k.Name)
	})
}

// likeness counts the fields that two keys of schedules have in common.
func likeness(a, b string) (same int) {
	others := strings.Split(b, " ")
	for i, field := range strings.Split(a, " ") {
		if i < len(others) && others[i] == field {
			same++
		}
	}
	return same
}
