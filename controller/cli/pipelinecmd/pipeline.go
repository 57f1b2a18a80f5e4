package pipelinecmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/url"
	"strconv"
	"strings"
	"text/tabwriter"

	"volant/controller/cli"
	"volant/controller/record"
	"volant/controller/server/client"
	"volant/controller/server/model"
)

// pipelineOptions are those of volant pipeline.
type pipelineOptions struct {
	On     string  `required:"" placeholder:"URL" help:"The address of the server."`
	JSON   bool    `help:"Print JSON, as /api/v2 returns it."`
	Reason *string `placeholder:"TEXT" help:"The reason for an action. It is recorded in the audit log."`
	Stage  *int    `placeholder:"N" help:"Take the action only if the pipeline is at this stage."`
	Job    *string `placeholder:"PROJECT/JOB" help:"List only the pipelines of this job."`
	Status *string `placeholder:"STATUS" help:"List only pipelines with this status, such as paused or halted."`
	Most   *int    `short:"n" name:"max-count" placeholder:"N" help:"List at most N pipelines, up to 500. Default: 100."`

	Action string `arg:"" enum:"list,show,pause,resume,skip,cancel,undo,approve,reject" help:"list, show, pause, resume, skip, cancel, undo, approve or reject."`
	ID     *int64 `arg:"" optional:"" help:"The ID of the pipeline."`
}

func (o *pipelineOptions) validate() error {
	switch list := o.Action == "list"; {
	case list && o.ID != nil:
		return cli.UsageError("list takes no ID")
	case !list && valueOf(o.ID) < 1:
		return cli.UsageError("%s requires the ID of a pipeline", o.Action)
	case !list && (o.Job != nil || o.Status != nil || o.Most != nil):
		return cli.UsageError("--job, --status and --max-count apply only to list")
	case (list || o.Action == "show") && (o.Reason != nil || o.Stage != nil):
		return cli.UsageError("--reason and --stage do not apply to %s", o.Action)
	case o.Stage != nil && *o.Stage < 1:
		return cli.UsageError("--stage must be at least 1")
	}
	return nil
}

func valueOf[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

func pipelineMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt pipelineOptions
	if err := cli.Parse(p, &opt, "Inspect and control the pipelines of a server.", args); err != nil {
		return err
	}
	if err := opt.validate(); err != nil {
		return err
	}
	j, err := cli.Configure(p, 0)
	if err != nil {
		return err
	}
	j.Printable(opt.JSON)
	c := &client.Client{Server: record.Server{TokenFile: j.Config.String("VOLANT_REPORT_TOKEN_FILE")}}
	if err := c.Parse(opt.On); err != nil {
		return cli.OptionsError("--on: %s", err)
	}
	if opt.Action == "list" {
		return list(ctx, j.Stdout, c, &opt)
	}
	if opt.Action != "show" {
		if err := c.Act(ctx, *opt.ID, opt.Action, valueOf(opt.Reason), valueOf(opt.Stage)); err != nil {
			return err
		}
	}
	return show(ctx, j.Stdout, c, &opt)
}

func printJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

func list(ctx context.Context, w io.Writer, c *client.Client, opt *pipelineOptions) error {
	query := url.Values{"job": {valueOf(opt.Job)}, "status": {valueOf(opt.Status)}, "limit": {strconv.Itoa(valueOf(opt.Most))}}
	given := map[string]bool{"job": opt.Job != nil, "status": opt.Status != nil, "limit": opt.Most != nil}
	maps.DeleteFunc(query, func(name string, _ []string) bool { return !given[name] }) // the server rejects empty values
	var page struct{ Items json.RawMessage }
	if err := c.Pipelines(ctx, query, &page); err != nil {
		return err
	}
	if opt.JSON {
		return printJSON(w, page.Items)
	}
	var items []client.Pipeline
	if err := json.Unmarshal(page.Items, &items); err != nil {
		return err
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ID\tJOB\tKIND\tSTATUS\tSTARTED\tMESSAGE")
	for _, p := range items {
		status := string(p.Status)
		if p.Status == model.PipelineSucceeded && len(p.Held) > 0 {
			status += " (hosts left out)" // its first word stays the value of --status
		}
		fmt.Fprintf(table, "%d\t%s\t%s\t%s\t%s\t%s\n", p.ID, record.Cell(p.Project+"/"+p.Job), p.Kind, status, p.StartedAt.Local().Format("2006-01-02 15:04"), record.Cell(p.Message))
	}
	return table.Flush()
}

func show(ctx context.Context, w io.Writer, c *client.Client, opt *pipelineOptions) error {
	var text json.RawMessage
	if err := c.Pipeline(ctx, *opt.ID, &text); err != nil {
		return err
	}
	if opt.JSON {
		return printJSON(w, text)
	}
	var p client.Pipeline
	if err := json.Unmarshal(text, &p); err != nil {
		return err
	}
	lines := []string{p.Summary()}
	for _, s := range p.Stages {
		lines = append(lines, s.Summary())
		for _, a := range s.Attempts {
			if a.Run != "" {
				lines = append(lines, "  Run "+record.Cell(a.Run))
			} else {
				lines = append(lines, fmt.Sprint("  Request ", a.Request))
			}
		}
	}
	if hosts := p.HostSummary(); hosts != "" {
		lines = append(lines, hosts)
	}
	if len(p.Actions) > 0 {
		lines = append(lines, "Available actions: "+strings.Join(p.Actions, ", ")+".")
	}
	_, err := fmt.Fprintf(w, "%s\n%s/pipelines/%d\n", strings.Join(lines, "\n"), c.URL, p.ID)
	return err
}
