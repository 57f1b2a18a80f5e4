package undo

import (
	"context"
	"errors"
	"iter"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/internal/mounts"
	"volant/wire"
)

// addItems describes each resource of the run.
func (p *plan) addItems(ctx context.Context) {
	for _, s := range p.sim.h.steps {
		for _, e := range s.entries {
			if chain := p.sim.chains[e.subject()]; chain[0] == e && !e.repeated() {
				p.index[e.subject()] = len(p.host.Items)
				p.host.Items = append(p.host.Items, p.item(ctx, chain))
			}
		}
	}
	for i := range p.host.Items {
		if it := &p.host.Items[i]; !it.Done {
			p.addAccess(ctx, it)
		}
	}
	p.addLinks()
}

// addEvidence adds the findings that come from how the host uses the run's changes now.
func (p *plan) addEvidence(ctx context.Context, d *directory) {
	p.addFilledDirectories(ctx)
	p.addUnproven()
	p.addUpgradedDependencies(ctx, d)
	addReadOnlyFiles(p, unix.Access)
	copySurvey{p}.addOnlyCopies(ctx)
	copySurvey{p}.addBackups()

	data := dataSurvey{p}
	data.addHiddenFiles(ctx)
	data.addRelocations(ctx)
	data.addOwnedData(ctx)
	data.addUnlinkedData()
	data.addJournaledData()
	addRenumbered(ctx, p)

	if !p.host.Lockout { // it lifts these causes
		addReplacedPasswords(p)
		addRenewedCertificates(p)
		p.addReferences()
		p.addLaterNeeds(d)
	}
	addPolicyUsers(p)
	addGenerated(ctx, p)
	p.findServiceUsers(ctx)
	p.addRemainingFiles(ctx)
}

// findServices describes the running services, and those that the run acted on.
func (p *plan) findServices(ctx context.Context) []*usage.Service {
	var units []string
	for key := range p.sim.chains {
		switch key.kind {
		case wire.ChangeUnit, wire.ChangeRestart, wire.ChangeReload:
			units = append(units, key.name)
		case wire.ChangeFile:
			if name := decide.ServiceOf(key.name); name != "" {
				units = append(units, name)
			}
		default:
		}
	}
	return usage.Services(ctx, p.processes(), units, p.accounts.UserNames)
}

// oldServicesOf returns the services that use a file and that the run did not add.
func (p *plan) oldServicesOf(file string) (list []*usage.Service) {
	for _, s := range p.services() {
		if s.Uses(file) && !p.addsService(s.Name) {
			list = append(list, s)
		}
	}
	return list
}

// addsService reports whether the run installed a service.
func (p *plan) addsService(name string) bool {
	defines := func(file string) bool { return decide.ServiceOf(file) == name && decide.UnitName(file) == name }
	return slices.ContainsFunc(p.host.Items, func(it decide.Item) bool {
		if !it.New || it.Link {
			return false
		}
		overrides := func() bool { return usage.Stat("/lib/systemd/system/"+filepath.Base(it.Name)) != nil }
		return slices.ContainsFunc(it.Files, defines) || (defines(it.Name) && !overrides())
	})
}

// addReadOnlyFiles finds the files on read-only file systems, which the simulation does not notice.
func addReadOnlyFiles(p *plan, access func(path string, mode uint32) error) {
	mayRemount := slices.ContainsFunc(p.host.Items, func(it decide.Item) bool { return it.Kind == wire.ChangeMount })
	if mayRemount || p.host.Lockout {
		return
	}

	for it := range p.undecided(wire.ChangeFile) {
		path := it.Name
		if it.Absent || it.Link {
			path = filepath.Dir(path)
		}
		if errors.Is(access(path, unix.W_OK), unix.EROFS) {
			it.Add(decide.Irreversible("it is on a read-only file system"))
		}
	}
}

// undecided yields this store's items of a kind that an override would restore, with their changes.
// It leaves out what a lockout revert must restore in any case.
func (p *plan) undecided(kind wire.ChangeKind) iter.Seq2[*decide.Item, []*entry] {
	return func(yield func(*decide.Item, []*entry) bool) {
		for i := range p.host.Items {
			it := &p.host.Items[i]
			restorable := it.Kind == kind && it.Origin == decide.ThisStore && !it.Done && !it.Stays()
			mayCauseLockout := p.host.Lockout && it.Access
			if restorable && !mayCauseLockout && !yield(it, p.sim.chains[subject{kind, it.Name}]) {
				return
			}
		}
	}
}

