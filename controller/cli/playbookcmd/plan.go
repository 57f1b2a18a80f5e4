package playbookcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"volant/controller/change/plan"
	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/project/usererr"
	"volant/controller/report/callbacks"
	"volant/controller/report/events"
	"volant/controller/report/record/recording"
	"volant/internal/atomicfile"
	"volant/internal/jobenv"
	"volant/internal/manual"
	"volant/internal/py/argparse"
)

// PlanCommand is volant plan.
var PlanCommand = &cli.Command{
	Run: planMain,
	Page: manual.Page{
		Summary: "show what playbooks would change, and save that as a plan",
		Text: []string{
			"Runs playbooks in check mode and lists the resources that they would change, grouped by hosts. Values that depend on earlier tasks read (known at apply). The last line is a summary. volant apply runs a saved plan and refuses any other change.",
			"Tasks with check_mode: false are checked like any other. A command runs only if it has changed_when: false and register, and either has check_mode: false or is known to only read. With strict_check, no command runs.",
			"Standard output has only the plan. Warnings go to standard error, and with -v so does the output of each task. -v also lists the converged tasks that are otherwise folded into one line.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.RunFiles,
		Exit: slices.Concat(cli.RunExit, []manual.Item{{Term: "0, 1, 2", Text: "With --detailed-exitcode: no changes, any error, changes."}}),
		Examples: []manual.Item{
			{Term: "volant plan -i inventory site.yml --out site.plan", Text: "review the changes and save them for volant apply"},
			{Term: "volant plan -i inventory site.yml --format markdown > comment.md", Text: "write a comment for a pull request"},
			{Term: "volant plan -i inventory site.yml --detailed-exitcode", Text: "exit with 2 if any host would change"},
		},
		See: []string{"volant apply", "volant playbook"},
	},
	Common: map[string][]string{
		"": {"--inventory", "--out", "--format", "--detailed-exitcode", "--limit", "--tags", "--extra-vars", "--become", "--ask-vault-password", "--verbose"},
	},
	Grammar: planGrammar(), Deprecated: Command.Deprecated,
}

// planOptions are the options of playbook that make sense for a plan, and its own.
type planOptions struct {
	Out              string `placeholder:"FILE" help:"Save the plan to this file for volant apply. It replaces only another plan."`
	Format           string `enum:"text,markdown,json" default:"text" help:"Output format: text, markdown or json."`
	DetailedExitcode bool   `help:"Exit with 0 for no changes, 1 for any error and 2 for changes."`
	ShowPrivateDiffs bool   `help:"Show the diffs of files that not everyone can read, as text on a terminal does. They are never saved."`

	cli.VerbosityOptions
	cli.InventoryOptions
	cli.RunOptions
	cli.VaultOptions   `group:"Vault options"`
	cli.ConnectOptions `group:"Connection options"`
	cli.BecomeOptions  `group:"Privilege escalation options"`
	ownOptions         `group:"Volant-specific options"`

	Tags          []string `short:"t" sep:"none" help:"Only plan plays and tasks with these tags."`
	SkipTags      []string `sep:"none" help:"Only plan plays and tasks without these tags."`
	ForceHandlers bool     `help:"Run handlers even if a task fails."`
	StartAtTask   string   `help:"Start at the task with this name."`
	On            string   `placeholder:"URL" help:"Plan a job on this server. Specify PROJECT/JOB instead of a playbook. The plan is only shown; a run of the job makes its own."`
	Ref           string   `placeholder:"REF" help:"With --on: plan this branch or tag of the project, if the job allows it."`
	Reason        string   `placeholder:"TEXT" help:"With --on: reason for the run, recorded in the audit log."`
	Playbook      []string `arg:"" optional:"" help:"Playbooks to plan, in order."`
}

// planGrammar is that of playbook without the options that make no run.
func planGrammar() *argparse.Parser {
	g := *Command.Grammar
	g.Options = slices.DeleteFunc(slices.Clone(g.Options), func(o argparse.Option) bool {
		return slices.Contains([]string{"--syntax-check", "--list-tasks", "--list-tags", "--step"}, o.Names[0])
	})
	return &g
}

// renderer returns the writer of a format. terminal says whether standard output is one.
func (p *runner) renderer(format string, terminal bool) func(io.Writer, *plan.Report) error {
	colors := &events.Display{Color: (terminal || p.Display.Color) && !p.Config.Bool("ANSIBLE_NOCOLOR"), Colors: p.Display.Colors}
	return map[string]func(io.Writer, *plan.Report) error{"text": plan.Painter(colors.Paint).Text, "markdown": plan.Markdown, "json": plan.JSON}[format]
}

// planMain is the command `volant plan`.
func planMain(ctx context.Context, p *cli.Process, args []string) error {
	var (
		opt     planOptions
		changes bool
	)
	if slices.Contains(args, "--detailed-exitcode") { // also if the command line is invalid
		p.ExitCode = func(code int) int {
			if code == 0 && changes {
				return 2
			}
			return min(code, 1)
		}
	}
	t := track(p)
	err := cli.Parse(p, &opt, "Show what playbooks would change.", args)
	t.parsed(p, args)
	if err != nil {
		return err
	}
	for _, name := range []string{"--list-hosts", "--revert-on-lockout"} {
		if p.Gave(name) {
			return cli.UsageError("%s cannot be used with volant plan", name)
		}
	}
	stdout, terminal := p.Stdout, p.Color
	p.Stdout, p.Color = p.Stderr, false
	j, err := t.runner(p, opt.Verbose)
	if err != nil {
		return err
	}
	_, inCI := p.Getenv("CI") // its logs may come from a terminal
	opt.ShowPrivateDiffs = opt.ShowPrivateDiffs || (terminal && opt.Format == "text" && !inCI)
	made, err := j.plan(ctx, &opt)
	if made == nil {
		return err
	}
	if err == nil && opt.DetailedExitcode && len(made.Report.Hosts) == 0 { // 0 would say that the hosts are converged
		return &usererr.Error{Msg: "The plays match no host."}
	}
	changes = len(made.Report.Changed()) > 0
	file := made.Encode()
	if len(file) > plan.MaxFile {
		return fmt.Errorf("the plan is larger than %d MiB; plan fewer hosts with --limit", plan.MaxFile>>20)
	}
	if !p.Gave("--on") {
		j.recording.Plan(file)
	}
	if err := j.renderer(opt.Format, terminal)(stdout, opt.shown(&made.Report)); err != nil {
		return err
	}
	if opt.Out != "" {
		if err := atomicfile.Write(j.Absolute(opt.Out), file, atomicfile.Options{Mode: 0o600, Anew: true}); err != nil {
			return fmt.Errorf("saving the plan: %w", err)
		}
	}
	return err
}

// shown returns the report with the details that the options ask for.
func (opt *planOptions) shown(r *plan.Report) *plan.Report {
	if opt.ShowPrivateDiffs {
		r = r.WithPrivateDiffs()
	}
	shown := *r
	shown.Unfolded = opt.Verbose > 0
	return &shown
}

// playbook returns the options of the check run.
func (opt *planOptions) playbook() *playbookOptions {
	book := &playbookOptions{
		VerbosityOptions: opt.VerbosityOptions, InventoryOptions: opt.InventoryOptions, RunOptions: opt.RunOptions, VaultOptions: opt.VaultOptions,
		ConnectOptions: opt.ConnectOptions, BecomeOptions: opt.BecomeOptions, ownOptions: opt.ownOptions,
		Tags: opt.Tags, SkipTags: opt.SkipTags, ForceHandlers: opt.ForceHandlers, StartAtTask: opt.StartAtTask, Playbook: opt.Playbook, Ref: opt.Ref,
		onOptions: onOptions{Reason: opt.Reason},
	}
	book.Check, book.Diff = true, true
	return book
}

// plan makes the check run. It returns a plan also if hosts have failed.
func (p *runner) plan(ctx context.Context, opt *planOptions) (*plan.Plan, error) {
	if p.Gave("--on") {
		return p.planOnServer(ctx, opt)
	}
	if p.Gave("--out") && (opt.Out == "" || opt.Out == "-") {
		return nil, cli.UsageError("--out requires the name of a file")
	}
	if opt.Out != "" {
		if err := cli.CheckOutputFile(p.Absolute(opt.Out), plan.Signature, "a plan"); err != nil {
			return nil, err
		}
	}
	if p.Gave("--ref") || p.Gave("--reason") {
		return nil, cli.UsageError("--ref and --reason require --on")
	}
	book := opt.playbook()
	if err := p.begin(book); err != nil {
		return nil, err
	}
	c := p.newCollector()
	recipient, private := p.Getenv(jobenv.PlanRecipient)
	c.PrivateDiffs = private || opt.ShowPrivateDiffs
	r := book.request()
	due, err := p.earlierApplies(&r, "")
	if err != nil {
		return nil, err
	}
	r.Plan, r.Ledger = c, plan.NewPlanningLedger(due)
	ctx = p.startProfile(ctx, opt.Profile)
	prepared, err := p.prepare(ctx, book, r, &run.Journal{})
	if err != nil {
		return nil, err
	}
	defer prepared.Close()
	if err := prepared.Check(ctx); err != nil {
		return nil, err
	}
	sources := prepared.PlanSources()
	if strings.HasPrefix(p.Config.File, p.Project.Dir+"/") {
		c.FileRead(p.Config.File)
	}
	c.Begin(plan.NewKey(p.VaultPasswords()), sources)
	if err := prepared.NoteTopology(ctx, c); err != nil {
		return nil, err
	}
	var made *plan.Plan
	p.python = &callbacks.Python{Args: book.coreArgs()}
	ctx = p.python.Stoppable(ctx)
	err = p.finish(&run.Journal{}, func(more func(*events.Bus)) (*run.Summary, error) {
		defer p.python.Close(ctx)
		s, err := prepared.Run(ctx, func(bus *events.Bus) error {
			bus.Add(c)
			defer more(bus)
			return p.planCallbacks(ctx, bus, book)
		})
		if err == nil {
			report := plan.Report{Created: p.recording.Begun.UTC(), Playbooks: opt.Playbook, Dirty: p.recording.Dirty(ctx)}
			report.Run, report.Commit = p.recording.Identity()
			made = c.Finish(report, p.savedOptions(book, sources.Project), s.Stats)
			r.Ledger.Save(made)
		}
		if err == nil && private {
			err = made.SealPrivate(recipient)
		}
		return s, err
	})
	return made, err
}

// newCollector returns a collector that learns of the files that the project reads from now on.
func (p *runner) newCollector() *plan.Collector {
	c := plan.NewCollector(p.recording.Secrets())
	others := p.Read
	p.Read = func(path string, digest func() [32]byte) {
		c.FileRead(path)
		if others != nil {
			others(path, digest)
		}
	}
	return c
}

// planCallbacks shows the tasks only on request, since diffs of private files and the like would
// end up in the logs of CI jobs.
func (p *runner) planCallbacks(ctx context.Context, bus *events.Bus, opt *playbookOptions) error {
	shown := &callbacks.PlaybookRun{Playbook: opt.Playbook, Check: true}
	if p.Display.Verbosity > 0 {
		return p.addCallbacks(ctx, bus, p.Config.String("DEFAULT_STDOUT_CALLBACK"), shown)
	}
	screen, err := p.Callbacks().Screen("default", shown)
	if err != nil {
		return err
	}
	bus.Add(warnings{screen, p.Display})
	return p.Callbacks().AddSetters(ctx, bus, shown, p.python)
}

// warnings passes on only messages and the warnings of tasks.
type warnings struct {
	screen  events.Callback
	display *events.Display
}

// Event implements events.Callback.
func (w warnings) Event(e events.Event) {
	switch e := e.(type) {
	case events.Message, events.NoHostsMatched:
		w.screen.Event(e)
	case events.Result:
		if !e.Task.NoLog && !e.Value.Bool("_ansible_no_log") {
			for _, warning := range e.Warnings {
				w.display.Warn(warning)
			}
		}
	}
}

// savedOptions returns the options that apply repeats.
func (p *runner) savedOptions(opt *playbookOptions, project plan.Project) plan.Options {
	names := func(paths []string) (out []string) {
		for _, path := range paths {
			if rest, ok := strings.CutPrefix(path, project.Dir+"/"); ok {
				path = rest
			}
			out = append(out, path)
		}
		return out
	}
	saved := plan.Options{
		Playbooks: names(opt.Playbook), Inventory: names(opt.Inventory), Limit: p.RequestedLimit(opt.Limit), Tags: opt.Tags, SkipTags: opt.SkipTags,
		StartAt: opt.StartAtTask, ForceHandlers: opt.ForceHandlers, ModulePath: names(opt.ModulePath), Unsupported: opt.Unsupported,
		User: opt.User, Connection: opt.Connection, Become: opt.Become, BecomeMethod: opt.BecomeMethod, BecomeUser: opt.BecomeUser,
	}
	for _, option := range opt.ExtraVars {
		path, ok := strings.CutPrefix(option, "@")
		if st, err := os.Stat(p.Absolute(path)); ok && err == nil && st.Mode().IsRegular() && recording.ServerRequest(p.Surroundings) == 0 &&
			!strings.HasPrefix(path, "/dev/fd/") && !strings.HasPrefix(path, "/proc/") {
			saved.ExtraVars = append(saved.ExtraVars, "@"+names([]string{path})[0])
		}
	}
	return saved
}
