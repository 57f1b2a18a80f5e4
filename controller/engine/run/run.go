package run

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"sync"
	"time"

	"volant/controller/change"
	"volant/controller/change/plan"
	"volant/controller/engine/health"
	"volant/controller/engine/resume"
	"volant/controller/engine/resume/journal"
	"volant/controller/engine/strategy"
	"volant/controller/engine/task"
	"volant/controller/engine/updatecheck"
	"volant/controller/link/reach"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/project/union"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/jobenv"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
	"volant/internal/throttle"
	"volant/stage"
)

// Request says what to run, on which hosts, and how.
type Request struct {
	Playbooks []string // one after the other
	Task      *Task    // instead of playbooks

	Inventory  []string // files, directories or comma separated hosts; none: as configured
	Limit      string
	FlushCache bool // forget cached facts first
	ExtraVars  []string
	ModulePath []string

	Login         reach.Login
	Check, Diff   bool
	Forks         int // hosts worked on at once; 0: as configured
	Tags          []string
	SkipTags      []string
	ForceHandlers bool
	StartAt       string          // name of the task to start at
	Step          bool            // ask before each task
	Explain       bool            // ask hosts who changed what check mode would change back
	Inputs        *Inputs         // nil: outcomes carry no digest of their input
	Changes       *change.Tracker // nil: changes are not recorded and cannot be undone
	Plan          plan.Hook       // nil: the run neither makes nor applies a plan
	Hold          *plan.Hold      // nil: the run applies no plan
	Ledger        *plan.Ledger    // nil: due handlers are not tracked
	Unsupported   string          // what to do about statements that cannot run: refuse, warn or "" as configured

	// HealthHelp has, by step, the advice for a playbook of Health that cannot run.
	HealthHelp map[record.HealthStep]string

	// Packages is task.Shared.Packages. RecordVersions receives the versions that it fixes.
	Packages       *Packages
	RecordVersions func(record.Line)

	// Compare is task.Shared.Compare.
	Compare func(record *value.Dict)
	// CompareReadOnly is task.Shared.CompareReadOnly.
	CompareReadOnly bool
	// CompareValues is task.Shared.CompareValues.
	CompareValues template.ValueWatcher

	// RevertOnLockout is how long a changed host waits for a new login before it undoes the run; 0: it does not.
	RevertOnLockout time.Duration

	// Health are the playbooks around each batch of a play. A Task has none; see PrepareHealth.
	Health health.Playbooks
	// Drained are the hosts that earlier runs have left drained.
	Drained []string

	// Stdout and Stderr are those that callbacks in Python will get; nil if the command has no callbacks.
	Stdout, Stderr io.Writer
}

// Summary is how a run ended.
type Summary struct {
	Code  int
	Stats *events.Stats
	// Resumable reports whether the run was interrupted and can be resumed.
	Resumable bool
}

// Prepared is a run that has its inventory and variables, but no connections yet.
type Prepared struct {
	Loader  *playbook.Loader
	Names   *compile.Catalog
	Compile compile.Options
	// Updates, unless nil, asks the hosts about their updates after the last task.
	Updates *updatecheck.Collector

	project *Project
	request Request
	login   *reach.Login
	modules *union.Union // nil: there is no ansible-core
	store   *vars.Store
	journal *Journal
	end     func()
	task    *taskPlay        // of Request.Task
	health  *strategy.Health // nil without those steps, and before Check

	prefetch sync.WaitGroup

	closeSSHAgent func() // nil without the setting ssh_agent
}

// Prepare reads the inventory and the variables, and prepares the loading of playbooks.
// Call Secrets before. u finds modules, nil if there is no ansible-core. j is the
// journal to write, nil for none. The caller closes the result.
func (p *Project) Prepare(ctx context.Context, u *union.Union, r Request, j *Journal) (*Prepared, error) {
	if err := r.checkLockout(); err != nil {
		return nil, err
	}
	if _, err := TransferLimit(p.Config); err != nil {
		return nil, err
	}
	dirs := p.PlaybookDirs(r.Playbooks)
	out := &Prepared{project: p, request: r, login: p.Login(r.Login), modules: u, journal: j}
	if err := out.openSSHAgent(ctx); err != nil {
		return nil, err
	}
	if out.journal == nil {
		out.journal = &Journal{}
	} else if j.kept(p) {
		others := p.Files.Seen
		p.Files.Seen = func(path string, data []byte) {
			if others != nil {
				others(path, data)
			}
			j.seen(path, data)
		}
	}
	if u != nil && j != nil {
		out.prefetch.Go(u.Prefetch) // Close waits for it
	}
	out.Names, out.end = p.Names(u, dirs...)
	if p.plugins != nil && j != nil {
		remember, end := p.plugins.StartEarly(r.Playbooks, r.Stdout, r.Stderr), out.end
		out.end = func() {
			remember()
			end()
		}
	}
	for _, d := range dirs {
		out.Names.AddDir(d)
	}
	if err := out.gather(ctx); err != nil {
		out.Close()
		return nil, err
	}
	return out, nil
}

