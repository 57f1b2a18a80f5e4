package runscmd

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/cli/clientcmd"
	"volant/controller/server/web/client"
)

// serverOptions are those that only the runs of a server take.
type serverOptions struct {
	On     *string `placeholder:"URL" help:"Use the runs of this server instead of the local ones. default is the server of volant login."`
	Job    *string `placeholder:"PROJECT/JOB" help:"With --on: list only runs of this job."`
	Status *string `placeholder:"STATUS" help:"With --on: list only runs with this status, such as running, failed or changed."`
	Check  bool    `short:"C" help:"Rerun in check mode. Default: the mode of the earlier run."`
	Reason string  `placeholder:"TEXT" help:"The reason for the run, for approvers and the audit log."`

	Unfinished bool `help:"Rerun on the hosts that failed, were unreachable, were stopped or never started."`

	PreviewedRevision bool `help:"Apply the revision of the check, even if the project has changed since."`
	clientcmd.RequestOptions
}

// serverActions has the options that each action takes besides --on.
var serverActions = map[string]string{
	"list": "job status failed host group user since until max-count json", "show": "json grouped", "log": "grouped", "changes": "host json",
	"follow": "grouped", "cancel": "json", "diff": "json", "rerun": "failed unfinished host check extra-vars ignore-windows reason json",
	"apply": "host previewed-revision extra-vars ignore-windows reason json",
}

// needsServer reports whether the command line has no meaning for local runs.
func (o *serverOptions) needsServer(action string) bool {
	return o.On != nil || o.Job != nil || o.Status != nil || action == "cancel" || action == "rerun" || action == "apply"
}

// checkServerOptions refuses the options that an action does not take with --on.
func (o *serverOptions) checkServerOptions(p *cli.Process, action string) error {
	options, exists := serverActions[action]
	if o.On == nil || !exists {
		return nil
	}
	return p.AllowOnly("on "+options, "to "+p.Name+" "+action+" --on")
}

// repeatsHost reports whether --host is given more than once. Only the last would count.
func repeatsHost(args []string) bool {
	isHost := func(arg string) bool { return arg == "--host" || strings.HasPrefix(arg, "--host=") }
	return slices.ContainsFunc(args[slices.IndexFunc(args, isHost)+1:], isHost)
}

// onServer carries out an action on the runs of a server.
func onServer(ctx context.Context, p *cli.Process, opt *runsOptions, action string, names []string) error {
	if opt.On == nil {
		return cli.UsageError("cancel, rerun, apply, --job and --status are for the runs of a server; add --on URL, or --on default after volant login")
	}
	isEmpty := func(arg string) bool {
		return arg == "" || (strings.HasPrefix(arg, "--") && strings.Index(arg, "=") == len(arg)-1)
	}
	if slices.ContainsFunc(p.Args, isEmpty) { // as from an unset variable
		return cli.UsageError("an argument or the value of an option is empty")
	}
	if action == "rerun" && repeatsHost(p.Args) {
		return cli.UsageError("rerun takes one --host; for several hosts, use --failed, --unfinished, or volant playbook --on with --limit")
	}
	if action == "apply" && repeatsHost(p.Args) {
		return cli.UsageError("apply takes one --host; for several hosts, make the check with --limit")
	}
	q, err := opt.query(time.Now())
	if err != nil {
		return err
	}

	query := url.Values{}
	for name, text := range map[string]*string{"job": opt.Job, "status": opt.Status, "host": &q.Host, "group": &q.Group, "user": &q.Who} {
		if text != nil && *text != "" {
			query.Set(name, *text)
		}
	}
	for name, at := range map[string]time.Time{"since": q.Since, "until": q.Until} {
		if !at.IsZero() {
			query.Set(name, at.UTC().Format(time.RFC3339))
		}
	}
	if opt.Failed && action == "list" {
		query.Set("failed", "true")
	}
	if q.Most == 0 && !opt.JSON {
		q.Most = shownRuns
	}
	runs := clientcmd.ServerRuns{
		On: *opt.On, Action: action, Run: strings.Join(names, ""), Filters: query, Limit: q.Most, JSON: opt.JSON,
		Failed: opt.Failed, Unfinished: opt.Unfinished, Check: opt.Check, Reason: opt.Reason, RequestOptions: opt.RequestOptions,
		PreviewedRevision: opt.PreviewedRevision,
	}
	if action == "diff" {
		runs.Earlier, runs.Run = names[0], names[1]
	}
	if action == "follow" && len(names) == 0 {
		runs.Run = "last"
	}
	if action == "follow" || opt.Grouped {
		runs.FromRecord = func(j *cli.Session, c *client.Client, id string) error {
			if action == "follow" {
				return followRemote(ctx, j, c, id, opt.Grouped)
			}
			return printRemoteGrouped(ctx, j, c, id, action)
		}
	}
	return runs.Do(ctx, p)
}
