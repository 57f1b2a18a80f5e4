package run

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/engine/health"
	"volant/controller/engine/strategy"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/project/union"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/jobenv"
)

// healthIDs keeps the tasks of Request.Health apart from those of the run's playbooks.
const healthIDs = 1 << 30

// LoadHealth loads the playbooks of Request.Health, and refuses those that could not run. Check
// calls it.
func (r *Prepared) LoadHealth(ctx context.Context) error {
	if _, baseline := r.project.Getenv(jobenv.Baseline); !baseline && !r.request.Health.Any() {
		return nil
	}
	return r.loadHealth(ctx, filepath.Dir(r.project.Absolute(r.request.Playbooks[0])))
}

func (r *Prepared) loadHealth(ctx context.Context, dir string) error {
	p, q := r.project, &r.request
	if err := q.Health.Check(); err != nil {
		return err
	}
	// In the run's variables, a registered result could change what a plan allows.
	options := p.StoreOptions(ctx, dir, p.RunVars(q))
	options.CacheOnlyGathered = true
	h := strategy.NewHealth(vars.New(options), r.outOfService())
	h.Drained, h.LastHostHelp = q.Drained, r.lastHostHelp()
	h.Loader = p.Loader(ctx, h.Store, r.Names)
	h.Loader.StartIDsAfter(healthIDs)
	if q.Changes != nil {
		h.Record = q.Changes.Recorder().Health
	}

	for _, step := range record.PlaybookSteps {
		path := q.Health.Path(step)
		if path == "" {
			continue
		}
		book, err := r.loadStep(ctx, h, path)
		if err != nil {
			msg := fmt.Sprintf("Nothing was changed, because the %s playbook cannot run.", step)
			return &usererr.Error{Kind: usererr.KindOf(err), Msg: msg, Help: q.HealthHelp[step], Cause: err}
		}
		h.Books[step] = book
	}
	r.health = h
	return checkUndrain(h)
}

// outOfService returns the hosts that do not serve. A server also knows those of its other jobs.
func (r *Prepared) outOfService() []string {
	if names, isGiven := r.project.Getenv(jobenv.OutOfService); isGiven {
		return jobenv.HostNames(names)
	}
	return r.request.Drained
}

// lastHostHelp returns strategy.Health.LastHostHelp.
func (r *Prepared) lastHostHelp() string {
	if _, isJob := r.project.Getenv(jobenv.OutOfService); isJob {
		return "Return another host to service first. To roll back hosts while they serve, use volant rollback --no-drain, or choose that in the form."
	}
	return "Return another host to service first. To change hosts while they serve, leave out --drain and --undrain."
}

// loadStep loads one playbook, and finds the errors that would otherwise show after a change.
func (r *Prepared) loadStep(ctx context.Context, h *strategy.Health, path string) (*playbook.Playbook, error) {
	p := r.project
	book, err := h.Loader.Load(path)
	if err != nil {
		return nil, err
	}
	matches := false
	for _, play := range book.Plays {
		values, err := h.Loader.Finish(play)
		if err != nil {
			return nil, err
		}
		if _, err := compile.Compile(h.Loader, play, compile.Options{}); err != nil {
			return nil, err
		}
		hosts, err := p.Inventory.Match(values.Hosts...)
		if err != nil {
			return nil, err
		}
		matches = matches || slices.ContainsFunc(hosts, func(host *inventory.Host) bool { return !host.Implicit })
	}
	if !matches { // after a typo in hosts, a broken host would be undrained without a test
		return nil, &usererr.Error{Msg: "The plays of " + path + " select no host of the inventory."}
	}

	support := p.RequiredPlugins(ctx, r.Names, p.Inventory, h.Store.WithoutPlugins(), r.login)
	support.Dirs = []string{book.Dir}
	hasHosts := func(play *playbook.Play) bool { return len(p.Inventory.Peek(play.Values.Hosts...)) > 0 }
	warn := cmp.Or(r.request.Unsupported, p.Config.String("VOLANT_UNSUPPORTED")) == "warn"
	return book, compile.Report(compile.Check(h.Loader, book.Plays, compile.Options{}, support, hasHosts), warn, p.tell())
}

// checkUndrain refuses playbooks that would drain a host for good.
func checkUndrain(h *strategy.Health) error {
	drained, err := h.Selected(record.StepDrain)
	if err != nil {
		return err
	}
	undrained, err := h.Selected(record.StepUndrain)
	if err != nil {
		return err
	}
	maps.DeleteFunc(drained, func(host string, _ bool) bool { return undrained[host] })
	if len(drained) == 0 {
		return nil
	}
	names := strings.Join(slices.Sorted(maps.Keys(drained)), ", ")
	return &usererr.Error{Msg: "Nothing was changed, because the drain playbook selects hosts that the undrain playbook does not: " + names + "."}
}

// Health runs the playbooks of Request.Health by themselves, for a command without plays.
type Health struct {
	prepared *Prepared
	dir      string
}

// PrepareHealth loads and checks r.Health, once the inventory is read. u finds modules, and is nil
// without ansible-core. dir stands for the directory of the run's playbook. The caller closes the
// result.
func (p *Project) PrepareHealth(ctx context.Context, u *union.Union, r Request, dir string) (*Health, error) {
	r.Task, r.Changes, r.RevertOnLockout = &Task{}, nil, 0
	out := &Prepared{project: p, request: r, login: p.Login(r.Login), modules: u, journal: &Journal{}, task: &taskPlay{}}
	if err := out.openSSHAgent(ctx); err != nil {
		return nil, err
	}
	out.Names, out.end = p.Names(u, dir)
	if err := out.loadHealth(ctx, dir); err != nil {
		out.Close()
		return nil, err
	}
	out.store, out.Loader = out.health.Store, out.health.Loader
	return &Health{out, dir}, nil
}

// Close ends what PrepareHealth started.
func (h *Health) Close() { h.prepared.Close() }

// Selected returns those of the hosts that the playbook of a step selects.
func (h *Health) Selected(step record.HealthStep, hosts []string) ([]string, error) {
	selected, err := h.prepared.health.Selected(step)
	return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return !selected[host] }), err
}

// Run runs the playbook of a step on those of the hosts that it selects, and returns their
// verdicts, also with an error. It does not record them, and does nothing in check mode. listen
// adds the callbacks, and may be nil. No other run of the project may be in progress.
func (h *Health) Run(ctx context.Context, step record.HealthStep, hosts []string, listen func(*events.Bus)) (verdicts []record.Health, err error) {
	r := h.prepared
	if r.request.Check || r.health.Books[step] == nil || len(hosts) == 0 {
		return nil, nil
	}
	bus, end := r.project.newBus()
	defer end()
	if listen != nil {
		listen(bus)
	}
	_, err = r.drive(ctx, bus, h.dir, func(ctx context.Context, runner *strategy.Runner) (_ int, err error) {
		verdicts, err = runner.RunStep(ctx, step, hosts)
		return 0, err
	})
	return verdicts, err
}

// Outage returns why draining some hosts together would leave no host in service, or nil. The hosts
// of gone do not count. No other run of the project may be in progress.
func (h *Health) Outage(ctx context.Context, hosts []string, gone map[string]bool) (outage *health.Outage, err error) {
	r := h.prepared
	if r.request.Check || len(hosts) == 0 {
		return nil, nil
	}
	bus, end := r.project.newBus()
	defer end()
	_, err = r.drive(ctx, bus, h.dir, func(ctx context.Context, runner *strategy.Runner) (_ int, err error) {
		outage, err = runner.Outage(ctx, nil, hosts, gone)
		return 0, err
	})
	return outage, err
}
