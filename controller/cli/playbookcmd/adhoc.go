package playbookcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/cli/setupcmd"
	"volant/controller/engine/run"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/callbacks"
	"volant/controller/report/events"
	"volant/controller/report/grouped"
	"volant/controller/server/web/client"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// adhocOptions are those of ansible.
type adhocOptions struct {
	cli.VerbosityOptions
	cli.InventoryOptions
	cli.RunOptions
	cli.VaultOptions   `group:"Vault options"`
	cli.ConnectOptions `group:"Connection options"`
	cli.BecomeOptions  `group:"Privilege escalation options"`
	outputOptions      `group:"Volant-specific options"`
	ownOptions         `group:"Volant-specific options"`
	onOptions          `group:"Volant-specific options"`

	Module      string `short:"m" name:"module-name" default:"" help:"Module or action to run."`
	Args        string `short:"a" help:"Module arguments, as key=value or JSON."`
	Background  int    `short:"B" help:"Run in the background, failing after this many seconds."`
	Poll        *int   `short:"P" help:"Polling interval for a background task, in seconds."`
	OneLine     bool   `short:"o" help:"Print one line of output per host."`
	Tree        string `short:"t" help:"Write results to files in this directory."`
	PlaybookDir string `help:"Use this directory as the playbook directory."`
	TaskTimeout int    `help:"Task timeout in seconds."`
	ArgsFile    string `placeholder:"FILE" help:"Read the module arguments from this file. Templates in them are not rendered."`
	On          string `placeholder:"URL" help:"Run the command on this server and show its output locally. Specify the hosts as PROJECT/PATTERN, such as infra/web. Options that the server does not support are rejected."`
	Version     bool   `help:"Show the version."`
	Pattern     string `arg:"" optional:"" help:"Hosts to run on."`
}

func adhocMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt adhocOptions
	t := track(p)
	err := cli.Parse(p, &opt, "Run a single task on hosts.", args)
	t.parsed(p, args)
	if err != nil {
		return err
	}
	p.DetectPacker(opt.ExtraVars)
	j, err := t.runner(p, opt.Verbose)
	if err != nil {
		return err
	}
	if opt.Grouped && opt.OneLine {
		return cli.UsageError("--grouped cannot be used with --one-line")
	}
	if p.Gave("--on") {
		j.grouped = j.adhocCallback(&opt) == grouped.Name
		return j.onServer(ctx, opt.On, func(*client.Client) (*client.Launch, error) { return j.adhocLaunch(&opt) }, j.showRequest)
	}
	if err := opt.alone(); err != nil {
		return err
	}
	if err := j.forksGiven(opt.RunOptions); err != nil {
		return err
	}
	if err := j.recording.Report(j.Project, opt.Report); err != nil {
		return err
	}
	j.Greet()
	return j.adhoc(ctx, &opt)
}

func (p *runner) adhoc(ctx context.Context, opt *adhocOptions) error {
	p.CommandLine = opt.coreArgs()
	ctx = p.startProfile(ctx, opt.Profile)
	defer stopwatch.Begin(ctx, stopwatch.Load, "modules and inventory").End()
	if opt.Module == "" {
		opt.Module = p.Config.String("DEFAULT_MODULE_NAME")
	}
	if opt.Args == "" {
		opt.Args = p.Config.String("DEFAULT_MODULE_ARGS")
	}
	r := run.Request{Login: cli.Login(opt.ConnectOptions, opt.BecomeOptions), Unsupported: opt.Unsupported, RevertOnLockout: time.Duration(opt.RevertOnLockout)}
	opt.InventoryOptions.Into(&r)
	opt.RunOptions.Into(&r)
	if err := p.AskPasswords(ctx, &r.Login, opt.ConnectOptions, opt.BecomeOptions); err != nil {
		return err
	}
	if err := p.RegisterInputSecrets(ctx); err != nil {
		return err
	}
	if err := p.LoadSecrets(ctx, opt.VaultOptions); err != nil {
		return err
	}
	if err := p.Gather(ctx, opt.ExtraVars, opt.Inventory, p.PlaybookDir(opt.PlaybookDir), opt.FlushCache); err != nil {
		return err
	}
	if err := p.argumentsFrom(opt); err != nil {
		return err
	}
	p.recording.HideArguments(opt.Module, opt.Args)
	limit := opt.Limit
	if err := p.Limit(limit, opt.Pattern); err != nil {
		if limit != "" || usererr.KindOf(err) != usererr.Generic {
			return err
		}
		p.Display.Note("No hosts matched, nothing to do")
		if opt.ListHosts {
			p.Display.Print("  hosts (0):", "")
			return nil
		}
	}
	if opt.ListHosts {
		return p.listHosts(opt.Pattern)
	}
	short := strings.TrimPrefix(strings.TrimPrefix(opt.Module, "ansible.builtin."), "ansible.legacy.")
	switch {
	case playbook.FreeForm(opt.Module) && opt.Args == "":
		hint := ""
		if strings.HasSuffix(opt.Pattern, ".yml") {
			hint = " (did you mean to run ansible-playbook?)"
		}
		return usererr.New(usererr.Options, value.Pos{}, "No argument passed to %s module%s", opt.Module, hint)
	case short == "import_playbook":
		return usererr.New(usererr.Options, value.Pos{}, "'%s' is not a valid action for ad-hoc commands", opt.Module)
	}
	return p.adhocRun(ctx, opt, r)
}

