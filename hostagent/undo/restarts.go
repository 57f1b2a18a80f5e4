package undo

import (
	"context"
	"errors"
	"math"
	"os"
	"path"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// restart is a restart or reload that an undo may have to do.
type restart struct {
	*entry                    // the run's first one, or one that the undo adds
	firewall *system.Firewall // if it loads the rules of one
	// load, if set, takes the place of a service's reload.
	load  func(context.Context, *undoer) error
	added bool // the run had no such entry, so it is reported only if it happens
	// interrupted says that an earlier undo did not complete it.
	interrupted bool
	done        bool
}

var unitDirs = []string{"/etc/systemd/system/", "/run/systemd/system/", "/lib/systemd/system/", "/usr/lib/systemd/system/", "/usr/local/lib/systemd/system/"}

func reloadOf(name string) *entry {
	return &entry{Kind: wire.ChangeReload, Name: name, Reversal: wire.ReversalCounter}
}

// addRestarts lists the reload of systemd, the firewalls, and then the run's restarts and reloads in their order.
func (p *plan) addRestarts(ctx context.Context) {
	u := p.sim
	manager := reloadOf(decide.Manager)
	_, err := os.Stat("/run/systemd/system")
	switch chain := u.chains[manager.subject()]; {
	case len(chain) > 0:
		p.addRestart(restart{entry: chain[0]}, decide.Restart{Time: math.MaxInt64})
	case err == nil && os.Geteuid() == 0:
		p.addRestart(restart{entry: manager, added: true}, decide.Restart{Files: unitDirs})
	}
	for _, f := range system.Firewalls {
		changed := slices.ContainsFunc(p.host.Items, func(it decide.Item) bool { return it.Firewall == f.Name && it.Origin == decide.ThisStore })
		repeated := len(u.chains[subject{wire.ChangeRestart, f.Name}])+len(u.chains[subject{wire.ChangeReload, f.Name}]) > 0
		if changed && !u.req.Lockout && (!repeated || f.Name == "ufw") { // a lockout guard restores the live rules itself
			r := restart{entry: reloadOf("the rules of " + f.Name), firewall: &f, added: true}
			p.addRestart(r, decide.Restart{Files: f.Files, Idle: skipped(f.Reload(ctx, true, nil))})
		}
	}
	addProfileReload(p)
	for _, s := range u.h.steps {
		for _, e := range s.entries {
			chain := u.chains[e.subject()]
			cycled := e.Kind == wire.ChangeUnit && p.host.Items[p.index[e.subject()]].Cycled
			if chain[0] != e || e.subject() == manager.subject() || e.Kind != wire.ChangeRestart && e.Kind != wire.ChangeReload && !cycled {
				continue
			}
			facts := decide.Restart{Time: chain[len(chain)-1].step.time}
			if cycled {
				now, _ := u.kinds.of(e).Read(ctx, e.Name, nil) // starting it reports the error
				if !system.Runs(now) && !system.Failed(now) {
					facts.Idle = skipped(resource.ErrNotRunning)
				}
			} else {
				facts.Idle = skipped(u.repeat(ctx, e, false))
			}
			p.addRestart(restart{entry: e}, facts)
		}
	}
}

// addProfileReload has NetworkManager read the restored profiles. It would otherwise keep those of
// the run, report them to the next one, and write them again with its next change.
func addProfileReload(p *plan) {
	isProfile := func(it decide.Item) bool {
		listed := slices.ContainsFunc(system.NetworkProfiles, func(prefix string) bool { return strings.HasPrefix(it.Name, prefix) })
		return listed && it.Kind == wire.ChangeFile && it.Origin == decide.ThisStore
	}
	if p.host.Lockout || !slices.ContainsFunc(p.host.Items, isProfile) { // the guard does it
		return
	}

	r := restart{entry: reloadOf("the profiles of NetworkManager"), added: true}
	r.load = func(ctx context.Context, u *undoer) error {
		var restored, removed []string
		for i, it := range p.host.Items {
			switch {
			case !isProfile(it), p.decided.Items[i].Verb == decide.Keep:
			case it.New:
				removed = append(removed, it.Name)
			default:
				restored = append(restored, it.Name)
			}
		}
		return system.LoadProfiles(ctx, restored, removed, u.opt.Check)
	}
	p.addRestart(r, decide.Restart{Files: system.NetworkProfiles})
}

// skipped returns why a restart that ended with err left its service alone, or "".
func skipped(err error) string {
	if errors.Is(err, resource.ErrNotRunning) || errors.Is(err, resource.ErrNoReload) {
		return err.Error()
	}
	return ""
}

func (p *plan) addRestart(r restart, facts decide.Restart) {
	facts.Key = decide.Key{Kind: r.Kind, Name: r.Name}
	facts.Due = p.due.has(r.subject()) || !p.sim.req.Planned && !r.added && facts.Idle == ""
	facts.Kept = !r.added && p.keeps(facts.Key)
	r.interrupted = p.due.has(r.subject())
	p.restarts, p.host.Restarts = append(p.restarts, r), append(p.host.Restarts, facts)
}

// dueRestarts returns the restarts that the plan includes.
func (p *plan) dueRestarts() (list []subject) {
	for i, r := range p.restarts {
		if p.decided.Restarts[i].Verb == decide.Restore {
			list = append(list, r.subject())
		}
	}
	return list
}

// readRuntimeRules returns the rules of firewalld that are in no file, if the plan reloads it. They
// must be read before any file is restored, because the run's rules are then in no file either.
func readRuntimeRules(ctx context.Context, p *plan) []system.FirewalldRule {
	for i, r := range p.restarts {
		if r.firewall != nil && r.firewall.Name == system.FirewalldName && p.decided.Restarts[i].Verb == decide.Restore {
			rules, _ := system.Firewalld(system.FirewallCmd).RuntimeOnly(ctx) // it may have rejected the run's files
			// The reload would also drop the rules that the undo is about to add again.
			for it, chain := range p.undecided(wire.ChangeFirewalld) {
				if chain[0].Before.Exists() {
					rules = append(rules, system.FirewalldRuleOf(it.Name))
				}
			}
			return rules
		}
	}
	return nil
}

// dueForAccess returns the restarts that remain due after a put-back. That leaves the restored
// files of sshd, the network and the firewalls in place, so their services still have to load them.
func dueForAccess(restarts []restart) (list []subject) {
	for _, r := range restarts {
		if r.interrupted && (r.firewall != nil || isAccessService(r.Name)) {
			list = append(list, r.subject())
		}
	}
	return list
}

// stopFirewalls loads the restored rules of the firewalls that a step installed, while their programs are still there.
func (u *undoer) stopFirewalls(ctx context.Context, p *plan, s *step) {
	for i, r := range p.restarts {
		if r.firewall != nil && slices.ContainsFunc(s.entries, func(e *entry) bool { return e.subject() == subject{wire.ChangePackage, r.firewall.Name} }) {
			u.restart(ctx, p, i)
		}
	}
}

// restart carries out and reports one of the plan's restarts, once.
func (u *undoer) restart(ctx context.Context, p *plan, i int) {
	r, action := &p.restarts[i], p.decided.Restarts[i]
	if r.done || ctx.Err() != nil {
		return
	}
	r.done = true
	var err error
	u.recorded(ctx, r.Private, func() {
		switch {
		case action.Verb != decide.Restore:
		case r.load != nil:
			err = r.load(ctx, u)
		case r.firewall != nil:
			err = r.firewall.Reload(ctx, u.opt.Check, u.runtimeRules)
		case r.Kind == wire.ChangeUnit && u.opt.Check:
		case r.Kind == wire.ChangeUnit:
			err = u.start(ctx, r.entry)
		default:
			err = u.repeat(ctx, r.entry, r.interrupted)
		}
	})
	if why := skipped(err); why != "" {
		action, err = decide.Action{Reason: why}, nil
	}
	if !u.opt.Check && (err == nil || errors.Is(err, errUnchanged) || errors.Is(err, resource.ErrNotReversed)) {
		p.due.complete(r.subject())
	}
	switch {
	case action.Verb == decide.Restore:
		u.report(r.entry, outcome{err: err})
	case !r.added:
		item := u.report(r.entry, outcome{err: errUnchanged})
		item.Action, item.Reason = wire.UndoNotRestarted, clip(action.Reason)
		if r.Kind == wire.ChangeReload {
			item.Action = wire.UndoNotReloaded
		}
	}
}

// start starts a service that ran before the run.
func (u *undoer) start(ctx context.Context, first *entry) error {
	kind := u.kinds.of(first)
	now, err := kind.Read(ctx, first.Name, nil)
	switch {
	case err != nil:
		return err
	case now.Equal(first.Before), system.Missing(now) && u.installedByRun(first):
		return errUnchanged
	}
	u.describe(ctx, resource.Named(first.Kind, first.Name))
	return kind.Restore(ctx, resource.Restoration{Name: first.Name, From: now, To: first.Before, Check: u.opt.Check})
}

// repeat restarts or reloads a service. It starts one that the run, or an interrupted restart of an undo, brought down.
func (u *undoer) repeat(ctx context.Context, first *entry, interrupted bool) error {
	kind := u.kinds.of(first)
	r := resource.Restoration{Name: first.Name, To: first.Before, Left: first.Before, Check: u.opt.Check}
	if chain := u.chains[first.subject()]; len(chain) > 0 && chain[len(chain)-1].settled {
		r.Left = chain[len(chain)-1].After
	}
	if interrupted {
		r.Left = resource.State{}
	}
	if chain := u.chains[subject{wire.ChangeUnit, first.Name}]; len(chain) > 0 && first.step != nil && chain[0].step.time <= first.step.time {
		r.To = chain[0].Before // the run itself may have started it
	}
	var err error
	if r.From, err = kind.Read(ctx, first.Name, nil); err != nil {
		return err
	}
	u.describe(ctx, resource.Named(first.Kind, first.Name))
	return kind.Restore(ctx, r)
}

// installedByRun reports whether the run created a unit file, link or script of a service before e.
func (u *undoer) installedByRun(e *entry) bool {
	name := path.Base(e.Name)
	for _, s := range u.h.steps {
		if s.time <= e.step.time && slices.ContainsFunc(s.entries, func(f *entry) bool {
			return f.Kind == wire.ChangeFile && !f.Before.Exists() && strings.TrimSuffix(path.Base(f.Name), ".service") == name &&
				(strings.Contains(f.Name, "/systemd/") || strings.Contains(f.Name, "/init.d/"))
		}) {
			return true
		}
	}
	return false
}
