package clientcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	"volant/controller/cli"
	"volant/controller/server/web/client"
)

// serverOptions are those of every command that calls a server.
type serverOptions struct {
	On   *string `placeholder:"URL" help:"The address of the server. Default: that of volant login."`
	JSON bool    `help:"Print JSON, as /api/v2 returns it."`
}

// countOption limits a list that grows with time.
type countOption struct {
	Most *int `short:"n" name:"max-count" placeholder:"N" help:"List at most N. Default: 100."`
}

// Validate is called by the parser.
func (o *countOption) Validate() error {
	if o.limit() < 1 {
		return errors.New("--max-count must be at least 1")
	}
	return nil
}

func (o *countOption) limit() int { return *cmp.Or(o.Most, new(100)) }

// itemOptions are those of the commands that list items and act on one.
type itemOptions struct {
	serverOptions
	countOption
	Job    *string `placeholder:"PROJECT/JOB" help:"List only those of this job."`
	Status *string `placeholder:"STATUS" help:"List only those with this status, such as running or awaiting_approval."`
	Reason *string `placeholder:"TEXT" help:"The reason for the action. It is recorded in the audit log."`
	Action string  `arg:"" optional:""`
	ID     int64   `arg:"" optional:""`
}

// parse reads the command line into all, the struct that embeds o.
func (o *itemOptions) parse(p *cli.Process, all any, args []string) (err error) {
	if err := cli.Parse(p, all, "", args); err != nil {
		return err
	}
	o.Action, _, err = p.SelectAction(p.Arguments)
	if err == nil && o.Action != "list" && o.ID < 1 {
		return cli.UsageError("the ID must be at least 1")
	}
	return err
}

func (o *itemOptions) query() url.Values { return filters{"job": o.Job, "status": o.Status}.query() }

func valueOf[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// remote is a session that calls a server. Text in its output cannot control the terminal.
type remote struct {
	*cli.Session
	*client.Client
	json bool
}

func (o *serverOptions) connect(p *cli.Process) (*remote, error) {
	j, err := cli.Configure(p, 0)
	if err != nil {
		return nil, err
	}
	j.Printable(o.JSON)
	c, err := j.Connect(*cmp.Or(o.On, new(cli.DefaultServer)))
	return &remote{j, c, o.JSON}, err
}

// get is fetch for an item of a collection.
func (r *remote) get(ctx context.Context, collection string, id int64, out any) (json.RawMessage, error) {
	return r.fetch(ctx, fmt.Sprintf("%s/%d", collection, id), out)
}

// fetch decodes what is at a path into out, and also returns its JSON.
func (r *remote) fetch(ctx context.Context, path string, out any) (text json.RawMessage, err error) {
	if err := r.Get(ctx, path, &text); err != nil {
		return nil, err
	}
	return text, json.Unmarshal(text, out)
}
