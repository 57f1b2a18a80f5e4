package clientcmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"volant/controller/cli"
)

// actionOptions are those of every command whose actions take at most one argument.
type actionOptions struct {
	serverOptions
	Action string `arg:"" optional:""`
	Name   string `arg:"" optional:""`
}

type reasonOption struct {
	Reason string `placeholder:"TEXT" help:"The reason for the action. It is recorded in the audit log."`
}

// start reads the command line into all, the struct that embeds o, and returns the session.
// Afterward, Action is the full name of the action.
func (o *actionOptions) start(p *cli.Process, all any, args []string) (*remote, error) {
	if err := cli.Parse(p, all, "", args); err != nil {
		return nil, err
	}
	action, names, err := p.SelectAction(p.Arguments)
	if err != nil {
		return nil, err
	}
	if len(names) > 0 && !cli.IsSegment(names[0]) {
		return nil, cli.UsageError("%q is not a valid argument of %s %s", names[0], p.Name, action)
	}
	o.Action = action
	if len(names) > 0 { // it is the first word if the action was left out
		o.Name = names[0]
	}
	return o.connect(p)
}

// numberedPath returns the path of an item whose ID is a number.
func numberedPath(collection, id string) (string, error) {
	if n, err := strconv.ParseInt(id, 10, 64); err != nil || n < 1 {
		return "", cli.UsageError("the ID must be a number of at least 1, not %q", id)
	}
	return collection + "/" + id, nil
}

// filters are the options that select items, by their names in the API. Nil is not given.
type filters map[string]*string

// query has the filters that were given. The server rejects an empty one.
func (f filters) query() url.Values {
	query := url.Values{}
	for name, text := range f {
		switch {
		case text == nil:
		case name == "status": // also as tables spell it
			query.Set(name, statusOf(*text))
		default:
			query.Set(name, *text)
		}
	}
	return query
}

// input is the body of an action. Each operation takes some of the fields.
type input struct {
	Reason  string    `json:"reason,omitempty"`
	Hosts   []string  `json:"hosts,omitempty"`
	Check   bool      `json:"check,omitempty"`
	On      string    `json:"on,omitempty"`
	Expires time.Time `json:"expires_at,omitzero"`

	Force   bool              `json:"force,omitempty"`
	Prompts map[string]string `json:"answers,omitempty"`

	Shown             *string `json:"shown,omitempty"`
	PreviewedRevision bool    `json:"previewed_revision,omitempty"`
}

// act calls an operation that has no result, and prints a confirmation.
func (r *remote) act(ctx context.Context, method, path string, body any, done string) error {
	if err := r.Do(ctx, method, path, body, nil); err != nil {
		return err
	}
	if r.json {
		return r.PrintJSON(map[string]string{"message": done})
	}
	return r.printLines(done)
}

// submit requests a run, and prints the request without waiting for it.
func (r *remote) submit(ctx context.Context, path string, in any) error {
	return printResult(ctx, r, http.MethodPost, path, in, func(q request) error {
		return r.printLines(slices.Concat([]string{q.summary()}, q.Warnings, []string{fmt.Sprintf("%s/requests/%d", r.URL, q.ID)})...)
	})
}

// hostSelection filters a list, or limits an action to some hosts of its item.
type hostSelection struct {
	Job  *string  `placeholder:"PROJECT/JOB" help:"List only those of this job."`
	Host []string `sep:"none" placeholder:"HOST" help:"Select only this host. Can be repeated, except in a list."`
}

// Validate is called by the parser. An empty name, as from an unset variable, never means all.
func (s *hostSelection) Validate() error {
	if slices.Contains(s.Host, "") {
		return errors.New("--host is empty")
	}
	return nil
}

// query adds the selection to the other filters of a list.
func (s *hostSelection) query(f filters) (url.Values, error) {
	if len(s.Host) > 1 {
		return nil, cli.UsageError("a list takes only one --host")
	}
	if len(s.Host) == 1 {
		f["host"] = &s.Host[0]
	}
	f["job"] = s.Job
	return f.query(), nil
}