// gather reads the inventory and makes the variables.
func (r *Prepared) gather(ctx context.Context) error {
	defer stopwatch.Begin(ctx, stopwatch.Load, "inventory").End()
	p, q := r.project, &r.request
	if err := p.Gather(ctx, q.ExtraVars, q.Inventory, "", q.FlushCache); err != nil {
		return err
	}
	if err := p.Limit(q.Limit, "all"); err != nil {
		return err
	}
	if err := r.readVisibleHosts(); err != nil {
		return err
	}
	r.Compile = compile.Options{
		Tags: TagList(p.Config.Strings("TAGS_RUN"), q.Tags), SkipTags: TagList(p.Config.Strings("TAGS_SKIP"), q.SkipTags),
		ForceHandlers: q.ForceHandlers || p.Config.Bool("DEFAULT_FORCE_HANDLERS"),
	}
	store := p.StoreOptions(ctx, filepath.Dir(p.Absolute(q.Playbooks[0])), p.runVars(q, r.Compile.Tags, r.Compile.SkipTags))
	store.CacheOnlyGathered = q.Plan != nil && q.Check
	r.store = vars.New(store)
	p.store = r.store
	if q.FlushCache {
		p.forget(r.store)
	}
	r.Loader = p.Loader(ctx, r.store, r.Names)
	p.warnSmartTransport()
	return nil
}

// Close ends what Prepare started.
func (r *Prepared) Close() {
	if r.closeSSHAgent != nil {
		defer r.closeSSHAgent()
	}
	r.end()
	r.prefetch.Wait()
	if r.modules != nil {
		_ = r.modules.Save() // a cache that cannot be kept costs time only
	}
}

// Check reports the parts of the playbooks that cannot run here. It also applies
// jobenv.VisibleHosts, which depends on the hosts of the plays.
func (r *Prepared) Check(ctx context.Context) error {
	defer stopwatch.Begin(ctx, stopwatch.Load, "preflight").End()
	if err := r.preflight(ctx); err != nil {
		return err
	}
	return r.LoadHealth(ctx)
}

// Run loads and runs the playbooks. It calls listen once, after the first playbook was
// loaded, to add the callbacks: a playbook that cannot be loaded gives an error and no
// events.
func (r *Prepared) Run(ctx context.Context, listen func(*events.Bus) error) (*Summary, error) {
	defer stopwatch.Begin(ctx, stopwatch.Load, "journal").End()
	playbooks := r.request.Playbooks
	if r.request.Plan == nil && r.request.Compare == nil { // a resumed run would neither make nor follow the plan, nor compare
		if err := r.journal.begin(r.project, playbooks); err != nil {
			return nil, err
		}
	}
	bus, end := r.project.newBus()
	defer end()
	heard := false
	load := func(i int) (*playbook.Playbook, error) {
		defer stopwatch.Begin(ctx, stopwatch.Load, "playbooks").End()
		book, err := r.Loader.Load(playbooks[i])
		if err != nil || heard {
			return book, err
		}
		heard = true
		err = listen(bus)
		bus.Add(r.journal)
		return book, err
	}
	return r.drive(ctx, bus, filepath.Dir(r.project.Absolute(playbooks[0])), func(ctx context.Context, runner *strategy.Runner) (int, error) {
		return runner.Run(ctx, load, len(playbooks))
	})
}

