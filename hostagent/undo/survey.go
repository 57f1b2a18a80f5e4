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
		it := &p.host.Items[i]
		if it.Kind == wire.ChangeFile && decide.IsServiceFile(it.Name) {
			p.readMentions(ctx, i)
		}
		if !it.Done {
			p.addAccess(ctx, it)
		}
	}
	p.addLinks()
}

// addEvidence finds the changes that could be reversed, but must stay because of how the host uses
// them now.
func (p *plan) addEvidence(ctx context.Context) {
	p.addLockoutCauses()
	p.addBindings()

	data := dataSurvey{p}
	data.addHiddenFiles(ctx)
	data.addRelocations(ctx)
	data.addMissingLogDirs()
	data.addOwnedData(ctx)
	data.addUnsavedData()
	data.addUnlinkedData()
	data.addJournaledData()

	p.addKeyPairs(ctx)
	addRenewedCertificates(p)
	p.addChangedValues(ctx)
	copySurvey{p}.addOnlyCopies(ctx)
	p.addReferences()
	addRenamed(ctx, p)
	addUsedMemberships(p)
	addReadOnlyFiles(p, unix.Access)
	p.findServiceUsers(ctx)
}

// addReadOnlyFiles keeps the files on read-only file systems. If restoring one failed only by its
// turn, the files that have to match it might already be restored.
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
			it.Obstacle = &decide.Action{Status: wire.UndoFailed, Reason: "it is on a read-only file system"}
		}
	}
}

// undecided yields this store's items of a kind that would be restored, with their changes. It
// leaves out what a lockout revert must restore in any case.
func (p *plan) undecided(kind wire.ChangeKind) iter.Seq2[*decide.Item, []*entry] {
	return func(yield func(*decide.Item, []*entry) bool) {
		for i := range p.host.Items {
			it := &p.host.Items[i]
			restorable := it.Kind == kind && it.Origin == decide.ThisStore && !it.Done && it.Obstacle == nil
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
	p.addObstacle(&it, chain)
	kind := p.sim.kinds.of(first)
	switch {
	case first.Kind == wire.ChangeFile:
		it.Content, it.OldContent = contentOf(last.After), contentOf(first.Before)
		it.FirstContent = contentOf(first.After)
		p.addFileFacts(&it)
		it.Cache = p.caches[it.Name]
		it.New = it.New || it.Dir && !isDir(first.Before) && !first.Unknown
	case kind == nil:
	case first.Kind == wire.ChangeUnit:
		now, _ := kind.Read(ctx, first.Name, nil) // restoring it reports the error
		it.New, it.Absent = !system.Runs(first.Before), !system.Runs(now)
		it.Cycled = !it.New && system.Runs(last.After)
		if first.stopsService() && it.Obstacle == nil {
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
			it.Requires, it.Mentions = []decide.Key{{Kind: wire.ChangeFile, Name: filepath.Clean(user.Home)}}, []string{user.Shell}
			for _, group := range user.Groups {
				it.Requires = append(it.Requires, decide.Key{Kind: wire.ChangeGroup, Name: group})
			}
		}
	case first.Kind == wire.ChangeGroup:
		_, exists := p.accounts.Groups[it.Name]
		it.Absent = !exists
	}
	it.Edited = it.Edited && !it.Absent && !it.Dir && !p.isData(it.Name)
	return it
}

func contentOf(s resource.State) decide.Content {
	return decide.Content{Size: files.Size(s), Digest: files.Digest(s)}
}

// addObstacle notes whether the simulation took a resource all the way back, apart from what its package did first.
func (p *plan) addObstacle(it *decide.Item, chain []*entry) {
	chain = slices.DeleteFunc(slices.Clone(chain), (*entry).stopsService)
	for len(chain) > 0 && chain[0].Packaged {
		chain = chain[1:]
	}
	failed := func(e *entry) bool { return !acted(p.foreseen[e].err) && !errors.Is(p.foreseen[e].err, errUnchanged) }
	acts := slices.ContainsFunc(chain, func(e *entry) bool { return acted(p.foreseen[e].err) })
	switch {
	case len(chain) == 0 || !failed(chain[0]):
		it.Done = !acts
		for _, e := range chain {
			if failed(e) && !e.Unknown && !e.Packaged {
				p.foreseen[e] = outcome{err: errSuperseded}
			}
		}
		return
	case acts && p.host.Lockout: // the later changes may be the cause
		return
	}
	at := len(chain) - 1
	for !failed(chain[at]) || chain[at].Packaged {
		at--
	}
	err := p.foreseen[chain[at]].err
	it.Edited = errors.Is(err, errEdited)
	status, reason := classify(err)
	if it.Edited && slices.ContainsFunc(chain[at:], func(e *entry) bool { return acted(p.foreseen[e].err) }) {
		reason = "something else changed it between two tasks of the run"
	}
	it.Obstacle = &decide.Action{Status: status, Reason: reason}

	ofLogs := within(it.Name, "/var/log") || within(it.Name, "/var/cache")
	if ofLogs && errors.Is(err, files.ErrNotEmpty) {
		it.Obstacle = &decide.Action{Status: wire.UndoNotReversed, Reason: "it has logs or cached files that were written since", Harmless: true}
	}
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

// addOtherStores adds what the run changed as other users, and what must stay for them.
func (p *plan) addOtherStores() {
	add := func(c wire.Change) *decide.Item {
		s := subject{c.Kind, c.Name}
		if _, ok := p.index[s]; !ok {
			it := decide.Item{Key: decide.Key{Kind: c.Kind, Name: c.Name}, Origin: decide.OtherStore}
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
		it.New = it.New || c.Before == "" || c.Kind == wire.ChangeUnit && it.Origin == decide.OtherStore && c.After == "running"
	}
	for _, kept := range p.sim.req.Keep {
		it := add(kept.Change)
		switch {
		case kept.Status == wire.UndoUnchanged: // another store has found its first state
			it.Obstacle, it.Edited, it.Done = nil, false, true
			if it.Kind == wire.ChangeFile && !it.Absent { // so the run has only created it again
				it.New = false
			}
			for _, e := range p.sim.chains[subject{it.Kind, it.Name}] {
				p.foreseen[e] = outcome{err: errSuperseded}
			}
		case it.Obstacle == nil:
			it.Obstacle = &decide.Action{Status: kept.Status, Reason: kept.Reason, Harmless: kept.Harmless}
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
