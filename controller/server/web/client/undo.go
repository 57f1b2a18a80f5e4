package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// Undo is a request to undo a run.
type Undo struct {
	Hosts       []string `json:"hosts,omitzero"` // nil for all that the run changed
	Check       bool     `json:"check,omitempty"`
	Reason      string   `json:"reason,omitempty"`
	Credentials bool     `json:"restore_credentials,omitempty"`
	Handlers    bool     `json:"run_handlers,omitempty"`
	Purge       bool     `json:"purge,omitempty"`
	Exact       bool     `json:"exact,omitempty"`
	AllowMixed  []string `json:"allow_mixed,omitempty"`

	SkipHTTPCheck bool `json:"skip_http_check,omitempty"`
	NoVerify      bool `json:"no_verify,omitempty"`
	NoDrain       bool `json:"no_drain,omitempty"`

	Override bool     `json:"override,omitempty"`
	Keep     []string `json:"keep,omitempty"`
}

// ChangingRunsSince returns the IDs of the latest finished runs since a time that may have changed a host, the latest first.
func (c *Client) ChangingRunsSince(ctx context.Context, since time.Time) (ids []string, err error) {
	var page struct {
		Items []struct {
			ID       string                                     `json:"id"`
			Finished time.Time                                  `json:"finished_at"`
			Hosts    struct{ Changed, Failed, Unreachable int } `json:"host_counts"`
		} `json:"items"`
	}
	query := url.Values{"since": {since.UTC().Format(time.RFC3339)}, "check": {"false"}, "limit": {"500"}}
	if err := c.Get(ctx, "runs?"+query.Encode(), &page); err != nil {
		return nil, err
	}
	for _, run := range page.Items {
		if n := run.Hosts; !run.Finished.IsZero() && n.Changed+n.Failed+n.Unreachable > 0 {
			ids = append(ids, run.ID)
		}
	}
	return ids, nil
}

// Undo requests the undo of a run.
func (c *Client) Undo(ctx context.Context, run string, u *Undo) (*Request, error) {
	r := &Request{}
	return r, c.Do(ctx, http.MethodPost, "runs/"+url.PathEscape(run)+"/undo", u, r)
}
