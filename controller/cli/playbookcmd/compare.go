package playbookcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/change/plan/redact"
	"volant/controller/cli"
	"volant/controller/cli/setupcmd"
	"volant/controller/engine/run"
	"volant/controller/inspect/compare"
	"volant/controller/project/compat"
	"volant/controller/project/config"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/plugins"
	"volant/controller/project/union"
	"volant/controller/report/callbacks"
	"volant/controller/report/events"
	"volant/internal/manual"
)

// CompareCommand is volant compare.
var CompareCommand = &cli.Command{
	Run: compareMain,
	Page: manual.Page{
		Summary: "compare what Volant and ansible-playbook would do",
		Text: []string{
			"Runs playbooks in check mode with Volant and with ansible-playbook (ansible-core 2.16 to 2.22). For each task and host, it compares the status, loop items, rendered arguments, file content, facts and registered results. The report has the file and line of each difference, and lists every task that could not be compared or that no run reached. Its last line counts the tasks that ran and were the same.",
			"The verdict is same only if every task that would run was compared. Otherwise it is incomplete, as with a command that check mode skips. Converged hosts let more tasks be compared.",
			"ansible-playbook uses your installed roles, collections and Python packages, and those of volant.lock only where none is installed. Known differences can be accepted in volant-compare.yml; the report shows the entry to add.",
			"No task changes a host: under both engines, tasks with check_mode: false are skipped unless they only read. Lookups, inventory scripts and plugins still run on the controller. A host continues after a failed task, so that later tasks are compared.",
			"Without --limit, one host is used for each distinct set of groups. No agent is installed, and the runs are not recorded.",
		},
		Environment: cli.ConfigEnvironment,
		Exit: []manual.Item{
			{Term: "0", Text: "Every task that would run was compared, and is the same or has an accepted difference."},
			{Term: "1", Text: "There is a difference."},
			{Term: "2", Text: "An error occurred, a host is unreachable, nothing could be compared, or the command was interrupted."},
			{Term: "3", Text: "The comparison is incomplete: nothing differs, but some tasks could not be compared. With --allow-incomplete, the exit code is 0."},
		},
		Examples: []manual.Item{
			{Term: "volant compare -i inventory site.yml", Text: "compare with the ansible-playbook on PATH"},
			{Term: "volant compare -i inventory site.yml --limit all --format markdown > report.md", Text: "compare every host, and write a report without values"},
			{Term: "volant compare -i inventory site.yml --ansible /opt/core-2.16/bin/ansible-playbook", Text: "compare with another installation"},
		},
		See: []string{"volant check", "volant playbook", "volant bench"},
	},
	Common: map[string][]string{
		"": {"--inventory", "--format", "--ansible", "--allow-incomplete", "--limit", "--tags", "--extra-vars", "--become", "--ask-vault-password", "--verbose"},
	},
	Grammar: planGrammar(), Deprecated: Command.Deprecated,
}

// compareOptions are the options of playbook that make sense for a comparison, and its own.
type compareOptions struct {
	Format  string `enum:"text,markdown,json" default:"text" help:"Output format: text, markdown or json. Only text shows values."`
	Ansible string `placeholder:"PATH" help:"The ansible-playbook to compare with. Default: the one on PATH, or else that of the ansible-core that Volant uses."`

	AllowIncomplete bool `help:"Exit with 0 if some tasks could not be compared. Differences and errors still fail."`
	RunReadOnly     bool `help:"Also run the commands that have changed_when: false and are known to only read."`

	cli.VerbosityOptions
	cli.InventoryOptions
	cli.RunOptions
	cli.VaultOptions   `group:"Vault options"`
	cli.ConnectOptions `group:"Connection options"`
	cli.BecomeOptions  `group:"Privilege escalation options"`

	Unsupported   string   `enum:"refuse,warn," default:"" help:"How to handle unsupported features: refuse or warn."`
	Tags          []string `short:"t" sep:"none" help:"Only compare plays and tasks with these tags."`
	SkipTags      []string `sep:"none" help:"Only compare plays and tasks without these tags."`
	ForceHandlers bool     `help:"Run handlers even if a task fails."`
	StartAtTask   string   `help:"Start at the task with this name."`
	Playbook      []string `arg:"" optional:"" help:"Playbooks to compare, in order."`
}

