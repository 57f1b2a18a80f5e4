package api

import (
	"context"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/revision"
)

// Revision is what a job applies, with the hosts that run it.
type Revision struct {
	ID         string          `json:"id"`
	Status     revision.Status `json:"status" enum:"candidate,released,superseded,rejected"`
	Content    model.Content   `json:"content"`
	Request    int64           `json:"request_id" doc:"The request that gave it its status"`
	Requested  time.Time       `json:"requested_at"`
	Hosts      List[string]    `json:"hosts" doc:"The hosts to which it was applied last"`
	Incomplete List[string]    `json:"incomplete_hosts" doc:"Those on which its run failed, or was undone only in part"`
}

func (v *v2) revisions() {
	listInOrder(v, op("GET /jobs/{project}/{job}/revisions", "list-revisions", "List the revisions of a job, and the hosts that run them"), func(ctx context.Context, in *struct {
		JobInput
		Paging
		Host string `query:"host" doc:"Only the revision of this host"`
	},
	) ([]Revision, error) {
		if _, err := v.job(ctx, in.JobInput); err != nil {
			return nil, err
		}
		history, err := v.History.Revisions(ctx, in.Project, in.Job)
		list := slices.DeleteFunc(history.Revisions, func(r *revision.Revision) bool { return in.Host != "" && !slices.Contains(r.Hosts, in.Host) })
		return each(list, func(r *revision.Revision) Revision {
			return Revision{r.ID, r.Status, r.Content, r.Request, r.Requested, r.Hosts, r.Incomplete}
		}), err
	})
}
