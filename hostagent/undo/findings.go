package undo

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// changedSince returns the finding of a resource that is not as the run left it.
func changedSince(reason string) decide.Finding {
	return decide.Finding{Cause: wire.CauseChangedSince, Reason: reason}
}

// dependency returns the finding of a change that something newer needs.
func dependency(reason string) decide.Finding {
	return decide.Finding{Cause: wire.CauseDependency, Reason: reason}
}

// newerData returns the finding of a change whose reversal would separate a service from its data.
func newerData(reason string) decide.Finding {
	return decide.Finding{Cause: wire.CauseNewerData, Reason: reason}
}

// staying returns a finding with which not even an override restores the item.
func staying(f decide.Finding) decide.Finding {
	f.Stays = true
	return f
}

const writtenByService = "it has data that was written since the run"

// ownChanges returns the changes of a resource that the simulation reverses.
func ownChanges(chain []*entry) []*entry {
	chain = slices.DeleteFunc(slices.Clone(chain), (*entry).stopsService)
	for len(chain) > 0 && chain[0].Packaged {
		chain = chain[1:]
	}
	return chain
}

func (p *plan) failed(e *entry) bool {
	return !acted(p.foreseen[e].err) && !errors.Is(p.foreseen[e].err, errUnchanged)
}

// obstacle returns the change at which the simulation stopped before it had taken a resource all
// the way back, or nil.
func (p *plan) obstacle(chain []*entry) *entry {
	if len(chain) == 0 || !p.failed(chain[0]) {
		return nil
	}
	at := len(chain) - 1
	for !p.failed(chain[at]) || chain[at].Packaged {
		at--
	}
	return chain[at]
}

// changedSince returns the resources that the simulation found in another state than the run left
// them in, each with the evidence. An override overwrites those.
func (p *plan) changedSince() map[subject]string {
	found := map[subject]string{}
	for key, chain := range p.sim.chains {
		chain = ownChanges(chain)
		e := p.obstacle(chain)
		if e == nil {
			continue
		}

		err := p.foreseen[e].err
		edited := errors.Is(err, errEdited)
		// A directory with files, or a group with members, may only be waiting for another
		// override.
		occupied := errors.Is(err, files.ErrNotEmpty) || (e.Kind == wire.ChangeGroup && !edited)
		if !errors.Is(err, resource.ErrConflict) || occupied || (edited && p.belongsToService(chain)) {
			continue
		}
		_, found[key] = classify(err)
		if edited && slices.ContainsFunc(chain[slices.Index(chain, e):], func(e *entry) bool { return acted(p.foreseen[e].err) }) {
			found[key] = "something else changed it between two tasks of the run"
		}
	}
	return found
}

// belongsToService reports whether a file is expected to change: it is a log, the run created it
// for a service to write, or a process writes it. Removing it would lose that data.
func (p *plan) belongsToService(chain []*entry) bool {
	first := chain[0]
	if st := usage.Stat(first.Name); first.Kind != wire.ChangeFile || st == nil || st.Mode&unix.S_IFMT != unix.S_IFREG {
		return false
	}
	if first.Before.Exists() {
		return isLog(first.Name)
	}
	return p.isData(first.Name) || p.isLiveData(first.Name)
}

// isLiveData reports whether a file is a database, or is open for writing.
func (p *plan) isLiveData(file string) bool {
	writes := func(process usage.Process) bool { return slices.Contains(process.Writes, file) }
	return !decide.IsConfig(file) && (usage.IsDatabase(file) || slices.ContainsFunc(p.processes(), writes))
}

// addOutcome notes how far the simulation took a resource back, apart from what its package did
// first.
func (p *plan) addOutcome(it *decide.Item, chain []*entry) {
	chain = ownChanges(chain)
	evidence, overwritten := p.sim.overwrites[subject{it.Kind, it.Name}]
	if overwritten && !p.changedAsExpected(chain) {
		it.Add(changedSince(evidence))
	}
	if overwritten && it.Kind == wire.ChangeFile && !it.New && rewrites(chain) && p.isLiveData(it.Name) {
		it.Add(newerData(writtenByService))
	}

	acts := slices.ContainsFunc(chain, func(e *entry) bool { return acted(p.foreseen[e].err) })
	switch e := p.obstacle(chain); {
	case e == nil:
		it.Done = !acts
		for _, e := range chain {
			if p.failed(e) && !e.Unknown && !e.Packaged {
				p.foreseen[e] = outcome{err: errSuperseded}
			}
		}
	case acts && p.host.Lockout: // the later changes may be the cause
	default:
		it.Add(p.findingOf(e, chain))
	}
}