// playbook returns the options of the check runs.
func (opt *compareOptions) playbook() *playbookOptions {
	book := &playbookOptions{
		InventoryOptions: opt.InventoryOptions, RunOptions: opt.RunOptions, VaultOptions: opt.VaultOptions, ConnectOptions: opt.ConnectOptions,
		BecomeOptions: opt.BecomeOptions, ownOptions: ownOptions{Unsupported: opt.Unsupported},
		Tags: opt.Tags, SkipTags: opt.SkipTags, ForceHandlers: opt.ForceHandlers, StartAtTask: opt.StartAtTask, Playbook: opt.Playbook,
	}
	book.Check, book.Diff = true, true
	return book
}

// comparer makes the runs of volant compare.
type comparer struct {
	*runner
	book    *playbookOptions
	request run.Request
	modules *union.Union
	omitted []string // the hosts that are not in the sample
	// representatives are the hosts that stand for those.
	representatives map[string]bool
	sampled         bool
	outline         *compare.Outline // of the first run
	sources         *compare.Sources // nil without a lock
	// environ and path are the environment and its PATH before a lock has changed them.
	environ []string
	path    string
	// cachePlugin is the configured fact cache, which the runs do not use.
	cachePlugin string
}

// compareCodes are the exit codes by verdict.
var compareCodes = map[string]int{compare.VerdictSame: 0, compare.VerdictDifferent: 1, compare.VerdictError: 2, compare.VerdictIncomplete: 3}

// compareMain is the command `volant compare`.
func compareMain(ctx context.Context, p *cli.Process, args []string) error {
	failure := compare.VerdictError // also that of any error without a report
	p.ExitCode = func(code int) int {
		if code == 0 {
			return 0
		}
		return compareCodes[failure]
	}
	var opt compareOptions
	if err := cli.Parse(p, &opt, "Compare what Volant and ansible-playbook would do.", args); err != nil {
		return err
	}
	if opt.ListHosts {
		return cli.UsageError("--list-hosts cannot be used with volant compare")
	}
	stdout := p.Stdout
	p.Stdout, p.Color = p.Stderr, false
	c, err := newComparer(p, opt.playbook())
	if err != nil {
		return err
	}
	c.request.CompareReadOnly = opt.RunReadOnly
	report, err := c.compare(ctx, opt.Ansible)
	if err != nil {
		return err
	}
	switch opt.Format {
	case "json":
		err = report.WriteJSON(stdout)
	case "markdown":
		err = report.WriteMarkdown(stdout, opt.Verbose > 0)
	default:
		err = report.WriteText(stdout, opt.Verbose > 0)
	}
	allowed := opt.AllowIncomplete && report.Verdict == compare.VerdictIncomplete
	if err != nil || report.Verdict == compare.VerdictSame || allowed {
		return err
	}
	failure = report.Verdict
	return &cli.Exit{Code: run.CodeError}
}

// compareEnvironment keeps one run from affecting the hosts or the next run. It is set in the
// process, so that tasks on the controller have the same environment under both engines.
var compareEnvironment = map[string]string{
	"VOLANT_STRICT_CHECK": "true", "VOLANT_KEEP_CONNECTIONS": "no", "VOLANT_KEEP_BECOME": "no", "VOLANT_AGENT_UPGRADE": "manual",
	"ANSIBLE_CACHE_PLUGIN": "memory", "ANSIBLE_RETRY_FILES_ENABLED": "false", "ANSIBLE_KEEP_REMOTE_FILES": "false", "ANSIBLE_NOCOLOR": "true",
	// ansible-playbook would write vaulted arguments of modules to the hosts' logs.
	"ANSIBLE_NO_TARGET_SYSLOG": "true",
}

