package playbookcmd

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"volant/controller/change/plan"
	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/report/record"
	"volant/controller/report/record/recording"
	"volant/internal/manual"
	"volant/internal/py/argparse"
)

// ApplyCommand is volant apply.
var ApplyCommand = &cli.Command{
	Run: applyMain,
	Page: manual.Page{
		Summary: "make the changes of a plan, and no others",
		Text: []string{
			"Runs the playbooks of a plan that volant plan --out saved, with the plan's options. Run it in the directory of the project. Plans have no secrets, so give -e values, passwords and connection options again.",
			"Apply first compares the inputs and checks the hosts again. If a file, a variable, the inventory or a host differs from the plan, it names what is stale and changes nothing. During the run, a change that the plan does not allow fails its task before it is made, and ends the run of that host after the always sections around the task. docs/reference/plans.md has the limits for commands, Python modules and lookups.",
			"An apply is a recorded run that can be undone. It cannot be resumed; use --continue instead. That also runs the handlers that the failed apply notified and did not complete, and the tasks whose condition tests a change that it made. Without the record of that apply, it runs every planned handler that may be due.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.RunFiles,
		Exit: slices.Concat(cli.RunExit[:2], []manual.Item{{Term: "2", Text: "A task failed or was refused on a host, or the command line is invalid."}}, cli.RunExit[3:5],
			[]manual.Item{{Term: "6", Text: "The plan is stale, or a host cannot be held to it. Nothing was changed."}}, cli.RunExit[5:]),
		Examples: []manual.Item{
			{Term: "volant apply site.plan", Text: "apply a plan"},
			{Term: "volant apply site.plan --limit web1 -e version=1.4 -K", Text: "apply it to one host, with the plan's variable and a become password"},
			{Term: "volant apply site.plan --continue --limit web2", Text: "apply the rest on a host that failed"},
		},
		See: []string{"volant plan", "volant undo"},
	},
	Common: map[string][]string{
		"": {"--limit", "--continue", "--extra-vars", "--diff", "--ask-become-pass", "--ask-vault-password", "--user", "--revert-on-lockout", "--verbose"},
	},
}

// applyOptions are those of volant apply.
type applyOptions struct {
	cli.VerbosityOptions
	cli.LockOptions
	Limit              *string  `short:"l" help:"Check and change only those hosts of the plan that match this pattern or @FILE."`
	Continue           bool     `help:"Apply the rest of a plan: changes that are already made are not stale. Commands run again, and handlers that are due run."`
	Inventory          []string `short:"i" sep:"none" help:"Read the plan's inventory from here instead. Can be repeated."`
	ExtraVars          []string `short:"e" sep:"none" help:"Give the plan's variables again, as key=value, YAML, JSON or @FILE. Can be repeated."`
	Diff               bool     `short:"D" help:"Show the differences in changed files."`
	Forks              *int     `short:"f" help:"Number of hosts to process in parallel."`
	cli.VaultOptions   `group:"Vault options"`
	cli.ConnectOptions `group:"Connection options"`
	cli.BecomeOptions  `group:"Privilege escalation options"`
	outputOptions      `group:"Volant-specific options"`
	ownOptions         `group:"Volant-specific options"`
	healthOptions      `group:"Volant-specific options"`
	File               string `arg:"" help:"The file of the plan."`
}

// application is what volant apply adds to a run of playbooks.
type application struct {
	plan     *plan.Plan
	check    *plan.Collector        // of the second check
	coreArgs []string               // for callbacks in Python
	offline  []string               // sorted; the second check did not reach them
	limited  bool                   // by --limit
	partial  bool                   // --continue
	earlier  map[string]*record.Due // with partial: what earlier applies of the plan left
}

func applyMain(ctx context.Context, p *cli.Process, args []string) error {
	var given applyOptions
	if err := cli.Parse(p, &given, "Make the changes of a plan, and no others.", args); err != nil {
		return err
	}
	if given.Forks != nil && *given.Forks < 1 {
		return cli.UsageError("--forks must be at least 1")
	}
	t := track(p)
	t.recording = recording.New(p.Environment(), p.Command, args, true)
	saved, err := plan.Read(p.Environment().Absolute(given.File))
	if err != nil {
		return err
	}
	opt := given.with(saved)
	t.meter.Look(&meteredOptions, opt.metered())
	j, err := t.runner(p, opt.Verbose)
	if err != nil {
		return err
	}
	if err := j.recording.Report(j.Project, opt.Report); err != nil {
		return err
	}
	j.Greet()
	j.recording.Applies(saved.Report.Run, saved.Digest())
	j.applying = &application{plan: saved, check: j.newCollector(), coreArgs: opt.coreArgs(), limited: given.Limit != nil, partial: given.Continue}
	return j.playbooks(ctx, opt, &run.Journal{})
}

// with returns the options of the run.
func (a *applyOptions) with(p *plan.Plan) *playbookOptions {
	saved := &p.Options
	o := &playbookOptions{
		VerbosityOptions: a.VerbosityOptions, VaultOptions: a.VaultOptions, ConnectOptions: a.ConnectOptions, BecomeOptions: a.BecomeOptions, ownOptions: a.ownOptions,
		Playbook: saved.Playbooks, Tags: saved.Tags, SkipTags: saved.SkipTags, StartAtTask: saved.StartAt, ForceHandlers: saved.ForceHandlers,
		outputOptions: a.outputOptions, healthOptions: a.healthOptions,
	}
	o.RunOptions = cli.RunOptions{ExtraVars: slices.Concat(saved.ExtraVars, a.ExtraVars), Diff: a.Diff, Forks: a.Forks, ModulePath: saved.ModulePath}
	o.Unsupported, o.User, o.Connection = cmp.Or(a.Unsupported, saved.Unsupported), cmp.Or(a.User, saved.User), cmp.Or(a.Connection, saved.Connection)
	o.Become, o.BecomeMethod, o.BecomeUser = a.Become || saved.Become, cmp.Or(a.BecomeMethod, saved.BecomeMethod), cmp.Or(a.BecomeUser, saved.BecomeUser)
	o.Inventory = a.Inventory
	if len(a.Inventory) == 0 {
		o.Inventory = saved.Inventory
	}
	switch o.Limit = saved.Limit; {
	case a.Limit != nil:
		o.Limit = *a.Limit
	case strings.Contains(o.Limit, "@"): // the file may be gone
		o.Limit = strings.Join(p.Report.Hosts, ",")
	}
	return o
}

// meteredOptions are the options that name the metrics file and label its series.
var meteredOptions = argparse.Parser{
	Options:   []argparse.Option{{Names: []string{"--metrics-file"}, Kind: argparse.Value}, cli.InventoryOption, cli.LimitOption},
	Arguments: []argparse.Argument{{Name: "playbook", Nargs: '+'}},
}

func (o *playbookOptions) metered() []string {
	args := []string{"--metrics-file=" + o.MetricsFile, "--limit=" + o.Limit}
	for _, source := range o.Inventory {
		args = append(args, "--inventory="+source)
	}
	return append(args, o.Playbook...)
}
