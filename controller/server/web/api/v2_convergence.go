package api

import (
	"context"
	"slices"
	"time"

	"volant/controller/server/model"
)

// Convergence is the state of a host in a job with converge, or the stop of such a job.
type Convergence struct {
	Project    string                 `json:"project"`
	Job        string                 `json:"job"`
	Host       string                 `json:"host,omitempty" doc:"Absent for the stop of a job"`
	Status     model.ConvergenceState `json:"status" enum:"pending,running,converged,failed,departed,stopped"`
	Reason     string                 `json:"reason,omitempty" doc:"Why the host is pending or has failed, or the job has stopped"`
	Cause      string                 `json:"cause,omitempty" doc:"Why a host that has had the released revision may differ from it now, such as a changed secret"`
	New        bool                   `json:"new" doc:"The job had not configured the machine when it began to converge"`
	ArrivedAt  time.Time              `json:"arrived_at,omitzero" doc:"When the host enrolled or appeared in the inventory"`
	ReadyAt    time.Time              `json:"ready_at,omitzero" doc:"Since when the host waits only for its run. Absent while it is offline, held or outside a window"`
	FinishedAt time.Time              `json:"finished_at,omitzero" doc:"When the host converged, failed or departed, or the job stopped"`
	RetryAt    time.Time              `json:"retry_at,omitzero" doc:"The earliest time of the next attempt"`
	Revision   string                 `json:"revision,omitempty" doc:"The released revision"`
	Request    int64                  `json:"request_id,omitempty" doc:"The request with which the host converged, failed or is converging. Later runs on a converged host do not change it"`
	Run        string                 `json:"run_id,omitempty"`
}

// ConvergeOptions are the options of the job key converge.
type ConvergeOptions struct {
	SkipTags    []string `json:"skip_tags,omitempty"`
	MaxFailures int      `json:"max_failures"`
	RunOnce     bool     `json:"run_once"`
	Follow      []string `json:"follow,omitempty" doc:"The inputs whose changes are applied without a request"`
	AllowEmpty  []string `json:"allow_empty,omitempty" doc:"The groups that are followed even when they become empty"`
	After       []string `json:"after,omitempty" doc:"The job key after: the jobs that converge first on each host"`

	ExactPackages bool `json:"exact_packages,omitempty" doc:"A new host that cannot get the package versions of the release fails instead of getting the current ones"`
}

func convergenceOf(c model.Convergence) Convergence {
	return Convergence{
		Project: c.Project, Job: c.Job, Host: c.Host, Status: c.State, Reason: c.Why, Cause: c.CauseText(), New: c.New,
		ArrivedAt: c.Arrived, ReadyAt: c.Since, FinishedAt: c.Finished, RetryAt: c.RetryAt, Revision: c.Revision, Request: c.Request, Run: c.Run,
	}
}

func (v *v2) convergence() {
	key := func(c Convergence) string { return c.Project + "/" + c.Job + " " + c.Host }
	listByKey(v, op("GET /convergence", "list-convergence", "List the hosts of jobs with converge, and the stops of such jobs"), key,
		func(ctx context.Context, in *struct {
			Paging
			OfJob
			Host   string                 `query:"host" maxLength:"500"`
			Status model.ConvergenceState `query:"status" enum:"pending,running,converged,failed,departed,stopped"`
		},
		) ([]Convergence, error) {
			list, err := v.History.Convergences(ctx, in.Project, "", in.Host)
			list = slices.DeleteFunc(list, func(c model.Convergence) bool {
				return !in.has(c.FullName()) || in.Status != "" && c.State != in.Status
			})
			return each(list, convergenceOf), err
		})
	act(v, op("POST /jobs/{project}/{job}/release/confirm", "confirm-release", "Confirm the release of a job after a restore of the database"),
		func(ctx context.Context, in *JobBody[*Reason]) error {
			return v.Services.Reconciler.ConfirmRelease(ctx, in.Project, in.Job, in.Body.text())
		})
	act(v, op("POST /jobs/{project}/{job}/convergence/resume", "resume-convergence", "End the stop of a job's convergence, and retry its failed hosts"),
		func(ctx context.Context, in *JobBody[*Reason]) error {
			return v.Services.Reconciler.ResumeConvergence(ctx, in.Project, in.Job, in.Body.text())
		})
}
