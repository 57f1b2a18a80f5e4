package undo

import (
	"context"
	"path/filepath"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/usage"
	"volant/internal/lazyregexp"
	"volant/wire"
)

// Applications are the unprivileged services of a host whose logins need none of them.
type Applications struct {
	Services []string `cbor:"1,keyasint,omitempty"`
	// Paths are what they name, and Shared is what logins and the other services name.
	Paths  []string `cbor:"2,keyasint,omitempty"`
	Shared []string `cbor:"3,keyasint,omitempty"`
	// NetworkChanged says that the run may have changed the live firewall or network.
	NetworkChanged bool `cbor:"4,keyasint,omitempty"`
	// Workers are the paths that unprivileged units without a TCP port name.
	Workers []string `cbor:"5,keyasint,omitempty"`
	// Split is nil unless other hosts keep the run.
	Split *Split `cbor:"6,keyasint,omitempty"`
	// Jobs are those of Shared that only cron jobs name.
	Jobs []string `cbor:"7,keyasint,omitempty"`
}

const (
	mayBeMigrated = "the run may have migrated data that the old release cannot read"
	mayBeRotated  = "the run replaced a password or database login in it, and may have changed that elsewhere too"
)

// databaseSetting matches a line in the settings of a database's client.
var databaseSetting = lazyregexp.New(`(?im)^[^#;\n]*(\[client\]|\bdb[_.-]?pass|database|mysql|mariadb|postgres|pgsql|mongodb|redis[_:])`)

func overlapsAny(paths []string, name string) bool {
	return slices.ContainsFunc(paths, func(path string) bool { return within(path, name) || within(name, path) })
}

// shares reports whether a service is an application, and something else uses a file too.
func (a *Applications) shares(service, file string) bool {
	return a != nil && slices.Contains(a.Services, service) && overlapsAny(a.Shared, file)
}

// owns reports whether only applications use an item. trees are further directories of theirs.
func (a *Applications) owns(it *decide.Item, trees []string) bool {
	used := overlapsAny(a.Paths, it.Name) || overlapsAny(trees, it.Name)
	return it.IsPath() && used && !it.Access && !it.AffectsAccess(nil) && !overlapsAny(a.Shared, it.Name)
}

// databaseConfigs are the settings of database servers.
var databaseConfigs = []string{"/etc/my.cnf", "/etc/my.cnf.d", "/etc/mysql", "/etc/postgresql", "/etc/redis", "/etc/redis.conf"}

// configuresDatabase reports whether an item has settings of a database server. A host has
// Applications only if its logins ask no such server.
func configuresDatabase(it *decide.Item) bool {
	contains := func(config string) bool { return within(it.Name, config) }
	return it.IsPath() && !it.Access && slices.ContainsFunc(databaseConfigs, contains)
}

// haveOtherCause reports whether logins need no application, and a change of access or of the
// network explains the lockout.
func (a *Applications) haveOtherCause(items []decide.Item) bool {
	decidesAccess := func(it decide.Item) bool {
		return it.Origin != decide.LaterRun && resource.DecidesAccess(it.Kind, it.Name)
	}
	return a != nil && (a.NetworkChanged || slices.ContainsFunc(items, decidesAccess))
}

// keepForDatabases makes a lockout revert keep the releases and passwords of applications. The old
// ones may no longer fit a database, which a command, a unit or another host can have changed. Even
// an application can exhaust a host, so nothing stays unless another change explains the lockout.
func (a *Applications) keepForDatabases(ctx context.Context, p *plan) {
	if !a.haveOtherCause(p.host.Items) {
		return
	}

	reasons, trees := a.dependOnDatabases(p)
	a.keepUnlessCause(ctx, p, reasons, trees)
	a.keepServedReleases(ctx, p)
	a.keepSharedSettings(ctx, p)
	a.keepClientPasswords(ctx, p)
}

// keepClientPasswords keeps the replaced database logins that no server's unit names, such as
// those of a PHP site or a script, unless something privileged uses them. A cron job that only
// reads them, as for a backup, does not count.
func (a *Applications) keepClientPasswords(ctx context.Context, p *plan) {
	var clients []string
	for _, f := range p.rewrittenFiles() {
		replaced := decide.SwitchesLogin(f.old, f.now)
		if replaced && databaseSetting.MatchString(string(f.now)) && !rootRunsFrom(p, []string{f.Name}) {
			clients = append(clients, f.Name)
		}
	}

	withoutJobs := *a
	withoutJobs.Shared = slices.DeleteFunc(slices.Clone(a.Shared), func(path string) bool {
		return slices.Contains(a.Jobs, path) && !isShellOrScript(path)
	})
	for it := range p.undecided(wire.ChangeFile) {
		if slices.Contains(clients, it.Name) && withoutJobs.owns(it, clients) {
			withoutJobs.keepUnlessCause(ctx, p, map[*decide.Item]string{it: mayBeRotated}, clients)
		}
	}
}

