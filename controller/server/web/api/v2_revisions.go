package api

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/work/requests"
)

// Revision is what a job applies, with the hosts that run it.
type Revision struct {
	ID         string          `json:"id"`
	Status     revision.Status `json:"status" enum:"candidate,released,superseded,rejected"`
	Content    model.Content   `json:"content"`
	Subject    string          `json:"commit_subject,omitempty"`
	Author     string          `json:"commit_author,omitempty"`
	Request    int64           `json:"request_id" doc:"The request that gave it its status"`
	Requested  time.Time       `json:"requested_at"`
	Released   time.Time       `json:"released_at,omitzero" doc:"When its latest release started, if it is one of the last ten"`
	RolledBack bool            `json:"rolled_back,omitempty" doc:"It is rejected because a rollback has replaced it"`
	Hosts      List[string]    `json:"hosts" doc:"The hosts to which it was applied last"`
	Incomplete List[string]    `json:"incomplete_hosts" doc:"Those on which its run failed, or was undone only in part"`

	Answers map[string]json.RawMessage `json:"answers,omitempty" doc:"The values of its prompts; secrets are masked"`
}

// RollbackInput is the input of roll-back-job.
type RollbackInput struct {
	To      string `json:"to,omitempty" minLength:"1" maxLength:"64" doc:"The ID or the commit of a released revision. Default: the latest release before what the hosts run"`
	RunOnce bool   `json:"run_once,omitempty" doc:"Allow tasks with run_once to change something"`
	Reason  string `json:"reason,omitempty" doc:"For approvers and the audit log"`
	Force   bool   `json:"force,omitempty" doc:"Ignore maintenance windows and a pause; for administrators, with a reason"`

	SkipUnreachable bool `json:"skip_unreachable,omitempty" doc:"Leave out hosts that cannot be reached. They get the revision when they return"`
	NoDrain         bool `json:"no_drain,omitempty" doc:"Do not run the drain and undrain playbooks, so hosts change while they are in service"`

	Shown string `json:"shown,omitempty" minLength:"1" maxLength:"200" doc:"The token from preview-rollback. If the rollback would differ from it, answer 409 and request nothing"`
}

func (b RollbackInput) options() requests.RollbackOptions {
	return requests.RollbackOptions{Force: b.Force, RunOnce: b.RunOnce, SkipUnreachable: b.SkipUnreachable, NoDrain: b.NoDrain, Shown: b.Shown}
}

// RevisionQuery is the input of list-revisions.
type RevisionQuery struct {
	JobInput
	Paging
	Host string `query:"host" doc:"Only the revision of this host"`
	All  bool   `query:"all" doc:"Also the earlier releases that no host runs"`
}

func (v *v2) revisions() {
	listInOrder(v, op("GET /jobs/{project}/{job}/revisions", "list-revisions", "List the revisions of a job, and the hosts that run them"), v.listRevisions)
	submit(v, "POST /jobs/{project}/{job}/rollback", "roll-back-job", "Request a rollback to an earlier release",
		func(ctx context.Context, in *JobBody[RollbackInput]) (*model.Request, error) {
			return v.Services.Requests.Rollbacks().RollBack(ctx, in.Project, in.Job, in.Body.To, in.Body.options(), in.Body.Reason)
		})
}

func (v *v2) listRevisions(ctx context.Context, in *RevisionQuery) ([]Revision, error) {
	if _, err := v.job(ctx, in.JobInput); err != nil {
		return nil, err
	}
	history, err := v.History.PresentRevisions(ctx, in.Project, in.Job)
	if err != nil {
		return nil, err
	}
	list := history.Revisions
	if in.All {
		list = history.All()
	}
	list = slices.DeleteFunc(list, func(r *revision.Revision) bool { return in.Host != "" && !slices.Contains(r.Hosts, in.Host) })

	commits := v.Services.Projects.Commits(ctx, in.Project, each(list, func(r *revision.Revision) string { return r.Content.Commit })...)
	return each(list, func(r *revision.Revision) Revision {
		commit := commits[r.Content.Commit]
		return Revision{
			ID: r.ID, Status: r.Status, Content: r.Content, Subject: commit.Subject, Author: commit.Author, Request: r.Request, Requested: r.Requested,
			Released: history.ReleaseOf(r).Started, RolledBack: r.RolledBack, Hosts: r.Hosts, Incomplete: r.Incomplete,
			Answers: v.revisionAnswers(ctx, r.ID, r.Request, history.ReleaseOf(r).Request),
		}
	}), nil
}

// revisionAnswers returns the values of a revision's prompts from the first of the requests that
// ran it, or nil. The rollback that rejected a revision ran another one.
func (v *v2) revisionAnswers(ctx context.Context, id string, requestIDs ...int64) map[string]json.RawMessage {
	for _, requestID := range requestIDs {
		if q, err := v.Services.Requests.Request(ctx, requestID); err == nil && revision.ID(q.RunSpec) == id {
			return answersOf(q.RunSpec)
		}
	}
	return nil
}

// rollbackOf returns the rollback of a request, or nil. It lists only the leftovers that its plan
// does not change.
func (v *v2) rollbackOf(ctx context.Context, q *model.Request) *model.Rollback {
	if q.Options.Rollback == nil {
		return nil
	}
	r := *q.Options.Rollback
	r.Leftovers = v.Services.Requests.Rollbacks().Leftovers(ctx, q)
	return &r
}
