package playbookcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"volant/controller/change/plan"
	"volant/controller/cli"
	"volant/controller/cli/setupcmd"
	"volant/controller/engine/health"
	"volant/controller/engine/run"
	"volant/controller/engine/updatecheck"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/callbacks"
	"volant/controller/report/events"
	"volant/controller/report/grouped"
	"volant/controller/report/record"
	"volant/controller/report/record/recording"
	"volant/controller/server/web/client"
	"volant/internal/jobenv"
	"volant/internal/stopwatch"
)

// playbookOptions are those of ansible-playbook and a few of our own.
type playbookOptions struct {
	cli.VerbosityOptions
	cli.InventoryOptions
	cli.RunOptions
	cli.VaultOptions   `group:"Vault options"`
	cli.ConnectOptions `group:"Connection options"`
	cli.BecomeOptions  `group:"Privilege escalation options"`
	outputOptions      `group:"Volant-specific options"`
	ownOptions         `group:"Volant-specific options"`
	healthOptions      `group:"Volant-specific options"`
	onOptions          `group:"Volant-specific options"`

	Tags          []string `short:"t" sep:"none" help:"Only run plays and tasks with these tags."`
	SkipTags      []string `sep:"none" help:"Only run plays and tasks without these tags."`
	ForceHandlers bool     `help:"Run handlers even if a task fails."`
	SyntaxCheck   bool     `help:"Check the syntax of the playbooks and exit."`
	ListTasks     bool     `help:"List the tasks that would run and exit."`
	ListTags      bool     `help:"List all tags and exit."`
	Step          bool     `help:"Confirm each task before it runs."`
	StartAtTask   string   `help:"Start at the task with this name."`
	Resume        string   `placeholder:"RUN" help:"Resume an interrupted run, given its ID or last. Without a value, list the runs."`
	On            string   `placeholder:"URL" help:"Run a job on this server, or on that of volant login for default, and show its output locally. Specify PROJECT/JOB, such as infra/site, instead of a playbook. --limit, --check, -e and the launch options that the job allows are sent; other options are rejected."`
	Ref           string   `placeholder:"REF" help:"With --on: run this branch or tag of the project, if the job allows it."`
	Version       bool     `help:"Show the version."`
	Playbook      []string `arg:"" optional:"" help:"Playbooks to run, in order."`
}

// listing says that nothing is run.
func (o *playbookOptions) listing() bool {
	return o.SyntaxCheck || o.ListHosts || o.ListTasks || o.ListTags
}

// playbookMain is the command `volant playbook`. It reads the options and the configuration, and
// checks that the playbooks exist.
func playbookMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt playbookOptions
	t := track(p)
	if name, rest, ok := takeResume(args); ok && p.Describe == nil {
		return resumeMain(ctx, p, t, name, rest)
	}
	err := cli.Parse(p, &opt, "Run playbooks on the hosts of an inventory.", args)
	t.parsed(p, args)
	if err != nil {
		return err
	}
	if opt.SyntaxCheck {
		if err := p.PassOnSyntaxCheck(ctx, args); err != nil {
			return err
		}
	}
	p.DetectPacker(opt.ExtraVars)
	j, err := t.runner(p, opt.Verbose)
	if err != nil {
		return err
	}
	if p.Gave("--on") {
		j.grouped = j.stdoutCallback(&opt) == grouped.Name
		return j.onServer(ctx, opt.On, func(c *client.Client) (*client.Launch, error) { return j.playbookLaunch(ctx, c, &opt) }, j.showRequest)
	}
	if p.Gave("--ref") {
		return cli.UsageError("--ref requires --on")
	}
	if err := opt.alone(); err != nil {
		return err
	}
	if err := j.begin(&opt); err != nil {
		return err
	}
	return j.playbooks(ctx, &opt, &run.Journal{Args: args, Command: p.Name, Begun: t.recording.Begun, Run: t.recording.RunID, Request: recording.ServerRequest(j.Surroundings)})
}

// begin checks the options of a local run, and starts to send its record.
func (p *runner) begin(opt *playbookOptions) error {
	if err := p.forksGiven(opt.RunOptions); err != nil {
		return err
	}
	if err := p.recording.Report(p.Project, opt.Report); err != nil {
		return err
	}
	p.Greet()
	for _, f := range opt.Playbook {
		if err := findPlaybook(p, f); err != nil {
			return err
		}
	}
	return nil
}

// findPlaybook rejects a name that is neither a file nor a playbook of a collection.
func findPlaybook(j *runner, name string) error {
	st, err := os.Stat(j.Absolute(name))
	switch {
	case errors.Is(err, fs.ErrNotExist) && !collectionName(name):
		return &usererr.Error{Msg: fmt.Sprintf("the playbook: %s could not be found", name)}
	case err == nil && !st.Mode().IsRegular() && st.Mode()&(fs.ModeNamedPipe|fs.ModeCharDevice) == 0:
		return &usererr.Error{Msg: fmt.Sprintf("the playbook: %s does not appear to be a file", name)}
	case err == nil && st.Mode().IsRegular():
		// The parser reports a file that cannot be read.
		if isPlan, _ := cli.BeginsWith(j.Absolute(name), plan.Signature); isPlan {
			return &usererr.Error{Kind: usererr.Parser, Msg: name + " is a plan, not a playbook; apply it with volant apply"}
		}
	}
	return nil
}

