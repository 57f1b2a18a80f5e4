package playbookcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/web/client"
	"volant/internal/manual"
)

// RollbackCommand is volant rollback.
var RollbackCommand = &cli.Command{
	Run: rollbackMain,
	Page: manual.Page{
		Summary: "make an earlier release of a server's job the released one again",
		Text: []string{
			"Runs an earlier release on the job's present hosts, with its approval, windows, plan and waves, and shows the run as volant playbook --on does. " +
				"When the rollback starts, the revision that it replaces is rejected. Unlike an undo, it removes nothing that the earlier playbook does not manage.",
		},
		Environment: cli.ConfigEnvironment, Exit: cli.RunExit,
		Examples: []manual.Item{
			{Term: "volant rollback shop/site --reason 'error rate'", Text: "go back to the previous release"},
			{Term: "volant rollback shop/site --to 5b1e0c7a", Text: "go back to the release of a commit"},
			{Term: "volant rollback shop/site --skip-unreachable", Text: "go back although a host is down"},
		},
		See: []string{"volant revisions", "volant undo"},
	},
}

func rollbackMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		On      *string `placeholder:"URL" help:"The address of the server. Default: that of volant login."`
		JSON    bool    `help:"Print the request as JSON, and do not wait for it."`
		To      *string `placeholder:"REVISION" help:"The ID or the commit of a release, as volant revisions lists them. Default: the latest release before what the hosts run."`
		RunOnce bool    `help:"Allow tasks with run_once, such as migrations, to change something."`
		Reason  string  `placeholder:"TEXT" help:"The reason, for approvers and the audit log."`
		Force   bool    `name:"ignore-windows" aliases:"force" help:"Ignore maintenance windows and a pause. For administrators, with --reason."`

		SkipUnreachable bool `help:"Leave out hosts that cannot be reached. They get the release when they return."`
		NoDrain         bool `help:"Do not run the drain and undrain playbooks, so hosts change while they are in service."`

		Job string `arg:"" help:"The job, as PROJECT/JOB."`
	}
	if err := cli.Parse(p, &opt, "", args); err != nil {
		return err
	}
	project, job, _ := strings.Cut(opt.Job, "/")
	if !pathElement(project) || !pathElement(job) {
		return cli.UsageError("specify the job as PROJECT/JOB, such as infra/site")
	}
	rollback := &client.Rollback{RunOnce: opt.RunOnce, Reason: opt.Reason, Force: opt.Force, SkipUnreachable: opt.SkipUnreachable, NoDrain: opt.NoDrain}
	if opt.To != nil {
		if rollback.To = *opt.To; rollback.To == "" { // as from an unset variable
			return cli.UsageError("--to is empty")
		}
	}

	session, err := cli.Configure(p, 0)
	if err != nil {
		return err
	}
	j := &runner{Session: session}
	j.Display.Filter = record.Printable
	c, err := j.Connect(*cmp.Or(opt.On, new(cli.DefaultServer)))
	if err != nil {
		return err
	}
	if opt.JSON {
		var created json.RawMessage
		if err := c.Do(ctx, http.MethodPost, client.JobPath(project, job)+"/rollback", rollback, &created); err != nil {
			return err
		}
		j.Printable(true)
		return j.PrintJSON(created)
	}
	request := func(ctx context.Context) (*client.Request, error) {
		r, planned, err := c.RollBack(ctx, project, job, rollback)
		if err != nil {
			return nil, err
		}
		j.printStatus("Rollback %s: %s/requests/%d", record.Cell(planned.Direction()), c.URL, r.ID)
		if hosts := planned.Unselected; len(hosts) > 0 {
			j.printStatus("The earlier plays do not select %s, so the rejected revision stays there. Clean it up, and release the hold with volant holds release.",
				record.Cell(model.HostList(hosts)))
		}
		for _, l := range planned.Leftovers {
			j.printStatus("May stay in place: %s", record.Cell(l.Kind+" "+l.Name))
		}
		if !planned.KeepsCommit() {
			j.printStatus("Revert the change in git too, or the next commit to the files that it touched brings it back.")
		}
		for _, warning := range r.Warnings {
			j.printStatus("%s", record.Printable(warning))
		}
		return r, nil
	}
	return j.follow(ctx, c, request, j.showRollback)
}

// showRollback is showRequest for a rollback, which can fail although its run has succeeded. It
// ends with the hosts that the rollback did not reach.
func (p *runner) showRollback(ctx context.Context, c *client.Client, r *client.Request) error {
	result := p.showRequest(ctx, c, r)
	if _, hasEnded := errors.AsType[*cli.Exit](result); (result != nil && !hasEnded) || errors.Is(result, errHalted) || ctx.Err() != nil {
		return result
	}

	r, err := c.Request(ctx, r.ID)
	for err == nil && !r.Ended() {
		time.Sleep(pollPipelineEvery) // the API does not announce changes of a request
		r, err = c.Request(ctx, r.ID)
	}
	if err != nil {
		return cmp.Or(result, err)
	}
	if result == nil && r.Error != "" {
		p.printStatus("%s", record.Printable(r.Error))
		result = &cli.Exit{Code: codeUnsuccessful}
	}
	for _, warning := range r.Warnings {
		p.printStatus("%s", record.Printable(warning))
	}
	return result
}
