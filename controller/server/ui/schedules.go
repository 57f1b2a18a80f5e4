package ui

import (
	"net/http"
	"net/url"
)

func (p *Pages) pauseSchedule(w http.ResponseWriter, r *http.Request) {
	p.backToJob(w, r, p.Scheduler.Pause(r.Context(), r.PathValue("project"), r.PathValue("job"), r.PathValue("schedule"), r.PostFormValue("reason")))
}

func (p *Pages) resumeSchedule(w http.ResponseWriter, r *http.Request) {
	p.backToJob(w, r, p.Scheduler.Resume(r.Context(), r.PathValue("project"), r.PathValue("job"), r.PathValue("schedule")))
}

// backToJob answers an action on the page of a job.
func (p *Pages) backToJob(w http.ResponseWriter, r *http.Request, err error) {
	if err != nil {
		p.requestError(w, r, err)
		return
	}
	p.History.Changes.Add()
	http.Redirect(w, r, "/jobs/"+url.PathEscape(r.PathValue("project"))+"/"+url.PathEscape(r.PathValue("job")), http.StatusSeeOther)
}
