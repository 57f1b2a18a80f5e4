package scheduler

import (
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/store"
)

// CatchUp is a schedule that runs on the hosts that have missed it, when they return.
type CatchUp struct {
	Run    model.ScheduledRun
	Within time.Duration // after the run that a host has missed
}

// CatchUps returns the schedules of a job that catch up and are not paused. In a job with converge
// only checks do, since its hosts get the released revision instead.
func CatchUps(project string, j *jobs.Job, pauses []store.SchedulePause) (list []CatchUp) {
	for _, e := range entriesOf(project, j) {
		converges := j.Converge.On && !e.Check
		if e.CatchUp != 0 && !converges && e.paused(pauses) == nil {
			list = append(list, CatchUp{e.run("Catching up on hosts that missed the last run and have reconnected."), time.Duration(e.CatchUp)})
		}
	}
	return list
}