func isShellOrScript(path string) bool {
	return filepath.Ext(path) == ".sh" || string(usage.Head(path, 2)) == "#!"
}

// keepServedReleases keeps the releases that no server's unit names, such as those that PHP-FPM
// finds through a web server, unless something privileged uses them.
func (a *Applications) keepServedReleases(ctx context.Context, p *plan) {
	for it, chain := range p.undecided(wire.ChangeFile) {
		_, release, ok := switchedRelease(chain)
		ofSystem := within(it.Name, "/etc") || within(it.Name, "/usr")
		if !ok || ofSystem || overlapsAny(a.Paths, it.Name) {
			continue
		}

		trees := []string{it.Name, release, sharedDirOf(it.Name)}
		mayBeCause := !a.owns(it, trees) || overlapsAny(a.Shared, release) || rootRunsFrom(p, trees)
		losesSettings := overlapsAny(a.Workers, it.Name) && a.restoresWorkerSettings(p, trees)
		if !mayBeCause && !losesSettings {
			a.keepUnlessCause(ctx, p, map[*decide.Item]string{it: mayBeMigrated}, trees)
		}
	}
}

// keepSharedSettings keeps the shared files of the releases that stay in any store.
func (a *Applications) keepSharedSettings(ctx context.Context, p *plan) {
	var dirs []string
	for _, it := range p.host.Items {
		if it.Kind == wire.ChangeFile && it.Obstacle != nil && it.Obstacle.Reason == mayBeMigrated {
			dirs = append(dirs, sharedDirOf(it.Name))
		}
	}

	reasons := map[*decide.Item]string{}
	for it := range p.undecided(wire.ChangeFile) {
		if !it.Dir && overlapsAny(dirs, it.Name) && a.owns(it, dirs) {
			reasons[it] = "its release stays"
		}
	}
	a.keepUnlessCause(ctx, p, reasons, dirs)
}

// sharedDirOf returns the directory that the releases behind a link have in common.
func sharedDirOf(link string) string { return filepath.Join(filepath.Dir(link), "shared") }

// rootRunsFrom reports whether a process of root runs in some trees or names a file there.
func rootRunsFrom(p *plan, trees []string) bool {
	inTrees := func(path string) bool {
		return slices.ContainsFunc(trees, func(tree string) bool { return within(path, tree) })
	}
	return slices.ContainsFunc(p.processes(), func(v usage.Process) bool {
		return v.UID == 0 && (inTrees(v.Program) || inTrees(v.Dir) || slices.ContainsFunc(v.Args, inTrees))
	})
}

// restoresWorkerSettings reports whether the run changed a unit or a worker's file outside trees.
func (a *Applications) restoresWorkerSettings(p *plan, trees []string) bool {
	return slices.ContainsFunc(p.host.Items, func(it decide.Item) bool {
		isSetting := decide.IsServiceFile(it.Name) || slices.Contains(a.Workers, it.Name)
		return isSetting && it.Origin != decide.LaterRun && !overlapsAny(trees, it.Name)
	})
}

// keepUnlessCause keeps all items of reasons, or none if they need more than the files of
// applications, the settings of their databases and passive packages.
func (a *Applications) keepUnlessCause(ctx context.Context, p *plan, reasons map[*decide.Item]string, trees []string) {
	if len(reasons) == 0 {
		return
	}
	before := p.decided
	for it, reason := range reasons {
		it.Obstacle = &decide.Action{Status: wire.UndoNotReversed, Reason: reason}
	}
	p.decide(ctx)

	// What stays keeps what it needs, and that may be the cause.
	for i, action := range p.decided.Items {
		newlyKept := action.Verb == decide.Keep && before.Items[i].Verb != decide.Keep
		needed := &p.host.Items[i]
		harmless := a.owns(needed, trees) || configuresDatabase(needed) || needed.IsPassivePackage()
		if newlyKept && !harmless {
			for it := range reasons {
				it.Obstacle = nil
			}
			p.decide(ctx)
			return
		}
	}
}

// dependOnDatabases returns why items should stay, and the directories of the releases among them.
func (a *Applications) dependOnDatabases(p *plan) (reasons map[*decide.Item]string, trees []string) {
	reasons = map[*decide.Item]string{}
	for _, f := range p.rewrittenFiles() {
		if decide.SwitchesLogin(f.old, f.now) && f.Obstacle == nil && a.owns(f.Item, nil) {
			reasons[f.Item] = mayBeRotated
		}
	}

	for it := range p.undecided(wire.ChangeCheckout) {
		if a.owns(it, nil) {
			reasons[it] = mayBeMigrated
			trees = append(trees, it.Name)
		}
	}
	for it, chain := range p.undecided(wire.ChangeFile) {
		if _, release, ok := switchedRelease(chain); ok && a.owns(it, nil) {
			reasons[it] = mayBeMigrated
			trees = append(trees, release, sharedDirOf(it.Name))
		}
	}
	return reasons, trees
}