func collectionName(s string) bool {
	return strings.Count(s, ".") >= 2 && !strings.ContainsAny(s, "/ ")
}

// request returns the request that the options describe.
func (o *playbookOptions) request() run.Request {
	r := run.Request{
		Playbooks: o.Playbook, Tags: o.Tags, SkipTags: o.SkipTags, ForceHandlers: o.ForceHandlers, StartAt: o.StartAtTask, Step: o.Step,
		Unsupported: o.Unsupported, Login: cli.Login(o.ConnectOptions, o.BecomeOptions), RevertOnLockout: time.Duration(o.RevertOnLockout),
		Health: health.Playbooks(o.healthOptions),
	}
	o.InventoryOptions.Into(&r)
	o.RunOptions.Into(&r)
	return r
}

// prepare loads the secrets, the inventory and the variables of a request. The caller closes the result.
func (p *runner) prepare(ctx context.Context, opt *playbookOptions, r run.Request, log *run.Journal) (*run.Prepared, error) {
	defer stopwatch.Begin(ctx, stopwatch.Load, "modules and secrets").End()
	p.CommandLine = opt.coreArgs()
	u, err := setupcmd.FindModules(ctx, p.Session, !opt.listing(), opt.ModulePath, p.PlaybookDirs(opt.Playbook)...)
	if err != nil {
		return nil, err
	}
	// A record that a server reads also has the authors of changes and the inputs of tasks.
	_, asked := p.Getenv("VOLANT_JOB")
	if asked || opt.Report != "" || p.Config.String("VOLANT_REPORT") != "" {
		r.Explain, r.Inputs = r.Check, p.recording.Inputs(p.Project)
	}
	if opt.listing() {
		log = nil
	} else if err := p.AskPasswords(ctx, &r.Login, opt.ConnectOptions, opt.BecomeOptions); err != nil {
		return nil, err
	}
	if err := p.RegisterInputSecrets(ctx); err != nil {
		return nil, err
	}
	if err := p.LoadSecrets(ctx, opt.VaultOptions); err != nil {
		return nil, err
	}
	if r.Changes, err = p.recording.Changes(p.Project); err != nil {
		return nil, err
	}
	if err := p.trackPackages(&r); err != nil {
		return nil, err
	}
	prepare := p.Prepare
	if p.applying != nil {
		prepare = p.prepareApply
	}
	prepared, err := prepare(ctx, u, r, log)
	if p.Inventory != nil { // also after an error, so that the record has the run's mode and limit
		p.recording.Hosts(p.Project, u, &r, recordedCallback(p.stdoutCallback(opt), "default"))
	}
	if err == nil {
		prepared.Track(p.recording.Reads(p.Project, r.Check))
		prepared.Updates = p.updateCollector()
	}
	return prepared, err
}

// updateCollector returns nil unless the run's server asks for the updates of its hosts.
func (p *runner) updateCollector() *updatecheck.Collector {
	scope, ok := p.Getenv(record.UpdatesVariable)
	if !ok {
		return nil
	}
	_ = os.Unsetenv(record.UpdatesVariable) // a task may start volant
	return updatecheck.New(p.recording.Line, p.Masker, scope == record.UpdatesOfAll)
}

// playbooks lists or runs the playbooks, as the options say. log describes the run for
// its journal.
func (p *runner) playbooks(ctx context.Context, opt *playbookOptions, log *run.Journal) error {
	ctx = p.startProfile(ctx, opt.Profile)
	r := opt.request()
	r.Stdout, r.Stderr = p.Direct(), p.DirectError()
	r.Drained = p.leftDrained(&r)
	if err := p.trackDue(&r); err != nil {
		return err
	}
	prepared, err := p.prepare(ctx, opt, r, log)
	if err != nil {
		return err
	}
	defer prepared.Close()
	switch {
	case opt.ListHosts && !opt.SyntaxCheck:
		return p.listPlayHosts(ctx, prepared, opt)
	case opt.SyntaxCheck:
		if err := prepared.LoadHealth(ctx); err != nil {
			return err
		}
		return p.syntax(prepared.Loader, opt)
	case opt.listing():
		return p.list(prepared, opt)
	}
	if err := prepared.Check(ctx); err != nil {
		return err
	}
	p.python = &callbacks.Python{Args: opt.coreArgs()}
	ctx = p.python.Stoppable(ctx)
	return p.finish(log, func(more func(*events.Bus)) (*run.Summary, error) {
		defer p.python.Close(ctx)
		return prepared.Run(ctx, func(bus *events.Bus) error {
			err := p.addCallbacks(ctx, bus, p.stdoutCallback(opt), &callbacks.PlaybookRun{Playbook: opt.Playbook, Check: opt.Check})
			more(bus)
			return err
		})
	})
}

