package undo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// maxRevisions bounds how often a plan is decided again because an action failed.
const maxRevisions = 32

// plan is what an undo does with each entry and restart of a store. A preview prints it, and an undo carries it out.
type plan struct {
	sim      *undoer // has simulated the undo of everything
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
	read     map[int]bool               // items whose mentions are known
	budget   int64                      // bytes that may still be read for mentions

	configRead   int64                   // bytes of configuration that were read for mentions
	caches       map[string]bool         // see adoptCaches
	abandoned    []string                // new directories whose links are restored
	neededLinks  []int                   // items; see keepLinkFor
	locks        map[string]*system.Lock // of the new users, should they stay
	serviceUsers []string                // new users that run services

	namesFiltered bool // see dropKnownNames

	// These examine the host at their first call.
	processes    func() []usage.Process
	services     func() []*usage.Service
	surroundings func() *surroundings
	newFiles     func() map[string][]string // see newFilesByName

	decided   decide.Plan
	begun     map[int]bool // items of which an entry has been restored
	revisions int
}

// newPlan examines the host and decides. It changes nothing.
func newPlan(ctx context.Context, u *undoer, d *directory, log string) *plan {
	sim := &undoer{store: u.store, h: u.h, req: u.req, chains: u.chains, preview: newPreview(u.req.Previewed)}
	sim.opt = Options{Check: true, Diff: u.opt.Diff, Applications: u.opt.Applications}
	p := &plan{
		sim: sim, foreseen: map[*entry]outcome{}, index: map[subject]int{}, read: map[int]bool{}, begun: map[int]bool{},
		caches: map[string]bool{}, budget: maxMentionBytes, due: readDue(d, log), accounts: system.ReadAccounts(),
		host: decide.Host{Logins: u.req.Logins, LoginChanged: u.req.LoginChanged, Credentials: u.req.Credentials, Lockout: u.req.Lockout},
	}
	if user := os.Getenv("SUDO_USER"); user != "" && len(p.host.Logins) == 0 { // the SSH configuration chose the login
		p.host.Logins = []string{user}
	}
	p.processes = sync.OnceValue(usage.Processes)
	p.services = sync.OnceValue(func() []*usage.Service { return p.findServices(ctx) })
	p.surroundings = sync.OnceValue(func() *surroundings { return p.search(ctx) })
	p.newFiles = sync.OnceValue(func() map[string][]string { return newFilesByName(p) })

	p.adoptCaches(ctx)
	p.readPackages(ctx)
	dataSurvey{p}.acceptGroupWrites(ctx)
	p.simulate(ctx)
	p.addItems(ctx)
	p.addOtherStores()
	p.addLaterRuns(ctx, d, log)
	p.addOldMentions(ctx)
	p.addPackageFacts(ctx)
	addUninstalledServices(p)
	addUsedWebModules(ctx, p)
	addUsedPHPExtensions(ctx, p)
	addLastSudoRules(p, "/etc/sudoers")
	p.addEvidence(ctx)
	p.addUnproven()
	p.addLaterNeeds(ctx, d, log)
	p.addRemainingFiles(ctx)
	addRenumbered(ctx, p)
	addGenerated(ctx, p)
	addPolicyUsers(p)
	p.addRestarts(ctx)
	p.withholdLockout()
	p.decide(ctx)
	return p
}

// simulate foresees the result of each entry if all later ones are restored.
func (p *plan) simulate(ctx context.Context) {
	u := p.sim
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

// decide repeats the decision until it has had the mentions and services of everything that stays.
func (p *plan) decide(ctx context.Context) {
	for more := true; more; {
		p.decided, more = decide.Decide(&p.host), false
		for i, action := range p.decided.Items {
			if action.Verb == decide.Keep && p.readMentions(ctx, i) {
				addImports(p, &p.host.Items[i])
				more = true
			}
			if action.Verb == decide.Keep && p.host.Items[i].Binds && p.addServices() {
				more = true
			}
			if action.Verb == decide.Keep && len(p.host.Items[i].NewNames) > 0 && p.dropKnownNames() {
				more = true
			}
		}
	}
}

// action returns the decision for the resource of an entry. One that is partly restored is completed.
func (p *plan) action(e *entry) decide.Action {
	i, ok := p.index[e.subject()]
	if !ok || p.begun[i] {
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

// note takes the result of restoring an entry into account. What a failed one needs stays, as far as it is still there.
func (p *plan) note(ctx context.Context, e *entry, err error) {
	i := p.index[e.subject()]
	if acted(err) {
		p.begun[i] = true
	}
	if acted(err) || errors.Is(err, errUnchanged) || ctx.Err() != nil || p.revisions == maxRevisions {
		return
	}
	p.revisions++
	status, reason := classify(err)
	p.host.Items[i].Obstacle = &decide.Action{Status: status, Reason: reason}
	delete(p.begun, i)
	for r, action := range p.decided.Restarts {
		p.host.Restarts[r].Due = p.host.Restarts[r].Due || action.Verb == decide.Restore && len(p.begun) > 0
	}
	p.decide(ctx)
}

// needs returns the changes of other stores that must stay.
func (p *plan) needs() (list []wire.UndoItem) {
	for i, it := range p.host.Items {
		action := p.decided.Items[i]
		decidedHere := it.Obstacle == nil || slices.Contains(p.neededLinks, i)
		if it.Origin == decide.OtherStore && decidedHere && action.Verb == decide.Keep && len(list) < wire.MaxChanges {
			change := wire.Change{Kind: it.Kind, Name: it.Name}
			list = append(list, wire.UndoItem{Change: change, Status: action.Status, Reason: clip(action.Reason), Harmless: action.Harmless})
		}
	}
	return list
}
