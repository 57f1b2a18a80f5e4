package ui

import (
	"net/http"
)

func (p *jobPages) pauseSchedule(w http.ResponseWriter, r *http.Request) error {
	return p.backToJob(w, r, p.Scheduler.Pause(r.Context(), r.PathValue("project"), r.PathValue("job"), r.PathValue("schedule"), r.PostFormValue("reason")))
}

func (p *jobPages) resumeSchedule(w http.ResponseWriter, r *http.Request) error {
	return p.backToJob(w, r, p.Scheduler.Resume(r.Context(), r.PathValue("project"), r.PathValue("job"), r.PathValue("schedule")))
}

// backToJob answers an action on the page of a job.
func (p *jobPages) backToJob(w http.ResponseWriter, r *http.Request, err error) error {
	if err != nil {
		return err
	}
	p.History.Changes.Add()
	return redirect(w, r, jobURL(r.PathValue("project"), r.PathValue("job")))
}
