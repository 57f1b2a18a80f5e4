package clientcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"volant/controller/cli"
	"volant/controller/record"
	"volant/controller/server/client"
)

// serverOptions are those of every command that calls a server.
type serverOptions struct {
	On   string `required:"" placeholder:"URL" help:"The address of the server."`
	JSON bool   `help:"Print JSON, as /api/v2 returns it."`
}

// itemOptions are those of the commands that list items and act on one.
type itemOptions struct {
	serverOptions
	Job    *string `placeholder:"PROJECT/JOB" help:"List only those of this job."`
	Status *string `placeholder:"STATUS" help:"List only those with this status, such as running or awaiting_approval."`
	Most   *int    `short:"n" name:"max-count" placeholder:"N" help:"List at most N, up to 500. Default: 100."`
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

// query has the filters that were given. The server rejects an empty one.
func (o *itemOptions) query() url.Values {
	query := url.Values{}
	for name, text := range map[string]*string{"job": o.Job, "status": o.Status} {
		if text != nil {
			query.Set(name, *text)
		}
	}
	if o.Most != nil {
		query.Set("limit", strconv.Itoa(*o.Most))
	}
	return query
}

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
	c, err := j.Connect(o.On)
	return &remote{j, c, o.JSON}, err
}

// get decodes an item of a collection into out, and also returns its JSON.
func (r *remote) get(ctx context.Context, collection string, id int64, out any) (text json.RawMessage, err error) {
	if err := r.Get(ctx, fmt.Sprintf("%s/%d", collection, id), &text); err != nil {
		return nil, err
	}
	return text, json.Unmarshal(text, out)
}

// printList prints items as JSON, or as a table with a row for each.
func printList[T any](r *remote, items []json.RawMessage, heading string, row func(T) []string) error {
	if r.json {
		return r.PrintJSON(items)
	}
	table := tabwriter.NewWriter(r.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, heading)
	for _, text := range items {
		var item T
		if err := json.Unmarshal(text, &item); err != nil {
			return err
		}
		cells := row(item)
		for i := range cells {
			cells[i] = record.Cell(cells[i])
		}
		fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	return table.Flush()
}

func localTime(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Local().Format("2006-01-02 15:04")
}
