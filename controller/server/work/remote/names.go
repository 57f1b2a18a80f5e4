package remote

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/runspec"
	"volant/internal/panics"
)

const (
	// namesAge is how long the names of a project are used before its files are read again.
	namesAge = time.Second
	// listedAge bounds the age of a listing whose project is unchanged, since it may be dynamic.
	listedAge = time.Minute
	// namesErrorAge keeps hosts that retry from repeating a listing that fails.
	namesErrorAge = 5 * time.Second
)

// nameCache has what ReservedNames last found in each project.
type nameCache struct {
	reading singleflight.Group // by project
	results sync.Map           // of *projectNames, by project
}

// projectNames is not modified once it is in the cache.
type projectNames struct {
	names    map[string]bool
	err      error
	expires  time.Time
	listings map[string]listing // by content and source
}

// listing has the hosts and groups of an inventory.
type listing struct {
	names []string
	at    time.Time
}

// ReservedNames returns, in lowercase, the names that have variables or are a host or a group of
// an inventory in a project, apart from volant.enrolled. It covers the current content and the
// released commits of converging jobs. If ctx ends first, the work goes on for the next caller.
func (rm *Service) ReservedNames(ctx context.Context, project string) (map[string]bool, error) {
	c := &rm.names
	cached := func() *projectNames {
		if last, ok := c.results.Load(project); ok {
			return last.(*projectNames)
		}
		return &projectNames{}
	}
	if last := cached(); time.Now().Before(last.expires) {
		return last.names, last.err
	}
	done := c.reading.DoChan(project, func() (any, error) { // ends with the timeout
		ctx, cancel := context.WithTimeout(model.Unrestricted(context.WithoutCancel(ctx)), 2*executor.ListingTimeout)
		defer cancel()
		next, age := &projectNames{names: map[string]bool{}, listings: map[string]listing{}}, namesAge
		next.err = panics.Catch(func() error { return rm.readNames(ctx, project, cached(), next) })
		if next.err != nil {
			age = namesErrorAge
		}
		next.expires = time.Now().Add(age)
		c.results.Store(project, next)
		return next.names, next.err
	})
	select {
	case result := <-done:
		return result.Val.(map[string]bool), result.Err
	case <-ctx.Done():
		return nil, errors.New("its inventories are still being listed")
	}
}

func (rm *Service) readNames(ctx context.Context, project string, last, next *projectNames) error {
	current := rm.Projects.Get(project)
	if len(current.Jobs) == 0 && len(current.Errors) > 0 {
		switch never, err := rm.Projects.NeverValid(ctx, project); {
		case err != nil:
			return err
		case !never:
			return fmt.Errorf("it is not ready: %s", current.Errors[0])
		}
		// It has no inventories without jobs, but its first job will use the variables that it has.
		names, err := rm.Projects.VariableNames(current)
		for _, name := range names {
			next.names[strings.ToLower(name)] = true
		}
		if errors.Is(err, fs.ErrNotExist) { // it has no files yet
			return nil
		}
		return err
	}
	versions := []*projects.Project{current}
	for _, j := range current.Jobs {
		if !j.Converge.On || current.Commit == "" { // a directory has only its current files
			continue
		}
		history, err := rm.History.Revisions(ctx, project, j.Name)
		if err != nil {
			return err
		}
		r := history.Released
		if r == nil || r.Content.Commit == "" || slices.ContainsFunc(versions, func(p *projects.Project) bool { return p.Commit == r.Content.Commit }) {
			continue
		}
		if err := rm.Projects.Restore(ctx, current, r.Content.Commit); err != nil {
			return fmt.Errorf("the released revision of %s: %w", j.Name, err)
		}
		released, err := rm.Projects.At(current, r.Content.Commit)
		if err != nil {
			return fmt.Errorf("the released revision of %s: %w", j.Name, err)
		}
		versions = append(versions, released)
	}
	for _, p := range versions {
		names, err := rm.Projects.VariableNames(p)
		if err != nil {
			return err
		}
		listed, err := rm.inventoryNames(ctx, p, last.listings, next.listings)
		if err != nil {
			return err
		}
		for _, name := range append(names, listed...) {
			next.names[strings.ToLower(name)] = true
		}
	}
	return nil
}

// inventoryNames returns the hosts and groups of the inventories of a project's jobs that are not
// in next yet, and adds them there. It takes recent listings from last.
func (rm *Service) inventoryNames(ctx context.Context, p *projects.Project, last, next map[string]listing) (names []string, _ error) {
	content := sync.OnceValue(func() model.Content {
		c, _, _ := rm.Projects.Content(p) // a directory that is too large for a digest expires by age
		return c
	})
	for _, j := range p.Jobs {
		for _, sources := range inventoriesOf(j) {
			access, dir := *runspec.AccessOf(j), runspec.PlaybookDir(j)
			access.Inventories = sources
			key := fmt.Sprintf("%v %q %q %q %#v", content(), sources, dir, access.Vault, access.Env)
			if _, done := next[key]; done {
				continue
			}
			l := last[key]
			if time.Since(l.at) > listedAge {
				graph, err := rm.Executor.ListOutput(ctx, p, access, dir, "inventory", "--graph")
				if err != nil {
					return nil, fmt.Errorf("the job %s: %w", j.Name, err)
				}
				l = listing{graphNames(graph), time.Now()}
			}
			next[key], names = l, append(names, l.names...)
		}
	}
	return names, nil
}

// inventoriesOf returns the lists of sources that a job can run with, without volant.enrolled.
// An empty list stands for the inventory of ansible.cfg.
func inventoriesOf(j *jobs.Job) (lists [][]string) {
	if j.Steps != nil {
		return nil
	}
	own := slices.DeleteFunc(runspec.Values(j.Inventory), func(source string) bool { return source == jobs.Enrolled })
	if len(own) > 0 || len(j.Inventory) == 0 {
		lists = append(lists, own)
	}
	for _, source := range runspec.Values(j.Launch.Inventories) {
		if source != jobs.Enrolled {
			lists = append(lists, []string{source})
		}
	}
	return lists
}

// graphNames returns the hosts and groups in the output of inventory --graph, also empty groups.
func graphNames(text string) (names []string) {
	for line := range strings.Lines(text) {
		if _, name, ok := strings.Cut(strings.TrimSuffix(line, "\n"), "|--"); ok {
			names = append(names, strings.TrimSuffix(strings.TrimPrefix(name, "@"), ":"))
		}
	}
	return names
}
