package undo

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/inventory"
	"volant/controller/record"
	"volant/wire"
)

const (
	// maxDependents bounds the hosts outside an undo whose web sites it checks.
	maxDependents = 20
	// dependentsTimeout is how long those hosts can delay the start of an undo.
	dependentsTimeout = 10 * time.Second
)

// dependent is a host that a later run has changed, so that it may need the changes of the undone
// run. Its web sites are asked with the logins and the undo data of the later run.
type dependent struct {
	*hostPlan
	run *Plan
}

// AddDependents notes the other hosts that later runs in dir have changed with the same inventory.
func (p *Plan) AddDependents(dir record.Dir) {
	seen := map[string]bool{}
	for run, hosts := range inEffect(dir, p.ID) {
		undoesLaterRun := run.Command == Command && run.Pattern >= p.ID
		if undoesLaterRun || !sharesInventory(p.Summary, run.Summary) {
			continue
		}

		later := &Plan{Summary: run.Summary}
		for _, h := range hosts {
			own := p.hosts[h.name]
			isUndone := own != nil && own.changed()
			if !isUndone && !seen[h.name] && len(route{locate: later.Locate}.logins(h)) > 0 {
				seen[h.name] = true
				p.dependents = append(p.dependents, dependent{h, later})
			}
		}
	}
}

// sharesInventory reports whether two runs have the same inventory sources.
func sharesInventory(a, b *record.Summary) bool {
	sources := func(s *record.Summary) (paths []string) {
		for _, name := range s.Inventory {
			if !filepath.IsAbs(name) && !strings.HasPrefix(name, "~/") {
				name = filepath.Join(s.Dir, name)
			}
			paths = append(paths, filepath.Clean(name))
		}
		slices.Sort(paths)
		return paths
	}
	return a.Hosts != nil && b.Hosts != nil && slices.Equal(sources(a), sources(b))
}

// selectDependents chooses the most recently changed dependents among the hosts within the limit.
func (u *undoing) selectDependents(selected []*inventory.Host) {
	allowed := map[string]bool{}
	for _, h := range selected {
		allowed[h.Name] = !u.added[h.Name]
	}

	u.dependents = map[string]dependent{}
	for _, d := range u.plan.dependents {
		switch {
		case !allowed[d.name]:
		case len(u.dependents) == maxDependents:
			u.unchecked = append(u.unchecked, d.name)
		default:
			d.run.MoveTo(u.plan.Locate(d.run.Dir), u.plan.home)
			u.dependents[d.name] = d
		}
	}
}

// noteDependentSites notes the working web sites of the dependents that answer in time.
func (u *undoing) noteDependentSites(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, dependentsTimeout)
	defer cancel()

	if len(u.unchecked) > 0 {
		const format = "The undo checks the web sites of only %d hosts that later runs have changed. It skips %d more, such as %s."
		u.project.Display.Note(format, maxDependents, len(u.unchecked), u.unchecked[0])
	}

	names := slices.Sorted(maps.Keys(u.dependents))
	var errs map[string]error
	u.dependentSites, errs = u.askDependents(ctx, names, false)
	if missed := slices.DeleteFunc(names, func(name string) bool { return errs[name] == nil }); len(missed) > 0 {
		u.project.Display.Note("The undo cannot check the web sites of these hosts, which later runs have changed: %s.", strings.Join(missed, ", "))
	}
}

// askDependents is askSites for dependents. It records nothing, and uses only installed agents.
func (u *undoing) askDependents(ctx context.Context, names []string, enforced bool) (found map[string][]wire.UndoItem, unasked map[string]error) {
	if len(names) == 0 {
		return nil, nil
	}
	u.project.Inventory.Only(names)
	defer u.project.Inventory.Only(u.names)

	opt := *u.opt
	opt.Request.Changes = nil
	opt.Request.Login.Passive = true
	opt.Request.Forks = maxDependents // so that an unreachable host does not use up the time of others
	return u.askSitesWith(ctx, opt, names, enforced)
}

// checkDependentSites has the run's state put back if a noted site of a dependent fails. Dependents
// have no results, so it names the site in those of the hosts that the undo has changed.
func (u *undoing) checkDependentSites(ctx context.Context, batches [][]string) {
	changed := slices.DeleteFunc(slices.Clone(u.names), func(name string) bool { return !needsPutBack(u.results[name]) })
	if len(changed) == 0 {
		return
	}

	names := slices.Sorted(maps.Keys(u.dependentSites))
	enforced := u.plan.Command != Command // see enforcesSites
	failing, unasked := u.askAndPutBack(ctx, batches, names, enforced, u.askDependents)
	for _, name := range names {
		host := name + ", which the later run " + u.dependents[name].run.ID + " has changed"
		for i := range failing[name] {
			failing[name][i].Change.Name += " on " + name
			failing[name][i].Reason += "; the later run " + u.dependents[name].run.ID + " has changed that host"
		}
		for _, undone := range changed {
			if len(failing[name]) > 0 {
				addFailingSites(u.results[undone], failing[name])
			}
			if err := unasked[name]; err != nil {
				markUnverified(u.results[undone], "the web sites of "+host+", could not be checked after the last batch: "+err.Error())
			}
		}
	}
}
