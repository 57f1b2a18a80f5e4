package clientcmd

import (
	"cmp"
	"context"
	"net/url"
	"time"

	"volant/controller/cli"
)

// job is the part of the API's job that the table shows.
type job struct {
	Project, Name, Description string

	Rules   struct{ Approve string }
	LastRun struct{ Status string } `json:"last_run"`
	NextRun time.Time               `json:"next_run_at"`
}

func jobsMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		serverOptions
		Project *string `placeholder:"NAME" help:"List only the jobs of this project."`
		Action  string  `arg:"" optional:"" enum:"list" default:"list" help:"list, which is also the default."`
	}
	if err := cli.Parse(p, &opt, "", args); err != nil {
		return err
	}
	r, err := opt.connect(p)
	if err != nil {
		return err
	}
	query := url.Values{"limit": {"500"}}
	if opt.Project != nil {
		query.Set("project", *opt.Project)
	}
	items, err := r.List(ctx, "jobs", query, maxJobPages)
	if err != nil {
		return err
	}
	return printList(r, items, "JOB\tAPPROVAL\tLAST RUN\tNEXT RUN\tDESCRIPTION", func(j job) []string {
		return []string{j.Project + "/" + j.Name, cmp.Or(j.Rules.Approve, "-"), cmp.Or(j.LastRun.Status, "-"), localTime(j.NextRun), j.Description}
	})
}

// maxJobPages ends a list that a server continues forever.
const maxJobPages = 200
