package model

import "time"

// ScheduledRun is a run that the scheduler requests.
type ScheduledRun struct {
	Project, Job string
	Check        bool
	Hosts        []string // nil for all
	Reason       string
	// Schedule is the ID of a schedule whose runs are distinct from the job's others, or "".
	Schedule string
	// Overlap is the schedule's policy for a run of the job that is still running: "queue",
	// "cancel", or anything else to skip this one.
	Overlap string
}

// Spec returns what is requested for the run.
func (r ScheduledRun) Spec() RunSpec {
	return RunSpec{
		Project: r.Project, Job: r.Job, Requester: Trigger(BySchedule), Reason: r.Reason,
		Options: Options{Check: r.Check, Hosts: r.Hosts, Schedule: r.Schedule},
	}
}

// Firing is a scheduled time and its outcome: a request, or the reason why there is none.
type Firing struct {
	Time    time.Time
	Request int64
	Reason  string
}
