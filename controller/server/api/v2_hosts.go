package api

import (
	"context"
	"encoding/json"
	"time"

	"volant/controller/events"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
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
		return &HostDetail{hostOf(&h.HostLine), h.FirstSeen, each(h.Jobs, func(j *runindex.HostJob) HostJob {
			return HostJob{j.Job, hostStatuses[j.State], j.Since, j.Run, j.At, j.Removed, each(j.Findings, v.findingOf(ctx)), len(j.Omitted) > 0}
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