// item describes a resource by its changes.
func (p *plan) item(ctx context.Context, chain []*entry) decide.Item {
	first, last := chain[0], chain[len(chain)-1]
	it := decide.Item{Key: decide.Key{Kind: first.Kind, Name: first.Name}, Time: first.step.time, Private: p.sim.private(first)}
	it.New = !first.Before.Exists() && !first.Unknown
	it.Kept = p.keeps(it.Key)
	p.addOutcome(&it, chain)
	kind := p.sim.kinds.of(first)
	switch {
	case first.Kind == wire.ChangeFile:
		it.Content, it.OldContent = contentOf(last.After), contentOf(first.Before)
		p.addFileFacts(&it)
		it.New = it.New || it.Dir && !isDir(first.Before) && !first.Unknown
	case kind == nil:
	case first.Kind == wire.ChangeUnit:
		now, _ := kind.Read(ctx, first.Name, nil) // restoring it reports the error
		it.New, it.Absent = !system.Runs(first.Before), !system.Runs(now)
		it.Cycled = !it.New && system.Runs(last.After)
		if first.stopsService() && !it.Stays() {
			it.Done = !it.Absent && !it.Cycled
		}
	case first.Kind == wire.ChangePackage:
		now, _ := kind.Read(ctx, first.Name, nil) // the simulation has the error
		it.New, it.Absent = !system.Installed(first.Before) && !first.Unknown, !system.Installed(now)
	case first.Kind == wire.ChangeMount:
		it.New = !system.Mounted(first.Before) && system.Mounted(last.After)
	case first.Kind == wire.ChangeUser:
		user := p.accounts.User(it.Name)
		it.Absent = user == nil
		if user != nil {
			for _, group := range user.Groups {
				it.Requires = append(it.Requires, decide.Key{Kind: wire.ChangeGroup, Name: group})
			}
		}
	case first.Kind == wire.ChangeGroup:
		_, exists := p.accounts.Groups[it.Name]
		it.Absent = !exists
	}
	return it
}

func contentOf(s resource.State) decide.Content {
	return decide.Content{Size: files.Size(s), Digest: files.Digest(s)}
}

// addFileFacts adds the present type and owner of a file.
func (p *plan) addFileFacts(it *decide.Item) {
	for _, f := range system.Firewalls {
		if slices.ContainsFunc(f.Files, func(prefix string) bool { return strings.HasPrefix(it.Name, prefix) }) {
			it.Firewall = f.Name
		}
	}
	if it.Origin != decide.ThisStore && mounts.Current().Holds(it.Name) {
		return
	}
	var st unix.Stat_t
	if err := unix.Lstat(it.Name, &st); err != nil {
		it.Absent = !errors.Is(err, unix.EACCES)
		return
	}
	it.Dir, it.Link = st.Mode&unix.S_IFMT == unix.S_IFDIR, st.Mode&unix.S_IFMT == unix.S_IFLNK
	it.Requires = p.owners(st.Uid, st.Gid)
}

// owners returns the user and the group with these IDs, other than root's.
func (p *plan) owners(uid, gid uint32) (keys []decide.Key) {
	if name := p.accounts.UserNames[uid]; name != "" && uid != 0 {
		keys = append(keys, decide.Key{Kind: wire.ChangeUser, Name: name})
	}
	if name := p.accounts.GroupNames[gid]; name != "" && gid != 0 {
		keys = append(keys, decide.Key{Kind: wire.ChangeGroup, Name: name})
	}
	return keys
}

// addOtherStores adds what the run changed as other users, and what stays of that.
func (p *plan) addOtherStores() {
	add := func(c wire.Change) *decide.Item {
		s := subject{c.Kind, c.Name}
		if _, ok := p.index[s]; !ok {
			it := decide.Item{Key: decide.Key{Kind: c.Kind, Name: c.Name}, Origin: decide.OtherStore}
			it.Kept = p.keeps(it.Key)
			p.addForeignFacts(&it)
			p.index[s], p.host.Items = len(p.host.Items), append(p.host.Items, it)
		}
		return &p.host.Items[p.index[s]]
	}
	for _, c := range p.sim.req.Previewed {
		if c.Kind == wire.ChangeRestart || c.Kind == wire.ChangeReload || c.Kind == wire.ChangeProgram {
			continue
		}
		it := add(c)
		it.New = it.New || c.Before == "" || (c.Kind == wire.ChangeUnit && it.Origin == decide.OtherStore && c.After == wire.SummaryRunning)
	}
	for _, kept := range p.sim.req.Keep {
		it := add(kept.Change)
		switch {
		case kept.Status == wire.UndoUnchanged: // another store has found its first state
			it.Findings, it.Done = nil, true
			if it.Kind == wire.ChangeFile && !it.Absent { // so the run has only created it again
				it.New = false
			}
			for _, e := range p.sim.chains[subject{it.Kind, it.Name}] {
				p.foreseen[e] = outcome{err: errSuperseded}
			}
		case !it.Stays():
			it.Add(decide.Finding{Reason: kept.Reason, Detail: kept.Detail, Stays: true, Harmless: kept.Harmless})
		}
	}
}

// addForeignFacts describes a resource of which this store has no change.
func (p *plan) addForeignFacts(it *decide.Item) {
	if it.Kind != wire.ChangeFile {
		return
	}
	p.addFileFacts(it)
	if files.NamedForKeys(it.Name) && !it.Dir {
		it.Keys, it.Accounts = true, p.accounts.KeyHolders(it.Name)
	}
}
