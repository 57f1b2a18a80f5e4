package baseline

import (
	"context"
	"fmt"
	"slices"
	"time"

	"volant/hostagent/baseline/sites"
	"volant/hostagent/undo/system"
)

const (
	// Stable is how long a service has to stay up after a change has started or reloaded it.
	Stable = 15 * time.Second
	// bootPatience is how long the services may take to start after a boot.
	bootPatience = 5 * time.Minute
)

// Options are those of a comparison. Units are names or shell patterns.
type Options struct {
	// Stopped are the units that tasks have stopped, and Ignored those that may fail.
	Stopped, Ignored []string
	// Sites asks the web sites that answered before.
	Sites bool
	// Watch waits until the services that were started have been up for Stable.
	Watch bool
}

// Verdict is the result of a comparison.
type Verdict struct {
	// Problems are full sentences. Without any, the host has passed.
	Problems []string
	// Restarted says that the host has booted, or a service was started, restarted or reloaded.
	Restarted bool
}

// comparison is one check of a host against a snapshot.
type comparison struct {
	*host
	before *Snapshot
	opt    Options

	booted bool
	taken  time.Time // of the snapshot
	since  time.Time // the same, or zero after a boot, when all that systemd knows is new

	all       []system.ServiceStatus // at the beginning, with their ports
	current   []system.ServiceStatus // the expected ones, as last read
	expected  []Expected
	lastStart time.Time         // the last start or reload by request, or zero
	faults    map[string]string // see judgeRestarts
}

// Compare checks that what worked at the time of the snapshot still works, and that no service
// that was started since then has failed. It returns as soon as a problem is certain.
func (s *Snapshot) Compare(ctx context.Context, opt Options) (Verdict, error) {
	return thisHost().compare(ctx, s, opt)
}

func (h *host) compare(ctx context.Context, before *Snapshot, opt Options) (Verdict, error) {
	c := &comparison{host: h, before: before, opt: opt, booted: before.Boot != h.boot(), faults: map[string]string{}}
	c.taken = time.UnixMicro(before.Time)
	if !c.booted {
		c.taken = time.Now().Add(before.Monotonic - h.monotonic())
		c.since = c.taken
	}
	if err := c.readAll(ctx); err != nil {
		return Verdict{}, fmt.Errorf("reading the services: %w", err)
	}
	c.expect(ctx)

	check := Check{Expected: c.expected, Patience: c.patience(), Read: c.reading()}
	check.Fault = func(e *Expected) string { return c.faults[e.Name] }
	check.EndedUnrelated = func(e *Expected) bool { return c.mayBeDown(ctx, e) }
	if opt.Watch && !c.lastStart.IsZero() {
		check.Settle, check.Stable = min(Stable-time.Since(c.lastStart), Stable), Stable
	}
	failures, err := check.Run(ctx)
	if err != nil {
		return Verdict{}, fmt.Errorf("watching the services: %w", err)
	}

	v := Verdict{Restarted: c.booted || !c.lastStart.IsZero()}
	for _, f := range failures {
		v.Problems = append(v.Problems, c.describe(f))
	}
	if len(failures) == 0 && opt.Sites && len(before.Sites) > 0 {
		v.Problems = c.failingSites(ctx)
	}
	return v, ctx.Err()
}

// patience is how long a service or a site may take to start. Without a watch it only covers a
// restart that happens to be in progress.
func (c *comparison) patience() time.Duration {
	if c.opt.Watch {
		return Patience
	}
	return Stable
}

// readAll reads the units. After a boot it waits for those that have yet to start.
func (c *comparison) readAll(ctx context.Context) error {
	starting := func(u system.ServiceStatus) bool {
		return u.Unit.Queued && !u.Temporary && u.Unit.Restarts == 0 && !matches(c.opt.Ignored, &u)
	}
	for began := time.Now(); ; {
		units, err := c.units(ctx)
		if err != nil {
			return err
		}
		if !c.booted || !slices.ContainsFunc(units, starting) || time.Since(began) >= bootPatience {
			return c.addUnloaded(ctx, units)
		}

		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(interval):
		}
	}
}

// addUnloaded adds the units of the snapshot that systemd has unloaded, as it does with one that
// is neither active nor enabled.
func (c *comparison) addUnloaded(ctx context.Context, units []system.ServiceStatus) error {
	var names []string
	for _, s := range c.before.Services {
		loaded := slices.ContainsFunc(units, func(u system.ServiceStatus) bool { return u.Is(s.Name) })
		if !loaded && s.State != unmanaged {
			names = append(names, s.Name)
		}
	}
	unloaded, err := c.read(ctx, names)
	c.all, _ = c.addPorts(append(units, unloaded...))
	return err
}

