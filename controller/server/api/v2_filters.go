package api

import (
	"strings"

	"volant/controller/server/jobs"
	"volant/controller/server/model"
)

// OfJob are the query parameters that select a project and a job.
type OfJob struct {
	Project string `query:"project" maxLength:"500"`
	Job     string `query:"job" maxLength:"500" doc:"PROJECT/JOB, or the name of a job in any project"`
}

// has reports whether the filter includes a job with the name PROJECT/JOB.
func (f OfJob) has(name string) bool {
	project, job, _ := strings.Cut(name, "/")
	return !differs(f.Project, project) && (!differs(f.Job, name) || f.Job == job)
}

func (f OfJob) runQuery() model.RunQuery {
	q := model.RunQuery{Project: f.Project, Job: f.Job, Adhoc: strings.HasSuffix("/"+f.Job, "/"+jobs.AdhocName)}
	if !q.Adhoc && !strings.Contains(f.Job, "/") {
		q.Job, q.JobName = "", f.Job
	}
	return q
}

// sortOrder splits the value of a parameter sort.
func sortOrder(sort string) (key string, ascending bool) {
	key, descending := strings.CutPrefix(sort, "-")
	return key, !descending
}
