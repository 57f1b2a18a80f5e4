package clientcmd

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"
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
		Reason  *string `placeholder:"TEXT" help:"The reason for the action. It is recorded in the audit log."`
		Action  string  `arg:"" optional:""`
		Job     string  `arg:"" optional:""`
	}
	if err := cli.Parse(p, &opt, "", args); err != nil {
		return err
	}
	action, _, err := p.SelectAction(p.Arguments)
	if err != nil {
		return err
	}
	r, err := opt.connect(p)
	if err != nil {
		return err
	}
	if action == "confirm" {
		return r.confirmRelease(ctx, opt.Job, valueOf(opt.Reason))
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

// confirmRelease confirms the release of PROJECT/JOB after a restore.
func (r *remote) confirmRelease(ctx context.Context, name, reason string) error {
	project, job, _ := strings.Cut(name, "/")
	if project == "" || job == "" {
		return cli.UsageError("specify the job as PROJECT/JOB")
	}
	if err := r.ConfirmRelease(ctx, project, job, reason); err != nil {
		return err
	}
	_, err := fmt.Fprintf(r.Stdout, "The release of %s is confirmed.\n", name)
	return err
}

// maxJobPages ends a list that a server continues forever.
const maxJobPages = 200
