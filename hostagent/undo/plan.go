package undo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// plan is what an undo does with each entry and restart of a store. A preview prints it, and an undo carries it out.
type plan struct {
	sim      *undoer // has simulated the undo of everything, with an override
	foreseen map[*entry]outcome
	host     decide.Host
	index    map[subject]int // of host.Items
	restarts []restart       // one for each of host.Restarts
	due      *dueFile
	runs     runSummaries
	accounts *system.Accounts
	packages map[string]*system.Package // that the run installed
	remains  map[*step][]string         // what the packages of a step have created outside the tracked directories
	records  []string                   // see system.PackageRecords
	kept     []string                   // wire.UndoRequest.Kept, also with links resolved

	caches       map[string]bool         // see adoptCaches
	abandoned    []string                // new directories whose links are restored
	locks        map[string]*system.Lock // of the new users, should they stay
	serviceUsers []string                // new users that run services

	// These examine the host at their first call.
	processes    func() []usage.Process
	services     func() []*usage.Service
	surroundings func() *surroundings
	ended        func() time.Time // see endOfRun

	decided decide.Plan
}

// newPlan examines the host and decides. It changes nothing.
func newPlan(ctx context.Context, u *undoer, d *directory, log string, opt decide.Options) *plan {
	req := u.req
	sim := &undoer{store: u.store, h: u.h, req: req, chains: u.chains}
	sim.opt = Options{Check: true, Diff: u.opt.Diff}
	p := &plan{
		sim: sim, index: map[subject]int{}, caches: map[string]bool{}, due: readDue(d, log), accounts: system.ReadAccounts(),
		host: decide.Host{Options: opt, Logins: req.Logins, LoginChanged: req.LoginChanged, Irreversible: req.Irreversible},
		kept: withResolvedPaths(req.Kept),
	}
	if user := os.Getenv("SUDO_USER"); user != "" && len(p.host.Logins) == 0 { // the SSH configuration chose the login
		p.host.Logins = []string{user}
	}
	p.processes = sync.OnceValue(usage.Processes)
	p.services = sync.OnceValue(func() []*usage.Service { return p.findServices(ctx) })
	p.surroundings = sync.OnceValue(func() *surroundings { return p.search(ctx) })
	p.ended = sync.OnceValue(func() time.Time { return endOfRun(p) })

	p.adoptCaches(ctx)
	p.readPackages(ctx)
	p.simulate(ctx)
	if sim.overwrites = p.changedSince(); len(sim.overwrites) > 0 {
		p.simulate(ctx)
	}
	p.addItems(ctx)
	p.addOtherStores()
	p.addLockoutCauses()
	p.addPackageFacts(ctx)
	p.addLaterRuns(ctx, d, log)
	p.addEvidence(ctx, d)
	p.addRestarts(ctx)
	p.withholdLockout()
	p.decide()
	return p
}

// withResolvedPaths adds the names under which a log has the paths among some names.
func withResolvedPaths(names []string) []string {
	all := slices.Clone(names)
	for _, name := range names {
		if filepath.IsAbs(name) {
			all = append(all, files.Resolve(filepath.Clean(name)))
		}
	}
	return all
}

func (p *plan) keeps(key decide.Key) bool {
	return wire.Keeps(p.kept, wire.Change{Kind: key.Kind, Name: key.Name})
}

// simulate foresees the result of each entry if all later ones are restored.
func (p *plan) simulate(ctx context.Context) {
	u := p.sim
	u.preview, u.kinds, u.diffBytes = newPreview(u.req.Previewed), kinds{}, 0
	p.foreseen = map[*entry]outcome{}
	for _, s := range slices.Backward(u.h.steps) {
		for batch := range u.batches(ctx, undoOrder(s.entries)) {
			for e, result := range u.restoreEntries(ctx, batch) {
				p.foreseen[e] = result
				if e.Packaged && e.Kind == wire.ChangeFile && !e.Before.Exists() && u.chains[e.subject()][0] == e {
					u.preview.restored(e, e.After) // decide keeps the directories of those that remain
				}
				if e.Kind == wire.ChangePackage && result.err == nil {
					p.simulateRemoval(e.Name)
				}
			}
		}
	}
}

// decide applies the rule to the findings so far.
func (p *plan) decide() { p.decided = decide.Decide(&p.host) }

// action returns the decision for the resource of an entry.
func (p *plan) action(e *entry) decide.Action {
	i, ok := p.index[e.subject()]
	if !ok {
		return decide.Action{Verb: decide.Restore}
	}
	return p.decided.Items[i]
}

// allows reports whether an entry is to be restored if it differs. An entry that needs nothing now may
// need restoring by its turn, since hard links share their state.
func (p *plan) allows(e *entry) bool {
	err := p.foreseen[e].err
	switch p.action(e).Verb {
	case decide.Restore:
		return acted(err) || errors.Is(err, errUnchanged) && !p.superseded(e)
	case decide.Nothing:
		return e.Kind == wire.ChangeFile && errors.Is(err, errUnchanged) && !p.superseded(e)
	default:
		return false
	}
}

// errSuperseded is foreseen for an entry that cannot be restored, of a resource that gets its first state without it.
var errSuperseded = fmt.Errorf("%w", errUnchanged)

func (p *plan) superseded(e *entry) bool { return errors.Is(p.foreseen[e].err, errSuperseded) }