// newComparer loads the configuration.
func newComparer(p *cli.Process, book *playbookOptions) (*comparer, error) {
	configured := config.Salvage(config.Source{Getenv: p.Getenv, Dir: p.Dir, Home: p.Home}) // Configure reports errors
	cachePlugin := configured.String("CACHE_PLUGIN")
	for name, v := range compareEnvironment {
		if err := os.Setenv(name, v); err != nil {
			return nil, err
		}
	}
	environ := os.Environ()
	path, _ := p.Getenv("PATH")
	s, err := cli.Configure(p, 0)
	if err != nil {
		return nil, err
	}
	if s.Config.String("VOLANT_AGENT") != "none" {
		s.Config.Override("VOLANT_AGENT", "transient", "volant compare")
	}
	if v, err := s.Config.Value(*config.PluginOption("shell", "sh", "remote_tmp")); err == nil && v.IsDefault() {
		if err := os.Setenv("ANSIBLE_REMOTE_TMP", "/tmp"); err != nil { // the default directory would be created and left
			return nil, err
		}
	}
	s.Ask.Line, s.Ask.Input, s.Ask.Keys = nil, nil, nil // ansible-playbook cannot prompt either
	return &comparer{runner: &runner{Session: s}, book: book, request: book.request(), environ: environ, path: path, cachePlugin: cachePlugin}, nil
}

// factCache returns the cache that real runs would read, or nil.
func (c *comparer) factCache() *compare.FactCache {
	name := strings.TrimPrefix(strings.TrimPrefix(c.cachePlugin, "ansible.builtin."), "ansible.legacy.")
	if name == "" || name == "memory" || c.book.FlushCache {
		return nil
	}
	cache := &compare.FactCache{Smart: c.Config.String("DEFAULT_GATHERING") == "smart"}
	if name == "jsonfile" {
		cache.Read = c.CachedFacts
	}
	return cache
}

// compare runs Volant, then ansible-playbook, and Volant again if they differ.
func (c *comparer) compare(ctx context.Context, program string) (*compare.Report, error) {
	core, err := c.reference(program)
	if err != nil {
		return nil, err
	}
	accept, err := c.acceptFile()
	if err != nil {
		return nil, err
	}
	if err := c.load(ctx); err != nil {
		return nil, err
	}
	if c.Lock != "" {
		links, err := os.MkdirTemp("", "volant-compare-links-")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(links) //nolint:errcheck // it holds only links
		if core, err = c.useInstalled(ctx, core, links); err != nil {
			return nil, err
		}
	}
	secrets := redact.New(c.Masker, "\x00").Task("", nil) // no value is unknown here
	in := compare.Input{Core: core.Version, Behavior: c.Config.Behavior, Dir: c.Project.Dir, Mask: secrets.Message}
	in.Selected = len(c.book.Tags)+len(c.book.SkipTags) > 0 || c.book.StartAtTask != ""
	in.Accept, in.Sources, in.Environment = accept, c.sources, c.EnvironmentDir
	in.Cache, in.Secrets = c.factCache(), compare.NewSecrets()
	c.request.CompareValues = in.Secrets
	in.Natives = c.Config.Bool("VOLANT_FAST_PATHS")
	if c.modules != nil {
		in.Modules = c.modules.Core().Version
	}
	in.Volant = c.record(ctx, "Volant", 0, c.runVolant)
	if in.Volant.Len() == 0 && in.Volant.Err != nil {
		return nil, in.Volant.Err
	}
	in.Omitted, in.Representatives, in.Outline = len(c.omitted), c.representatives, c.outline
	if in.Unconverged = in.Volant.Unconverged(); in.Unconverged > 0 {
		c.Display.Print(compare.UnconvergedNotice(in.Unconverged), "")
	}
	in.Ansible = c.record(ctx, "ansible-playbook "+core.Version, in.Volant.Len(), c.ansible(core, in.Volant).Run)
	report := compare.Compare(in)
	if report.Verdict == compare.VerdictDifferent || ctx.Err() != nil {
		again := c.record(ctx, "Volant again, to find values that vary", in.Volant.Len(), c.runVolant)
		if in.Interrupted = ctx.Err() != nil; !in.Interrupted {
			in.Again = again
		}
		report = compare.Compare(in)
	}
	for _, r := range []*compare.Run{in.Volant, in.Ansible} {
		if r.Err != nil && !errors.Is(r.Err, context.Canceled) {
			c.ShowError(errors.New(c.Masker.Hide(r.Err.Error())))
		}
	}
	return report, nil
}