// drive connects the packages that a run needs, and calls do with its runner.
func (r *Prepared) drive(ctx context.Context, bus *events.Bus, dir string, do func(context.Context, *strategy.Runner) (code int, err error)) (*Summary, error) {
	p, q, j := r.project, &r.request, r.journal
	bus.Watch = stopwatch.From(ctx)
	defer stopwatch.Begin(ctx, stopwatch.Schedule, "").End()
	tr, err := p.acquireLinks(dir, j)
	if err != nil {
		return nil, errors.Join(err, j.w.Close())
	}
	release := sync.OnceFunc(func() { p.releaseLinks(ctx, tr) })
	defer release()
	ctx = throttle.With(ctx, tr.limit)
	opt := strategy.Options{
		Shared: task.Shared{
			Config: p.Config, Store: r.store, Engine: p.Engine, Loader: r.Loader, Names: r.Names, Actions: p.foreignAction, Elsewhere: p.elsewhere(), Files: p.Files,
			Bus: bus, Transport: tr, Fallbacks: tr.fleet, Lease: p.Lease, Modules: modulesOf(r.modules), Login: *r.login, Becomes: Becomes, Log: p.debugLog(),
			Check: q.Check, Diff: q.Diff || p.Config.Bool("DIFF_ALWAYS"), Verbosity: p.Display.Verbosity, Keys: p.Ask.Keys, Home: p.Home, Masker: p.Masker, Read: p.Read, Explain: q.Explain,
			TmpDir: p.Config.String("DEFAULT_LOCAL_TMP"),
			Inputs: q.Inputs, Changes: q.Changes, Plan: q.Plan, Hold: q.Hold, Packages: q.Packages, Behavior: p.Config.Behavior, Compare: q.Compare,
			CompareReadOnly: q.CompareReadOnly, CompareValues: q.CompareValues, Warn: func(text string) { p.tell().Warning(errors.New(text)) },
		},
		Resume:  resume.Options{Journal: j.w, Past: j.past, Unpack: journal.Unpacker{Decrypt: p.Vault.DecryptString}, BootID: stage.BootID(), Masker: p.Masker},
		Compile: r.Compile, FewHosts: p.FewHosts, WaitForRoom: tr.fleet.WaitForRoom, ExpectHosts: tr.fleet.Expect,
		Forks: p.forks(q), StartAt: q.StartAt, Step: q.Step, Prompt: p.Ask.Line, Line: p.Ask.Input, Ledger: q.Ledger, Playbooks: q.Playbooks,
	}
	opt.Unwritable = unwritable(q.Changes, j)
	converge, _ := p.Getenv(jobenv.Converge)
	opt.GuardRunOnce = converge == jobenv.ConvergeGuard || (rollsBack(p) && q.Plan == nil)
	opt.RollsBack = rollsBack(p)
	partial, _ := p.Getenv(jobenv.Partial)
	opt.Partial = jobenv.PartialKind(partial)
	opt.JobLimit, _ = p.Getenv(jobenv.JobLimit)
	_, opt.Slice = p.Getenv(jobenv.Slice)
	_, opt.AutomaticLimit = p.Getenv(jobenv.AutomaticLimit)
	opt.AutomaticLimit = opt.AutomaticLimit || opt.Slice
	opt.FindOffline = p.HostsComeAndGo() && (q.Hold == nil || q.Check) // an apply has reached its hosts in its check
	if r.modules != nil {
		opt.CoreVersion = r.modules.Core().Version
	}
	if p.plugins != nil {
		opt.BecomePlugins, opt.Disconnect, opt.PluginTask = p.plugins, p.plugins.Disconnect, p.plugins.Task
	}
	defer serveKey(&opt.Login)()
	have := p.Have(r.Names)
	have.Dirs = append(have.Dirs, dir)
	opt.StandInPython = sync.OnceValues(p.standInPython)
	opt.StrategyBase, opt.ConnectionPlugins = have.StrategyBase, &compile.ConnectionPlugins{Have: have}
	if r.task != nil {
		opt.Excerpt, opt.Internal, opt.Batches = r.task.shown, q.Task.Action, q.Task.Batches
	}
	opt.Lockout = r.keeper(tr.fleet)
	saveRequests := r.readAhead(&opt)
	register := r.watch(&opt)
	endPackages := r.beginPackages(ctx, tr)
	opt.Updates = r.Updates
	if !q.Check {
		opt.Health = r.health
	}
	runner := strategy.New(opt)
	code, err := do(ctx, runner)
	defer stopwatch.Begin(ctx, stopwatch.Finish, "").End()
	register(ctx, runner, err)
	endPackages(code == 0 && err == nil)
	if r.Updates != nil {
		r.Updates.Collect(ctx)
	}
	j.w.Sync() // before agents are told to forget
	release()
	saveRequests()
	if used, dropped := opt.Ahead.Counts(); used+dropped > 0 {
		bus.Event(events.ReadAhead{Used: used, Dropped: dropped})
	}
	stats := runner.Stats()
	return &Summary{Code: code, Stats: stats, Resumable: j.end(p, code, err, stats)}, err
}

// modulesOf keeps a nil union from becoming an interface that is not nil.
func modulesOf(u *union.Union) task.Modules {
	if u == nil {
		return nil
	}
	return u
}

// forks returns the number of forks if the operator has set it, or 0.
func (p *Project) forks(r *Request) int {
	switch {
	case r.Forks != 0:
		return r.Forks
	case p.Config.IsSet("DEFAULT_FORKS"):
		return p.Config.Int("DEFAULT_FORKS")
	}
	return 0
}

// Inputs configures the digests of what tasks are given.
type Inputs = task.Inputs
