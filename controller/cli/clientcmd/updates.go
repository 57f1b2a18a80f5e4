package clientcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"volant/controller/cli"
	"volant/internal/manual"
	"volant/internal/plural"
)

// UpdatesCommand is volant updates.
var UpdatesCommand = &cli.Command{
	Run: updatesMain,
	Page: manual.Page{
		Summary: "list the pending updates of a server's hosts, and request a job",
		Text:    []string{"Shows what hosts last told the jobs that have the key updates. To ask hosts directly, use volant ask. " + tokenText},
		Actions: []manual.Action{
			{Name: "list", Aliases: []string{""}, Options: "on json csv job package security", Summary: "list the pending updates (the default)"},
			{Name: "hosts", Options: "on json csv job package status", Summary: "list hosts with their statuses"},
			{Name: "show", Args: "HOST", Options: "on json csv", Summary: "list the updates of a host"},
			{Name: "run", Args: "PROJECT/JOB", Options: "on json package status check reason", Summary: "request a job for its hosts that need an update", Text: "Requires --package or --status. Prints the request, and does not wait for it. It fails if no host is known to match."},
		},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit,
		Examples: []manual.Item{
			{Term: "volant updates --security", Text: "list the pending security updates"},
			{Term: "volant updates hosts --status unknown", Text: "show why answers are unknown"},
			{Term: "volant updates run infra/patch --package openssl", Text: "patch the hosts that lack an update of a package"},
		},
		See: []string{"volant ask", "volant requests"},
	},
}

// updatesOptions are those of volant updates.
type updatesOptions struct {
	serverOptions
	CSV      bool    `name:"csv" help:"Print CSV."`
	Job      *string `placeholder:"PROJECT/JOB" help:"Include only the hosts of this job."`
	Package  *string `placeholder:"NAME[=VERSION]" help:"Select the update of this package. The action list takes no version."`
	Status   *string `placeholder:"STATUS" help:"Select hosts by status: security, updates, reboot or services. The action hosts also takes unknown and up_to_date."`
	Security bool    `help:"List only security updates."`
	Check    bool    `short:"C" help:"Run in check mode."`
	Reason   *string `placeholder:"TEXT" help:"The reason for the run. It is recorded in the audit log."`
	Action   string  `arg:"" optional:""`
	Name     string  `arg:"" optional:""`
}

// runStatuses are the statuses of hosts that need something from a job.
var runStatuses = []string{"security", "updates", "reboot", "services"}

// selection has the filters that were given. The server rejects an empty one.
func (o *updatesOptions) selection() url.Values {
	query := url.Values{}
	for name, text := range map[string]*string{"job": o.Job, "status": o.Status} {
		if text != nil {
			query.Set(name, *text)
		}
	}
	if o.Package != nil {
		name, version, hasVersion := strings.Cut(*o.Package, "=")
		query.Set("package", name)
		if hasVersion {
			query.Set("version", version)
		}
	}
	return query
}

func updatesMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt updatesOptions
	if err := cli.Parse(p, &opt, "", args); err != nil {
		return err
	}
	action, _, err := p.SelectAction(p.Arguments)
	if err != nil {
		return err
	}
	project, job, _ := strings.Cut(opt.Name, "/")
	switch {
	case opt.JSON && opt.CSV:
		return cli.UsageError("--json cannot be combined with --csv")
	case action == "list" && opt.selection().Has("version"):
		return cli.UsageError("--package takes no version here; use volant updates hosts")
	case action == "show" && opt.Name == "":
		return cli.UsageError("specify a host")
	case action == "run" && (project == "" || job == ""):
		return cli.UsageError("specify the job as PROJECT/JOB, such as infra/patch")
	case action == "run" && opt.Package == nil && opt.Status == nil:
		return cli.UsageError("select the hosts with --package or --status")
	case action == "run" && opt.Status != nil && !slices.Contains(runStatuses, *opt.Status):
		return cli.UsageError("run takes one of these statuses: %s", strings.Join(runStatuses, ", "))
	}

	r, err := opt.connect(p)
	if err != nil {
		return err
	}
	switch action {
	case "hosts":
		return listUpdateHosts(ctx, r, &opt)
	case "show":
		return showHostUpdates(ctx, r, &opt)
	case "run":
		return launchUpdate(ctx, r, &opt, project, job)
	}
	return listUpdates(ctx, r, &opt)
}

// launchUpdate requests a job for the selected hosts.
func launchUpdate(ctx context.Context, r *remote, opt *updatesOptions, project, job string) error {
	fields := map[string]any{"check": opt.Check, "reason": valueOf(opt.Reason)}
	for name, values := range opt.selection() {
		fields[name] = values[0]
	}
	var text json.RawMessage
	if err := r.LaunchUpdate(ctx, project, job, fields, &text); err != nil {
		return err
	}
	if r.json {
		return r.PrintJSON(text)
	}

	var request struct {
		ID      int64
		Status  string
		Options struct{ Hosts []string }
	}
	if err := json.Unmarshal(text, &request); err != nil {
		return err
	}
	status := cmp.Or(strings.ReplaceAll(request.Status, "_", " "), "requested")
	_, err := fmt.Fprintf(r.Stdout, "Request %d for %s is %s: %s/requests/%[1]d\n", request.ID, plural.Count(len(request.Options.Hosts), "host"), status, r.URL)
	return err
}