// reference finds the ansible-core to compare with.
func (c *comparer) reference(program string) (core *union.Core, err error) {
	if program != "" {
		core, err = union.CoreOfProgram(c.Absolute(program))
	} else {
		core, err = c.UsersCoreOn(c.path)
	}
	if err != nil {
		return nil, fmt.Errorf("there is no ansible-playbook to compare with; specify one with --ansible: %w", err)
	}
	if !compat.Comparable(core.Version) {
		return nil, fmt.Errorf("cannot hold ansible-core %s to check mode; volant compare requires 2.16 to %s", core.Version, compat.Newest())
	}
	return core, nil
}

// acceptFile reads the accepted differences from the working directory, or else from that of
// ansible.cfg.
func (c *comparer) acceptFile() (*compare.AcceptFile, error) {
	dirs := []string{c.Project.Dir}
	if c.Config.File != "" {
		dirs = append(dirs, filepath.Dir(c.Absolute(c.Config.File)))
	}
	return compare.ReadAcceptFile(dirs...)
}

// useInstalled returns core with the environment in which it runs as it would without the project's
// lock. The lock only supplies the roles and collections that are not installed, through links.
func (c *comparer) useInstalled(ctx context.Context, core *union.Core, links string) (*union.Core, error) {
	search, err := plugins.SearchPathsOf(ctx, core, c.Project.Dir, c.environ)
	if err != nil {
		return nil, err
	}
	locked := filepath.Dir(filepath.Dir(core.Python)) == c.EnvironmentDir
	c.sources, err = compare.FindSources(compare.SourceOptions{
		Environment: c.EnvironmentDir, LockedCore: locked, Search: search, PlaybookDirs: c.PlaybookDirs(c.book.Playbook), Links: links,
		OwnCore: c.UsersCoreSetting() != "",
	})
	if err != nil {
		return nil, err
	}
	var path []string
	if !locked {
		path = []string{"PATH=" + c.path}
	}
	own := *core
	own.Environ = slices.Concat(path, core.Environ, c.sources.Environ())
	return &own, nil
}

// load finds the modules and reads the passwords, once for all runs.
func (c *comparer) load(ctx context.Context) (err error) {
	if err := c.forksGiven(c.book.RunOptions); err != nil {
		return err
	}
	for _, name := range c.book.Playbook {
		if err := findPlaybook(c.runner, name); err != nil {
			return err
		}
	}
	c.modules, err = setupcmd.FindModules(ctx, c.Session, true, c.book.ModulePath, c.PlaybookDirs(c.book.Playbook)...)
	if err != nil {
		return err
	}
	if err := c.AskPasswords(ctx, &c.request.Login, c.book.ConnectOptions, c.book.BecomeOptions); err != nil {
		return err
	}
	if err := c.RegisterInputSecrets(ctx); err != nil {
		return err
	}
	if err := c.LoadSecrets(ctx, c.book.VaultOptions); err != nil {
		return err
	}
	c.Files.NumberJSON = true
	return nil
}

// progressInterval is the time between lines of progress where standard error is not a terminal.
const progressInterval = 10 * time.Second

// record makes one run and shows its progress. expected is the number of its results, if that is known.
func (c *comparer) record(ctx context.Context, engine string, expected int, do func(context.Context, *compare.Run) error) *compare.Run {
	r := compare.NewRun()
	r.Interrupt, r.Sources = ctx.Done(), c.sources
	if r.Err = ctx.Err(); r.Err != nil {
		return r
	}
	c.Display.Print("Checking with "+engine, "")
	terminal := cli.FileOf(c.Stderr) != nil && cli.IsTerminal(cli.FileOf(c.Stderr))
	shown := time.Now()
	r.Progress = func(results int) {
		line := fmt.Sprintf("  %d results", results)
		if results <= expected {
			line = fmt.Sprintf("  %d of %d results", results, expected)
		}
		if terminal {
			c.Display.Progress(line)
		} else if time.Since(shown) >= progressInterval {
			shown = time.Now()
			c.Display.Print(line, "")
		}
	}
	r.Err = do(ctx, r)
	if ctx.Err() != nil {
		r.Err, r.Stopped = ctx.Err(), nil
	}
	if terminal {
		c.Display.Progress("")
	}
	return r
}

