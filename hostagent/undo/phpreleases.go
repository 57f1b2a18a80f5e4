package undo

import (
	"context"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/internal/lazyregexp"
	"volant/wire"
)

// cachesLinks begins the reason of a verbReport that a reload settles.
const cachesLinks = "it may still serve the run's release: "

// resolvedScript matches the setting with which nginx gives PHP a path without links.
var resolvedScript = lazyregexp.New(`(?m)^[^#\n]*SCRIPT_FILENAME\s+"?\$realpath_root`)

func isPHPFPM(service string) bool {
	return strings.HasPrefix(service, "php") && strings.Contains(service, "fpm")
}

// refreshPHPLinks reloads PHP-FPM if the plan restores a link to scripts. It caches the targets of
// links, so it would go on serving the run's release, or fail once that is removed.
func (s *services) refreshPHPLinks(ctx context.Context) {
	for i := range s.list {
		v := &s.list[i]
		if !v.Up() || !isPHPFPM(v.Name) {
			continue
		}
		if actions, _ := s.actions(ctx); hasAction(actions, v.Name, verbStart, verbRestart, verbReload, verbStop, verbRemove) {
			continue
		}
		if links := s.cachedLinks(ctx, v); len(links) > 0 {
			s.reloadOrKeep(ctx, v.Name, links, s.riskOfRestart(ctx, v.Name)) // its reload starts its program anew
		}
	}
}

// reloadOrKeep reloads a service, or keeps the releases behind some links if that has a risk.
func (s *services) reloadOrKeep(ctx context.Context, service string, links []string, risk string) {
	if risk == "" {
		s.added = append(s.added, serviceAction{Name: service, Verb: verbReload, Added: true, Reason: "it caches the targets of links"})
		return
	}

	s.added = append(s.added, serviceAction{Name: service, Verb: verbReport, Added: true, Reason: cachesLinks + risk})
	for _, link := range links {
		_, release, ok := switchedRelease(s.plan.sim.chains[subject{wire.ChangeFile, link}])
		if ok && !s.plan.host.Lockout { // there, the release may be the cause
			s.keepRelease(ctx, release, service)
		}
	}
}

// dropReloaded forgets the cached links of the services that were reloaded since, or will be.
func (u *unresolved) dropReloaded(ctx context.Context, planned []serviceAction) {
	u.Actions = slices.DeleteFunc(u.Actions, func(a serviceAction) bool {
		if !strings.HasPrefix(a.Reason, cachesLinks) {
			return false
		}
		return hasAction(planned, a.Name, verbReload) || system.LastReload(ctx, a.Name).After(time.Unix(0, u.Time))
	})
}

// cachedLinks returns the restored links for which PHP-FPM may still have the run's target.
func (s *services) cachedLinks(ctx context.Context, v *system.ServiceStatus) (links []string) {
	p := s.plan
	for i, it := range p.host.Items {
		if it.Kind != wire.ChangeFile || it.New || it.Dir {
			continue
		}

		stale := p.decided.Items[i].Verb == decide.Restore
		if it.Done {
			_, _, releaseRemains := switchedRelease(p.sim.chains[subject{it.Kind, it.Name}])
			stale = releaseRemains && !s.lastLoad(ctx, v).After(changeTime(it.Name))
		}
		if stale && linksToPHP(ctx, it.Name) && !resolvedByNginx(p.services(), it.Name) {
			links = append(links, it.Name)
		}
	}
	return links
}

// linksToPHP reports whether a path is a link to a directory with scripts in its first levels.
func linksToPHP(ctx context.Context, path string) (found bool) {
	const depth = 3
	target, links := usage.Follow(path)
	if !slices.Contains(links, path) || !usage.IsDir(target) {
		return false
	}

	usage.Walk(ctx, target, depth, maxDataEntries, func(file string, e fs.DirEntry) bool {
		found = found || filepath.Ext(file) == ".php"
		return !found && e.Name() != "node_modules"
	})
	return found
}

// resolvedByNginx reports whether nginx serves a link, and each of those sites resolves it.
func resolvedByNginx(services []*usage.Service, link string) bool {
	var sites []string
	for _, service := range services {
		for path, files := range service.NamedIn {
			if service.Name == "nginx" && within(path, link) {
				sites = append(sites, files...)
			}
		}
	}

	passesLink := func(site string) bool { return !resolvedScript.MatchString(string(readTarget(site))) }
	return len(sites) > 0 && !slices.ContainsFunc(sites, passesLink)
}
