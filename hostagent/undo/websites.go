package undo

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"

	"volant/hostagent/baseline"
	"volant/hostagent/baseline/sites"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// The graces of sites.Check before a put-back, in multiples of baseline.Settle.
const (
	siteGrace    = 4
	gatewayGrace = 15
)

// websites is what the first attempt of an undo found out about the host's sites.
type websites struct {
	Working []sites.Site `cbor:"1,keyasint,omitempty"`
	// Stops says that the undo stops a service, which may be the backend of a site.
	Stops bool `cbor:"2,keyasint,omitempty"`
	// Removes says that it only removes files, which may be those of an application.
	Removes bool `cbor:"3,keyasint,omitempty"`
}

func (t *transaction) asksSites() bool { return t.req.AskSites || t.req.Lockout }

// enforcesSites reports whether a failing site has the run's state put back. The reversal of an
// undo must be able to return to a state in which a site failed.
func (t *transaction) enforcesSites() bool {
	reversible := !t.req.Lockout && !t.Committed
	mayBeMeant := t.Sites.Removes || t.h.isUndo()
	return reversible && !mayBeMeant && !t.req.OthersPending
}

// readSites notes which sites work, if the undo is going to change something.
func (t *transaction) readSites(ctx context.Context) (w websites) {
	var restored []*decide.Item
	for i, action := range t.plan.decided.Items {
		if action.Verb == decide.Restore {
			restored = append(restored, &t.plan.host.Items[i])
		}
	}
	changes := len(restored) > 0 || len(t.Actions) > 0 || t.req.Handlers
	if !changes || !t.asksSites() {
		return w
	}

	some := func(is func(*decide.Item) bool) bool { return slices.ContainsFunc(restored, is) }
	bringsBack := some(func(it *decide.Item) bool { return it.IsPath() && !it.New })
	w.Removes = !bringsBack && some(func(it *decide.Item) bool { return it.IsPath() && !within(it.Name, "/etc") })
	stopsUnit := some(func(it *decide.Item) bool { return it.Kind == wire.ChangeUnit && it.New && !system.IsTrigger(it.Name) })
	w.Stops = stopsUnit || len(t.remaining()) < len(t.Expected)
	w.Working = sites.Working(ctx, t.presentSites())
	return w
}

// presentSites returns the sites of the services that worked and are meant to go on.
func (t *transaction) presentSites() []sites.Site {
	var names []string
	for _, s := range t.remaining() {
		if s.Up() {
			names = append(names, s.Name)
		}
	}
	for _, s := range t.Unresolved.Sites { // a preview expects no services
		if !slices.Contains(names, s.Service) {
			names = append(names, s.Service)
		}
	}
	return t.store.findSites(names)
}

// failingSites checks those of some sites that the host still has.
func (t *transaction) failingSites(ctx context.Context, list []sites.Site, c sites.Check) []sites.Answer {
	if len(list) == 0 || !t.asksSites() {
		return nil
	}
	return c.Failing(ctx, slices.DeleteFunc(t.presentSites(), func(s sites.Site) bool { return !slices.ContainsFunc(list, s.Same) }))
}

// brokenSites returns the failures of the sites that worked. They are named by their URLs, so that
// a put-back does not restart the web server for them.
func (t *transaction) brokenSites(ctx context.Context) (failures []baseline.Failure) {
	c := sites.Check{Grace: siteGrace * t.store.settle, GatewayGrace: gatewayGrace * t.store.settle}
	c.BackendStopped = t.Sites.Stops && !t.puttingBack
	for _, a := range t.failingSites(ctx, t.Sites.Working, c) {
		failures = append(failures, baseline.Failure{Name: t.siteName(a.Site), Reason: a.Reason(), Worked: true})
	}
	return failures
}

// reportSites adds the items of the failing sites for which nothing is put back. They do not fail
// the host, because the later batches may be what they need. A repeated undo asks them again.
func (t *transaction) reportSites(ctx context.Context) {
	list := t.Unresolved.Sites
	if t.checks() && !t.enforcesSites() {
		list = slices.Concat(list, t.Sites.Working)
	}
	failing := t.failingSites(ctx, list, sites.Check{Grace: t.store.settle, BackendStopped: t.Sites.Stops})

	t.Unresolved.Sites = nil
	for _, a := range failing {
		reason := a.Reason() + " after the undo"
		if t.req.OthersPending {
			reason += "; it may depend on other hosts, so undo again to check it when those are undone"
		}
		t.report(t.serviceEntry(wire.ChangeUnit, t.siteName(a.Site)), outcome{err: notReversed(reason)})
		t.Unresolved.Sites = append(t.Unresolved.Sites, a.Site)
	}
}

// surveySites serves wire.UndoSites.
func (t *transaction) surveySites(ctx context.Context) {
	var running []string
	for _, ofUser := range []bool{false, true} {
		list, _ := system.ReadServices(ctx, ofUser) // a user may have no access to a manager
		for _, s := range list {
			if s.Up() {
				running = append(running, s.Name)
			}
		}
	}

	present := t.store.findSites(running)
	if len(t.req.Previewed) == 0 {
		for _, s := range sites.Working(ctx, present) {
			t.items = append(t.items, wire.UndoItem{Change: siteChange(s), Status: wire.UndoUnchanged})
		}
		return
	}

	worked := slices.DeleteFunc(present, func(s sites.Site) bool { return !slices.Contains(t.req.Previewed, siteChange(s)) })
	c := sites.Check{Grace: siteGrace * t.store.settle, NoMaintenance: t.req.OthersPending}
	if t.req.Provisional {
		c.GatewayGrace = gatewayGrace * t.store.settle
	}
	for _, a := range c.Failing(ctx, worked) {
		reason := a.Reason() + " after the last batch, and worked before the first"
		t.report(t.serviceEntry(wire.ChangeUnit, t.siteName(a.Site)), outcome{err: notReversed(reason)})
	}
}

// siteChange identifies a site between requests by a digest, since its name may be private.
func siteChange(s sites.Site) wire.Change {
	return wire.Change{Kind: wire.ChangeUnit, Name: fmt.Sprintf("%x", sha256.Sum256([]byte(s.URL()))), Reversal: wire.ReversalNone}
}

// siteName returns the URL of a site, without a name from a file whose content must not be shown.
func (t *transaction) siteName(s sites.Site) string {
	target, _ := filepath.EvalSymlinks(s.File) // it may have no file
	for _, file := range []string{s.File, target} {
		if t.hidesDiff(&entry{Kind: wire.ChangeFile, Name: file}) {
			s.Name = ""
		}
	}
	return s.URL()
}