// changedAsExpected reports whether a new file outside /etc differs from its recorded state for a
// reason other than an edit after the run. Either a command changed it during the run, or it is a
// directory that a service has filled with data.
func (p *plan) changedAsExpected(chain []*entry) bool {
	first := chain[0]
	if first.Kind != wire.ChangeFile || first.Before.Exists() || strings.Contains(first.Name, "/etc/") {
		return false
	}
	byCommand := p.sim.req.UnknownEffects && !p.failed(first) && !changeTime(first.Name).After(p.ended())
	return byCommand || (isDir(first.After) && errors.Is(p.foreseen[first].err, files.ErrNotEmpty))
}

// findingOf returns the finding of a change that not even an override reverses.
func (p *plan) findingOf(e *entry, chain []*entry) decide.Finding {
	err := p.foreseen[e].err
	_, reason := classify(err)
	conflicts := errors.Is(err, resource.ErrConflict)
	switch {
	case errors.Is(err, files.ErrNotEmpty) && !chain[0].Before.Exists():
		return decide.Note(reason) // see addFilledDirectories
	case errors.Is(err, errEdited) && p.belongsToService(chain):
		return decide.Note(writtenByService)
	case conflicts && ofAccount(e.Kind) && !chain[0].Before.Exists(): // it has a session or a member
		return staying(dependency(reason))
	case conflicts:
		return staying(changedSince(reason))
	case e.installs() && e.Reversal != wire.ReversalNone && errors.Is(err, resource.ErrNotReversed):
		return staying(dependency(reason))
	case !slices.ContainsFunc(chain, (*entry).isRecorded):
		return decide.Finding{Reason: reason, Stays: true}
	}
	return decide.Irreversible(reason)
}

// isRecorded reports whether a change is known to be the run's, and is of a place that undo covers.
// The others are listed like the unknown effects of a command.
func (e *entry) isRecorded() bool {
	return !e.Observed || e.Reversal != wire.ReversalNone || e.Doubt == noDoubt
}

// addFilledDirectories finds the configuration that somebody has since put into the run's new
// directories. Other files there are taken for the data of a service.
func (p *plan) addFilledDirectories(ctx context.Context) {
	for i := range p.host.Items {
		it := &p.host.Items[i]
		if !it.Dir || !it.New || !it.Stays() || it.Origin != decide.ThisStore || !strings.Contains(it.Name, "/etc/") {
			continue
		}
		usage.Walk(ctx, it.Name, 1, maxSearchEntries, func(file string, _ fs.DirEntry) bool {
			ofService := isLog(file) || usage.IsRuntime(file) || usage.IsDatabase(file) || usage.IsCache(filepath.Base(file))
			if !ofService && !p.changedByRun(file) && writtenSince(p, file) {
				it.Add(staying(changedSince(file + " was put into it after the run")))
			}
			return false
		})
	}
}

// addReplacedPasswords finds the files in which the run replaced a password, key or token. The old
// one may have leaked, and its server may no longer accept it.
func addReplacedPasswords(p *plan) {
	if p.sim.h.isUndo() { // the run that it reversed had set the password that would return
		return
	}

	budget := maxMentionBytes
	for it, chain := range p.undecided(wire.ChangeFile) {
		replaced := !it.New && !it.Absent && !it.Dir && !it.Link && rewrites(chain)
		if !replaced || budget <= 0 || resource.DecidesAccess(it.Kind, it.Name) || p.isData(it.Name) {
			continue
		}
		old, _ := p.oldContent(chain)
		now := readStart(it.Name)
		budget -= max(len(old)+len(now), minMentionCost)
		if bytes.IndexByte(now, 0) < 0 && decide.ReplacesPassword(it.Name, old, now) {
			it.Add(decide.Finding{Cause: wire.CauseCredential, Reason: "the run replaced a password, key or token in it"})
		}
	}
}
