package api

import (
	"context"
	"encoding/json"
	"time"

	"volant/controller/report/events"
	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/status/runindex"
)

// Host is a host as lists show it.
type Host struct {
	Name       string       `json:"name"`
	Status     HostStatus   `json:"status"`
	LastSeenAt time.Time    `json:"last_seen_at,omitzero"`
	System     string       `json:"system,omitempty"`
	Kernel     string       `json:"kernel,omitempty"`
	Groups     List[string] `json:"groups"`
	Departed   bool         `json:"departed,omitempty" doc:"The host has left all its jobs. Its status is unknown, and the fleet does not count it"`
}

// HostDetail is a host with the last result of each job.
type HostDetail struct {
	Host
	FirstSeenAt time.Time     `json:"first_seen_at"`
	Jobs        List[HostJob] `json:"jobs"`
}

// HostJob is the last result of a job on a host.
type HostJob struct {
	Job       string        `json:"job"`
	Status    HostStatus    `json:"status"`
	Since     time.Time     `json:"since"`
	Run       string        `json:"run_id"`
	StartedAt time.Time     `json:"started_at"`
	Removed   bool          `json:"removed" doc:"The job no longer includes the host"`
	Findings  List[Finding] `json:"findings"`
	Truncated bool          `json:"findings_truncated" doc:"The run has further findings"`

	JobRemoved bool `json:"job_removed,omitempty" doc:"The project no longer has the job"`

	Summary string       `json:"summary,omitempty" doc:"A sentence that says why the host has the status, and what happens next"`
	Reasons List[string] `json:"reasons" doc:"The types of the reasons for the status, the deciding one first. Releases may add types"`
	Next    NextStep     `json:"next,omitzero" doc:"Absent if the job no longer includes the host"`
}

// NextStep is what the server does next about a host in a job.
type NextStep struct {
	Action  string    `json:"action" enum:"nothing,check,apply,wait"`
	Reason  string    `json:"reason" enum:"in_sync,not_in_job,user,rejected,doubt,converge,remediate,catch_up,request,offline,held,stopped,blocked"`
	Request int64     `json:"request_id,omitempty" doc:"The request that the server waits for"`
	DueAt   time.Time `json:"due_at,omitzero" doc:"The earliest start of an apply"`
}

func nextStepOf(s status.Step) NextStep {
	next := NextStep{Action: string(s.Action), Reason: string(s.Kind), Request: s.Request}
	if s.Action == status.Apply {
		next.DueAt = s.At
	}
	return next
}

// HostInput names a host.
type HostInput struct {
	Host string `path:"host" doc:"The inventory name"`
}

// HostPage names a page of a list that belongs to a host.
type HostPage struct {
	HostInput
	Paging
}

func hostOf(h *runindex.HostLine) Host {
	return Host{h.Name, hostStatuses[h.State], h.Seen, h.System, h.Kernel, h.Groups, h.Departed}
}

func (v *v2) hosts() {
	respond(v, op("GET /hosts", "list-hosts", "List hosts, by default by name"), func(ctx context.Context, in *struct {
		Paging
		InGroup
		Status   HostStatus `query:"status"`
		Departed string     `query:"departed" enum:"true,false" doc:"Only the hosts that have departed, or only the others"`
		Text     string     `query:"q" maxLength:"500" doc:"Text in the name"`
		Sort     string     `query:"sort" default:"name" enum:"name,-name,status,-status,last_seen,-last_seen,system,-system,kernel,-kernel" doc:"A minus sign sorts in descending order. Statuses sort by severity"`
	},
	) (Page[Host], error) {
		return pageFrom(in.Paging, func(h Host) string { return h.Name }, func(after string, n int) ([]Host, error) {
			order, ascending := sortOrder(in.Sort)
			list, _, err := v.History.Hosts(ctx, runindex.HostQuery{
				Group: in.Group, State: in.Status.stored(), Text: in.Text, After: after, Limit: n, Order: order, Descending: !ascending,
				OnlyDeparted: in.Departed == "true", WithoutDeparted: in.Departed == "false",
			})
			return each(list, hostOf), err
		})
	})
	respond(v, op("GET /hosts/{host}", "get-host", "Get a host"), func(ctx context.Context, in *HostInput) (*HostDetail, error) {
		h, err := v.host(ctx, in.Host)
		if err != nil {
			return nil, err
		}
		outlooks, err := v.Services.Reconciler.Outlooks(ctx, h)
		if err != nil {
			return nil, err
		}
		findingOf := v.findingOf(ctx)
		return &HostDetail{hostOf(&h.HostLine), h.FirstSeen, each(h.Jobs, func(j *runindex.HostJob) HostJob {
			return HostJob{
				Job: j.Job, Status: hostStatuses[j.State], Since: j.Since, Run: j.Run, StartedAt: j.At, Removed: j.Removed, JobRemoved: j.JobRemoved,
				Findings: each(j.Findings, findingOf), Truncated: len(j.Omitted) > 0,
				Summary: outlooks[j.Job].Sentence, Next: nextStepOf(outlooks[j.Job].Step),
				Reasons: each(j.Reasons, func(r model.Reason) string { return string(r.Kind) }),
			}
		})}, nil
	})
	respond(v, op("GET /hosts/{host}/facts", "get-facts", "Get the facts of a host"), func(ctx context.Context, in *HostInput) (json.RawMessage, error) {
		h, err := v.host(ctx, in.Host)
		if err != nil || h.Facts == nil {
			return json.RawMessage("{}"), err
		}
		return json.RawMessage(events.Dump(h.Facts, -1, true)), nil
	})
	listInOrder(v, op("GET /hosts/{host}/packages", "list-packages", "List the packages of a host"), func(ctx context.Context, in *HostPage) ([]model.Package, error) {
		h, err := v.host(ctx, in.Host)
		if err != nil {
			return nil, err
		}
		return h.Packages, nil
	})
}

func (v *v2) host(ctx context.Context, name string) (*runindex.Host, error) {
	h, err := v.History.Host(ctx, name)
	if h == nil && err == nil {
		err = model.NotFoundError("No such host.")
	}
	return h, err
}
