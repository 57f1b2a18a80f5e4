package client

import (
	"context"
	"net/http"
	"net/url"
)

// Undo is a request to undo a run.
type Undo struct {
	Hosts       []string `json:"hosts,omitzero"` // nil for all that the run changed
	Check       bool     `json:"check,omitempty"`
	Reason      string   `json:"reason,omitempty"`
	Credentials bool     `json:"restore_credentials,omitempty"`
	Handlers    bool     `json:"run_handlers,omitempty"`
	Purge       bool     `json:"purge,omitempty"`
}

// Undo requests the undo of a run.
func (c *Client) Undo(ctx context.Context, run string, u *Undo) (*Request, error) {
	var created struct {
		ID int64 `json:"id"`
	}
	if err := c.callPath(ctx, http.MethodPost, "/api/v2/runs/"+url.PathEscape(run)+"/undo", u, &created); err != nil {
		return nil, err
	}
	return &Request{ID: created.ID}, nil
}
