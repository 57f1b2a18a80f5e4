package client

import (
	"context"
	"net/http"
	"net/url"

	"volant/controller/server/model"
)

// Rollback is a request to roll a job back.
type Rollback struct {
	To      string `json:"to,omitempty"`
	RunOnce bool   `json:"run_once,omitempty"`
	Reason  string `json:"reason,omitempty"`
	Force   bool   `json:"force,omitempty"`

	SkipUnreachable bool `json:"skip_unreachable,omitempty"`
	NoDrain         bool `json:"no_drain,omitempty"`
}

// JobPath returns the path of a job below /api/v2/.
func JobPath(project, job string) string {
	return "jobs/" + url.PathEscape(project) + "/" + url.PathEscape(job)
}

// RollBack requests a rollback, and returns what the server will do.
func (c *Client) RollBack(ctx context.Context, project, job string, r *Rollback) (*Request, *model.Rollback, error) {
	var created struct {
		Request
		Rollback model.Rollback `json:"rollback"`
	}
	if err := c.Do(ctx, http.MethodPost, JobPath(project, job)+"/rollback", r, &created); err != nil {
		return nil, nil, err
	}
	return &created.Request, &created.Rollback, nil
}
