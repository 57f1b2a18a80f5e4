package client

import (
	"context"
	"fmt"
	"time"

	"volant/controller/record"
	"volant/controller/usererr"
)

const (
	pollEvery = 100 * time.Millisecond
	// reportAfter is how long a request waits before the reason is reported.
	reportAfter = 500 * time.Millisecond
)

// Await waits until a request has started, updates r, and returns the ID of its run unless it is a
// pipeline. waiting gets a line for the user whenever the request waits for another reason.
func (c *Client) Await(ctx context.Context, r *Request, waiting func(text string)) (id string, err error) {
	reported, reason, since := "", "", time.Now()
	for r.Run == "" && r.Pipeline == "" {
		if r.Ended() {
			return "", &usererr.Error{Msg: "The server did not start the run. " + r.Error}
		}
		if r.Waits != reason {
			reason, since = r.Waits, time.Now()
		}
		if reason != "" && reason != reported && time.Since(since) >= reportAfter {
			reported = reason
			waiting(fmt.Sprintf("Waiting: %s %s/requests/%d", record.Printable(reason), c.URL, r.ID))
		}
		time.Sleep(pollEvery) // the API does not announce changes of a request
		now, err := c.Request(ctx, r.ID)
		if err != nil {
			return "", err
		}
		r.State, r.Run, r.Error, r.Waits, r.Pipeline, r.Spec = now.State, now.Run, now.Error, now.Waits, now.Pipeline, now.Spec // Ctrl-C reads the ID
	}
	return r.Run, nil
}
