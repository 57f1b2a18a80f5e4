package playbookcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"

	"volant/controller/change/plan"
	"volant/controller/cli"
	"volant/controller/project/usererr"
	"volant/controller/report/record"
	"volant/controller/server/web/client"
)

// planOnServer has a server plan a job. It returns a plan also if hosts have failed.
func (p *runner) planOnServer(ctx context.Context, opt *planOptions) (made *plan.Plan, err error) {
	launch := func(c *client.Client) (*client.Launch, error) {
		l, err := p.playbookLaunch(ctx, c, opt.playbook())
		if err == nil {
			l.Plan = true
		}
		return l, err
	}
	err = p.onServer(ctx, opt.On, launch, func(ctx context.Context, c *client.Client, r *client.Request) error {
		id, err := c.Await(ctx, r, func(text string) { p.printStatus("%s", text) })
		if err == nil {
			p.printStatus("Plan: %s/runs/%s/plan", c.URL, url.PathEscape(id))
			made, err = fetchPlan(ctx, c, id)
		}
		if made != nil && made.Report.Commit != "" {
			p.printStatus("Commit: %.12s", record.Cell(made.Report.Commit))
		}
		if made != nil && made.Topology != nil {
			addWaves(ctx, c, id, &made.Report)
		}
		return err
	})
	return made, err
}

// addWaves adds to the report of a run the waves that the server would make of it now.
func addWaves(ctx context.Context, c *client.Client, id string, r *plan.Report) {
	var shown struct {
		Waves []plan.Wave `json:"waves"`
		Error string      `json:"waves_error"`
	}
	if err := c.Get(ctx, "runs/"+url.PathEscape(id)+"/plan", &shown); err != nil {
		shown.Error = "The waves are unknown: " + err.Error()
	}
	r.Waves, r.WavesError = shown.Waves, shown.Error
}

// fetchPlan waits for the end of a run, and returns its plan and its error.
func fetchPlan(ctx context.Context, c *client.Client, id string) (*plan.Plan, error) {
	f, err := os.CreateTemp("", "volant-on-*"+record.Suffix)
	if err != nil {
		return nil, err
	}
	defer os.Remove(f.Name()) //nolint:errcheck // it is in the directory for such files
	if err := errors.Join(c.Follow(ctx, id, f), f.Close()); err != nil {
		return nil, err
	}
	s, err := record.Summarize(f.Name())
	if err != nil {
		return nil, err
	}
	if s.End == nil {
		return nil, &usererr.Error{Msg: "The run " + id + " was interrupted on the server."}
	}
	made, err := plan.FromRecord(f.Name())
	if err != nil {
		err = fmt.Errorf("run %s: %s", id, record.Printable(cmp.Or(s.End.Error, err.Error())))
	}
	if s.End.Code != 0 {
		err = &cli.Exit{Code: s.End.Code, Err: err}
	}
	return made, err
}