// expect selects the services that have to work.
func (c *comparison) expect(ctx context.Context) {
	for _, s := range c.before.Services {
		daemon := system.ServiceStatus{Name: s.Name, Unmanaged: true, Ports: s.ports()}
		// Nothing tells whether such a daemon was restarted, and so may have moved its ports.
		if s.State == unmanaged && !matches(c.opt.Ignored, &daemon) {
			c.expected = append(c.expected, Expected{ServiceStatus: daemon, Worked: true, Affected: true})
		}
	}

	for _, u := range c.all {
		if u.Unmanaged || (u.Temporary && !u.Unit.Supervised) || matches(c.opt.Ignored, &u) {
			continue
		}

		before := c.before.find(&u)
		requested := c.requested(ctx, &u, before)
		if !c.counts(&u, before, !requested.IsZero()) {
			continue
		}

		e := Expected{ServiceStatus: u, Worked: true, Affected: u.Unit.Changed.After(c.since)}
		e.OnDemand, e.Ports = mayIdle(&u), nil
		if before != nil {
			e.Ports = before.ports()
		}
		c.expected = append(c.expected, e)
		c.lastStart = latest(c.lastStart, requested)
	}
}

// requested returns when a service was last started or reloaded by request since the snapshot, or
// the zero time.
func (c *comparison) requested(ctx context.Context, u *system.ServiceStatus, before *service) time.Time {
	looped := before != nil && before.State == crashing
	switch {
	case system.IsTrigger(u.Name), !u.Unit.Changed.After(c.since):
		return time.Time{}
	case u.HasEnded() && !u.Unit.Started.After(c.since):
		return time.Time{}
	case !c.restartedItself(u) && !looped:
		return u.Unit.Changed
	}

	starts := history(c.starts(ctx, u.Name))
	_, later := starts.split(c.taken)
	at, _ := later.sinceRequest()
	// The counter of restarts outlives a reload.
	reloaded := u.Up() && !u.Unit.Started.After(c.since)
	unknown := len(starts) == 0 && (before == nil || before.State == running || before.State == failed)
	if reloaded || unknown {
		return u.Unit.Changed
	}
	return at
}

// counts reports whether a unit has to work. started says that it was started since the snapshot.
func (c *comparison) counts(u *system.ServiceStatus, before *service, started bool) bool {
	if before != nil {
		// A second bad release must not pass because the first has left the service broken.
		return !before.wasBroken() || (started && !c.booted)
	}

	// Tasks start helpers through D-Bus as a side effect, and some units only run a command once.
	helper := mayIdle(u) && u.Unit.Static && !slices.ContainsFunc(u.Unit.Follows, system.IsTrigger)
	return started && !helper && !u.Unit.Oneshot && !u.Temporary
}

// reading returns the Check.Read of the comparison. Each call of it also updates current and
// faults.
func (c *comparison) reading() func(context.Context) ([]system.ServiceStatus, []system.Port, error) {
	read := c.reader(c.expected)
	return func(ctx context.Context) ([]system.ServiceStatus, []system.Port, error) {
		units, ports, err := read(ctx)
		c.current = slices.Clone(units)
		for i := range c.current {
			u := &c.current[i]
			before := c.before.find(u)
			switch {
			case u.Condition == system.ServiceStopped && (u.Unit.Queued || c.awaitsSuccessor(u, before)):
				u.Condition = system.ServiceChanging
			case u.Unit.Emptied && before != nil && before.State == running: // as an init script does
				u.Condition = system.ServiceStopped
			}
			if c.restartedItself(u) {
				c.faults[u.Name] = c.judgeRestarts(u, c.starts(ctx, u.Name))
			}
		}
		return c.current, ports, err
	}
}

func (c *comparison) describe(f Failure) string {
	u := Find(c.current, f.Name)
	reason := f.Reason
	if f.Stopped && c.booted && !u.Unit.Wanted {
		reason = "it is not enabled, so the boot did not start it"
	}
	return fmt.Sprintf("The service %s does not work: %s.", shownName(f.Name), reason)
}

// failingSites describes the sites that answered before, and that the host still has.
func (c *comparison) failingSites(ctx context.Context) (problems []string) {
	// A daemon without a unit may have begun to listen during the watch.
	units, _ := c.addPorts(slices.Clone(c.all))
	units = slices.DeleteFunc(units, func(u system.ServiceStatus) bool { return matches(c.opt.Ignored, &u) })
	var names []string
	for _, u := range units {
		if u.Up() || Find(c.current, u.Name).Up() {
			names = append(names, u.Name)
		}
	}
	list := slices.DeleteFunc(c.sites(names), func(s sites.Site) bool { return !slices.Contains(c.before.Sites, digest(s)) })

	check := sites.Check{Grace: Settle, GatewayGrace: c.patience(), NoMaintenance: true, BackendStopped: c.lacksBackend()}
	for _, a := range check.Failing(ctx, list) {
		problems = append(problems, fmt.Sprintf("The site %s does not work: %s.", a.URL(), a.Reason()))
	}
	return problems
}