// listPlayHosts is --list-hosts.
func (p *runner) listPlayHosts(ctx context.Context, prepared *run.Prepared, opt *playbookOptions) (err error) {
	if path, _ := p.Getenv(jobenv.Inspect); path != "" {
		return p.inspect(ctx, prepared, path)
	}
	if _, probes := p.Getenv(jobenv.Probe); probes {
		err = p.listReachable(ctx, prepared)
	} else {
		err = p.list(prepared, opt)
	}
	if err != nil {
		return err
	}
	return p.listVariables(ctx, prepared, opt)
}

// listVariables prints the line that jobenv.ListVariables asks for.
func (p *runner) listVariables(ctx context.Context, prepared *run.Prepared, opt *playbookOptions) error {
	names, wanted, err := run.ListedNames(p.Surroundings, jobenv.ListVariables)
	if !wanted || err != nil {
		return err
	}
	listing, err := p.listingOf(ctx, prepared, opt, names)
	if err != nil {
		return err
	}
	text, err := json.Marshal(listing)
	if err != nil {
		return err
	}
	// The display would mask the text of a secret wherever it occurs, also in digests and ranges.
	_, err = fmt.Fprintf(p.Direct(), "%s%s\n", jobenv.ListingMark, text)
	return err
}

func (p *runner) listingOf(ctx context.Context, prepared *run.Prepared, opt *playbookOptions, names []string) (*record.Listing, error) {
	if !slices.Contains(names, record.EffectiveVariables) {
		return recording.Listing(p.Project, names)
	}

	books, err := p.listed(prepared.Loader, opt.Playbook)
	if err != nil {
		return nil, err
	}
	var plays []*playbook.Play
	for _, book := range books {
		plays = append(plays, book.Plays...)
	}
	return recording.EffectiveListing(ctx, p.Project, prepared, plays)
}

// listReachable is --list-hosts with jobenv.Probe. Each play connects to its hosts in its own way.
func (p *runner) listReachable(ctx context.Context, prepared *run.Prepared) error {
	prepared.Compile = compile.Options{OnlyPing: true}
	s, err := prepared.Run(ctx, func(*events.Bus) error { return nil })
	if err != nil {
		return err
	}
	hosts, err := p.Inventory.Select("all", "localhost")
	var names []string
	for _, h := range hosts {
		if s.Stats.Host(h.Name).Unreachable == 0 {
			names = append(names, h.Name)
		}
	}
	p.Display.Print(fmt.Sprintf("hosts (%d):\n%s", len(names), strings.Join(names, "\n")), "")
	return err
}

// syntax is --syntax-check.
func (p *runner) syntax(l *playbook.Loader, opt *playbookOptions) error {
	if _, err := p.listed(l, opt.Playbook); err != nil {
		return err
	}
	for _, f := range opt.Playbook {
		p.Display.Print("\nplaybook: "+f, "")
	}
	return nil
}

// listed loads playbooks that are not to be run.
func (p *runner) listed(l *playbook.Loader, names []string) ([]*playbook.Playbook, error) {
	books := make([]*playbook.Playbook, len(names))
	for i, name := range names {
		book, err := l.Load(name)
		if err != nil {
			return nil, err
		}
		p.Display.Verbose(2, fmt.Sprintf("%d plays in %s", len(book.Plays), name))
		for _, play := range book.Plays {
			if _, err := l.Finish(play); err != nil {
				return nil, err
			}
		}
		books[i] = book
	}
	return books, nil
}

// list is --list-hosts, --list-tasks and --list-tags.
func (p *runner) list(prepared *run.Prepared, opt *playbookOptions) error {
	l, copt := prepared.Loader, prepared.Compile
	show := compile.ListOptions{Hosts: opt.ListHosts, Tasks: opt.ListTasks, Tags: opt.ListTags}
	copt.Tags = show.ListTags(copt.Tags, copt.SkipTags)
	books, err := p.listed(l, opt.Playbook)
	if err != nil {
		return err
	}
	serial := false
	for i, book := range books {
		pieces, err := compile.List(l, opt.Playbook[i], book.Plays, copt, show, func(play *playbook.Play) ([]string, error) {
			serial = serial || len(play.Values.Serial) > 0
			hosts, err := p.Inventory.Select(play.Values.Hosts...)
			var out []string
			for _, h := range hosts {
				out = append(out, h.Name)
			}
			return out, err
		})
		if err != nil {
			return err
		}
		for _, text := range pieces {
			p.Display.Print(text, "")
		}
	}
	if _, wanted := p.Getenv(jobenv.MarkSerial); wanted && serial {
		p.Display.Print(jobenv.SerialMark, "")
	}
	return nil
}
