package undo

import (
	"context"
	"path/filepath"
	"slices"

	"volant/hostagent/baseline/sites"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
)

// hasFailingUser reports whether the web sites that use a file all fail, or if it has none, the
// services. A failure elsewhere on the host says nothing about the file.
func hasFailingUser(ctx context.Context, t *transaction, file string) bool {
	list := t.services.list
	if t.req.Secondary {
		units, _ := system.ReadServices(ctx, false) // then nothing is known to fail
		list = slices.Concat(list, units)
	}

	var running []string
	var users []system.ServiceStatus
	for _, v := range list {
		if v.Up() {
			running = append(running, v.Name)
		}
		if t.services.reads(&v, file) {
			users = append(users, v)
		}
	}

	if t.asksSites() {
		related := slices.DeleteFunc(t.store.findSites(running), func(s sites.Site) bool { return !siteUses(s, file, users) })
		if len(related) > 0 {
			return len(sites.Check{}.Failing(ctx, related)) == len(related)
		}
	}

	works := func(v system.ServiceStatus) bool { return v.Up() }
	fails := func(v system.ServiceStatus) bool {
		return v.Condition == system.ServiceFailed || v.Condition == system.ServiceCrashed
	}
	return slices.ContainsFunc(users, fails) && !slices.ContainsFunc(users, works)
}

// siteUses reports whether a site is served by one of a file's users, or from the file's project.
func siteUses(site sites.Site, file string, users []system.ServiceStatus) bool {
	var endpoints []string
	for _, v := range users {
		if v.Is(site.Service) {
			return true
		}
		endpoints = append(endpoints, decide.NewWords(nil, []byte(v.Unit.Settings))...)
	}

	project := filepath.Dir(file)
	if filepath.Base(project) == "shared" {
		project = filepath.Dir(project)
	}
	return slices.ContainsFunc(decide.NewWords(nil, readTarget(site.File)), func(word string) bool {
		ofProject := within(word, project) && !usage.IsShared(project)
		return ofProject || (decide.IsEndpoint(word) && slices.Contains(endpoints, word))
	})
}
