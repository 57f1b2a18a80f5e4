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

// resolvedScript matches the setting with which nginx gives PHP a path without links.
var resolvedScript = lazyregexp.New(`(?m)^[^#\n]*SCRIPT_FILENAME\s+"?\$realpath_root`)

func isPHPFPM(service string) bool {
	return strings.HasPrefix(service, "php") && strings.Contains(service, "fpm")
}

// phpModules match a file if Apache runs PHP in its own processes, by the name of its service.
var phpModules = map[string]string{
	"apache2": "/etc/apache2/mods-enabled/php*.load",
	"httpd":   "/etc/httpd/modules/libphp*.so",
}

func runsPHP(service string) bool {
	modules, _ := filepath.Glob(phpModules[service]) // the patterns are valid
	return isPHPFPM(service) || len(modules) > 0
}

// refreshPHP reloads PHP if the plan restores scripts or a link to them. It caches both, so it
// would go on serving the run's release, or fail once that is removed.
func (s *services) refreshPHP(ctx context.Context) {
	for i := range s.list {
		v := &s.list[i]
		if !v.Up() || !runsPHP(v.Name) || s.plan.keeps(decide.Key{Kind: wire.ChangeUnit, Name: v.Name}) {
			continue
		}
		if actions, _ := s.actions(ctx); hasAction(actions, v.Name, verbStart, verbRestart, verbReload, verbStop, verbRemove) {
			continue
		}

		links, obstacle := s.cachedLinks(ctx, v), s.restartObstacle(v)
		switch {
		case obstacle == "" && (len(links) > 0 || s.plan.restoresPHP()):
			s.added = append(s.added, serviceAction{Name: v.Name, Verb: verbReload, Added: true, Reason: "it caches scripts and the targets of links"})
		case len(links) > 0:
			s.added = append(s.added, serviceAction{Name: v.Name, Verb: verbReport, Added: true, CachesLinks: true, Reason: "it may still serve the run's release: " + obstacle})
			for _, link := range links {
				s.leaveRelease(link, v.Name)
			}
		}
	}
}

// restoresPHP reports whether a script gets its old content back.
func (p *plan) restoresPHP() bool {
	for i, it := range p.host.Items {
		if filepath.Ext(it.Name) == ".php" && !it.New && p.decided.Items[i].Verb == decide.Restore {
			return true
		}
	}
	return false
}

// dropReloaded forgets the cached links of the services that were reloaded since, or will be.
func (u *unresolved) dropReloaded(ctx context.Context, planned []serviceAction) {
	u.Actions = slices.DeleteFunc(u.Actions, func(a serviceAction) bool {
		if !a.CachesLinks {
			return false
		}
		return hasAction(planned, a.Name, verbReload) || system.LastReload(ctx, a.Name).After(time.Unix(0, u.Time))
	})
}

// cachedLinks returns the restored links for which PHP may still have the run's target.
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
		if !stale || !linksToPHP(ctx, it.Name) {
			continue
		}
		if !isPHPFPM(v.Name) || !resolvedByNginx(p.services(), it.Name) {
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