// maxArgsFile bounds the file with an action's arguments.
const maxArgsFile = 16 << 20

// argumentsFrom reads the arguments from their file.
func (p *runner) argumentsFrom(opt *adhocOptions) error {
	if opt.ArgsFile == "" {
		return nil
	}
	f, err := os.Open(p.Absolute(opt.ArgsFile))
	if err != nil {
		return usererr.New(usererr.Options, value.Pos{}, "--args-file: %s", err)
	}
	defer f.Close() //nolint:errcheck // only read
	text, err := io.ReadAll(io.LimitReader(f, maxArgsFile+1))
	if err == nil && len(text) > maxArgsFile {
		err = errors.New("the file is too large")
	}
	if err != nil {
		return usererr.New(usererr.Options, value.Pos{}, "--args-file: %s", err)
	}
	opt.Args = strings.TrimSuffix(string(text), "\n")
	return nil
}

func (p *runner) listHosts(pattern string) error {
	hosts, err := p.Inventory.Select(pattern)
	if err != nil {
		return err
	}
	p.Display.Print(fmt.Sprintf("  hosts (%d):", len(hosts)), "")
	for _, h := range hosts {
		p.Display.Print("    "+h.Name, "")
	}
	return nil
}

func (p *runner) adhocRun(ctx context.Context, opt *adhocOptions, r run.Request) error {
	dir := p.PlaybookDir(opt.PlaybookDir)
	r.Task = &run.Task{
		Module: opt.Module, Args: opt.Args, Pattern: opt.Pattern, Async: opt.Background, Poll: opt.Poll, Timeout: opt.TaskTimeout, Dir: dir,
		Literal: opt.ArgsFile != "",
	}
	u, err := setupcmd.FindModules(ctx, p.Session, true, opt.ModulePath, cmp.Or(dir, p.Dir))
	if err != nil {
		return err
	}
	if r.Changes, err = p.recording.Changes(p.Project); err != nil {
		return err
	}
	prepared, err := p.PrepareTask(ctx, u, r)
	if err != nil {
		return err
	}
	defer prepared.Close()
	p.recording.Hosts(p.Project, u, &r, recordedCallback(p.adhocCallback(opt), "minimal"))
	p.python = &callbacks.Python{Args: opt.coreArgs(), AdHoc: true}
	ctx = p.python.Stoppable(ctx)
	return p.finish(nil, func(more func(*events.Bus)) (*run.Summary, error) {
		defer p.python.Close(ctx)
		return prepared.RunTask(ctx, func(bus *events.Bus) error {
			if err := p.addCallbacks(ctx, bus, p.adhocCallback(opt), nil); err != nil {
				return err
			}
			more(bus)
			if opt.Tree != "" {
				bus.Add(events.NewTree(p.Display, events.Format{DiffContext: 3}, p.Absolute(opt.Tree)))
			}
			return nil
		})
	})
}

// adhocCallback is the name of the callback for standard output.
func (p *runner) adhocCallback(opt *adhocOptions) string {
	set := p.Config.String("DEFAULT_STDOUT_CALLBACK")
	switch {
	case opt.Grouped:
		return grouped.Name
	case opt.OneLine:
		return "oneline"
	case p.Config.Bool("DEFAULT_LOAD_CALLBACK_PLUGINS") && callbacks.ShortName(set) != "default":
		return set
	}
	return "minimal"
}