func (c *comparer) runVolant(ctx context.Context, into *compare.Run) error {
	c.NewEngine()
	c.CommandLine = c.book.coreArgs()
	r := c.request
	r.Compare = into.Add
	prepared, err := c.Prepare(ctx, c.modules, r, nil)
	if err != nil {
		return err
	}
	defer prepared.Close()
	if !c.sampled {
		c.sampled = true
		if err := prepared.Check(ctx); err != nil {
			return err
		}
		if err := c.sample(prepared.Loader); err != nil {
			return err
		}
	}
	c.Inventory.Omit(c.omitted)
	trace := compare.NewTrace()
	prepared.Compile.Included = trace.Included
	if c.outline == nil {
		defer func() {
			c.outline = trace.Outline(into, prepared.Loader, c.book.Playbook, prepared.Compile, c.book.StartAtTask != "")
		}()
	}
	python := &callbacks.Python{Args: c.book.coreArgs()}
	defer python.Close(ctx)
	summary, err := prepared.Run(ctx, func(bus *events.Bus) error {
		bus.Add(trace)
		return c.Callbacks().AddSetters(ctx, bus, c.shown(), python)
	})
	if err != nil {
		return err
	}
	if summary.Code == run.CodeError {
		return errors.New("the run of Volant ended early; run volant playbook --check for the cause")
	}
	for _, host := range summary.Stats.Hosts() {
		if summary.Stats.Host(host).Failed > 0 { // failed tasks count as ignored
			into.Stopped = append(into.Stopped, host)
		}
	}
	return nil
}

func (c *comparer) shown() *callbacks.PlaybookRun {
	return &callbacks.PlaybookRun{Playbook: c.book.Playbook, Check: true}
}

// sample omits the hosts whose groups and plays are those of an earlier host, unless there is a limit.
func (c *comparer) sample(l *playbook.Loader) error {
	if c.Inventory.Limited() {
		return nil
	}
	var names []string
	plays := map[string]string{}
	for i, name := range c.book.Playbook {
		book, err := l.Load(name)
		if err != nil {
			return err
		}
		for j, play := range book.Plays {
			values, err := l.Finish(play)
			if err != nil { // its hosts may depend on earlier plays, so all are compared; the run reports real errors
				return nil //nolint:nilerr // see above
			}
			hosts, _ := c.Inventory.Match(values.Hosts...)
			for _, h := range hosts {
				if plays[h.Name] == "" {
					names = append(names, h.Name)
				}
				plays[h.Name] += fmt.Sprint(i, ".", j, " ")
			}
		}
	}
	first := map[string]string{} // by kind
	c.representatives = map[string]bool{}
	for _, name := range names {
		parts := []string{plays[name]}
		for _, g := range c.Inventory.Seen(name).SortedGroups() {
			parts = append(parts, g.Name)
		}
		kind := strings.Join(parts, "\x00")
		if first[kind] == "" {
			first[kind] = name
			continue
		}
		c.omitted = append(c.omitted, name)
		c.representatives[first[kind]] = true
	}
	return nil
}

func (c *comparer) ansible(core *union.Core, volant *compare.Run) *compare.Ansible {
	python, _ := c.Callbacks().InPython("default", c.shown())
	setters := slices.Clone(python.Setters)
	for i, file := range setters {
		if resolved, err := filepath.EvalSymlinks(file); err == nil {
			setters[i] = resolved
		}
	}
	return &compare.Ansible{
		Core: core, Dir: c.Project.Dir, Arguments: c.book.coreArgs(), Playbooks: len(c.book.Playbook), Volant: volant,
		OmittedHosts: c.omitted, Callbacks: setters, Vault: c.Vault.Secrets(), Password: c.request.Login.Password, BecomePassword: c.request.Login.BecomePassword,
		RunReadOnly: c.request.CompareReadOnly,
	}
}
