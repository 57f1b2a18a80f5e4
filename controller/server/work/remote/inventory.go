// Package remote runs the commands that are not runs: it lists inventories, queries hosts and
// revokes keys.
//
// These commands are not requests, so they do not go through the queue. [Service.Inventory] never
// waits: it returns what is known, and lists the hosts in the background if that may be outdated.
//
// Package executor builds the commands. Packages ui, api and alerts use the results.
package remote

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/runindex"
	"volant/controller/server/work/core"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
)

// Service is safe for concurrent use.
type Service struct {
	*core.Env
	Executor    *executor.Executor
	Requests    *requests.Service
	inventories inventoryCache
	names       nameCache
	questions   atomic.Int32  // calls of AskHosts in progress
	revocations chan struct{} // receives when hosts must learn of revoked keys
}

// New returns a Service, which starts nothing until Run is called.
func New(r *requests.Service) *Service {
	rm := &Service{Env: r.Env, Executor: r.Executor, Requests: r, revocations: make(chan struct{}, 1)}
	rm.inventories.entries, _ = simplelru.NewLRU[string, *cachedInventory](maxInventories, nil) // the size is positive
	rm.inventories.wanted = make(chan inventoryRequest, maxInventories)
	return rm
}

// Run does the background work until ctx is canceled.
func (rm *Service) Run(ctx context.Context) {
	for range executor.MaxListings {
		rm.Work.Loop(ctx, rm.listInventories) // ends with ctx
	}
	for {
		select {
		case <-rm.revocations:
			rm.Work.Go(func() { rm.contactHosts(ctx) }) // ends with ctx
		case <-ctx.Done():
			return
		}
	}
}

const (
	maxInventories = 32 // in the cache, and waiting to be listed
	// recheckAfter is how long an inventory is shown before the project's content is compared again.
	recheckAfter = 5 * time.Second
	// InventoryAge bounds the age of an inventory whose content is unchanged, since it may be dynamic.
	InventoryAge      = 5 * time.Minute
	inventoryErrorAge = 30 * time.Second

	noOwnHosts = "A job with steps has no hosts of its own. Use the job of a step."
)

// inventoryCache holds the inventories of jobs. Jobs with the same sources and limit share one.
type inventoryCache struct {
	mu      sync.Mutex
	entries *simplelru.LRU[string, *cachedInventory]
	wanted  chan inventoryRequest
}

type cachedInventory struct {
	model.Inventory
	withPlays bool     // playHosts are listed too
	playHosts []string // see Service.playHosts
	content   model.Content
	checked   time.Time
}

type inventoryRequest struct {
	entry   *cachedInventory
	project *projects.Project
	job     *jobs.Job
}

// Inventory returns what is known of the hosts of a job that the caller may view. It never waits:
// if that is missing or may be outdated, the hosts are listed in the background. Show only the
// result of VisibleInventory to a user.
func (rm *Service) Inventory(ctx context.Context, project, job string) (model.Inventory, error) {
	cached, err := rm.cachedInventory(ctx, project, job, false)
	return cached.Inventory, err
}

// cachedInventory implements Inventory, and returns a copy of the entry of the cache.
func (rm *Service) cachedInventory(ctx context.Context, project, job string, withPlays bool) (cachedInventory, error) {
	j, err := rm.Projects.VisibleJob(ctx, project, job)
	if err != nil {
		return cachedInventory{}, err
	}
	if j.Steps != nil {
		return cachedInventory{Inventory: model.Inventory{Error: noOwnHosts}}, nil
	}
	p, c := rm.Projects.Get(project), &rm.inventories
	key := fmt.Sprintf("%q %q %q %q %q %q %#v %t", project, p.Path, runspec.Values(j.Inventory), j.Limit, runspec.PlaybookDir(j), j.Vault, runspec.EnvOf(j), j.Alerts != nil)
	if withPlays {
		key += " " + job
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	entry, ok := c.entries.Get(key)
	if !ok {
		entry = &cachedInventory{withPlays: withPlays}
	} else if entry.Pending || time.Since(entry.checked) < recheckAfter {
		return *entry, nil
	}
	select {
	case c.wanted <- inventoryRequest{entry, p, j}:
		entry.Pending, entry.checked = true, time.Now()
		c.entries.Add(key, entry)
	default: // the caller asks again
	}
	out := *entry
	out.Pending = true
	return out, nil
}

// listInventories serves Inventory until ctx ends.
func (rm *Service) listInventories(ctx context.Context) {
	for c := &rm.inventories; ; {
		select {
		case <-ctx.Done():
			return
		case r := <-c.wanted:
			c.mu.Lock()
			next := *r.entry
			c.mu.Unlock()
			rm.refreshInventory(ctx, r, &next)
			next.Pending, next.checked = false, time.Now()
			c.mu.Lock()
			*r.entry = next
			c.mu.Unlock()
		}
	}
}

func (rm *Service) refreshInventory(ctx context.Context, r inventoryRequest, entry *cachedInventory) {
	content, _, _ := rm.Projects.Content(r.project) // a directory that is too large for a digest expires by age
	age := InventoryAge
	if entry.Error != "" {
		age = inventoryErrorAge
	}
	if content == entry.content && time.Since(entry.Listed) < age && !slices.Contains(runspec.Values(r.job.Inventory), jobs.Enrolled) {
		return
	}
	hosts, err := rm.readInventory(ctx, r.project, r.job)
	var addresses map[string]string
	if err == nil && r.job.Alerts != nil {
		listed, err := rm.Executor.AddressesOf(ctx, r.project, *runspec.AccessOf(r.job), runspec.PlaybookDir(r.job))
		addresses = listed
		if err != nil { // names still match
			rm.Log.Warn("Listing the addresses of hosts for alerts failed", "project", r.project.Name, "job", r.job.Name, "error", err)
		}
	}
	if err == nil && entry.withPlays {
		entry.playHosts = rm.playHosts(ctx, r.project, r.job)
	}
	entry.content, entry.Inventory = content, model.Inventory{Hosts: hosts, Addresses: addresses, Listed: time.Now()}
	if err != nil {
		if entry.Error = model.Refusal(err); entry.Error == "" {
			entry.Error = "The inventory could not be listed. See the server log."
			rm.Log.Warn("Listing an inventory failed", "project", r.project.Name, "job", r.job.Name, "error", err)
		}
	}
}

// readInventory returns the hosts within the limit of a job. Neither command prints variables or connects to a host.
func (rm *Service) readInventory(ctx context.Context, p *projects.Project, j *jobs.Job) ([]model.InventoryHost, error) {
	ctx, cancel := context.WithTimeout(ctx, executor.ListingTimeout)
	defer cancel()
	graph, err := rm.inventoryOutput(ctx, p, j, "inventory", "--graph")
	if err != nil {
		return nil, err
	}
	groups := parseGraph(graph)
	names := slices.Collect(maps.Keys(groups))
	if j.Limit != "" && len(names) > 0 { // --graph ignores it
		text, err := rm.inventoryOutput(ctx, p, j, "adhoc", "all", "--list-hosts", "--limit="+j.Limit)
		if err == nil {
			names, err = executor.ParseHosts(bufio.NewScanner(strings.NewReader(text)))
		}
		if err != nil {
			return nil, err
		}
	}
	if len(names) > runspec.MaxHosts {
		return nil, model.Errorf("The inventory has more than %d hosts, which is too many to list.", runspec.MaxHosts)
	}
	slices.SortFunc(names, runindex.CompareNames)
	hosts := make([]model.InventoryHost, len(names))
	for i, name := range names {
		slices.Sort(groups[name])
		hosts[i] = model.InventoryHost{Name: name, Groups: slices.Compact(groups[name])}
	}
	return hosts, nil
}

func (rm *Service) inventoryOutput(ctx context.Context, p *projects.Project, j *jobs.Job, args ...string) (string, error) {
	return rm.Executor.ListOutput(ctx, p, *runspec.AccessOf(j), runspec.PlaybookDir(j), args...)
}

// parseGraph returns the groups of each host in the output of inventory --graph, except all and ungrouped.
func parseGraph(text string) map[string][]string {
	groups := map[string][]string{}
	var parents []string // of the current line, below all
	for line := range strings.Lines(text) {
		indent, name, ok := strings.Cut(strings.TrimSuffix(line, "\n"), "|--")
		depth := len(indent) / len("  |")
		if !ok || strings.Trim(indent, " |") != "" || depth > len(parents) {
			continue
		}
		parents = parents[:depth]
		if strings.HasPrefix(name, "@") && strings.HasSuffix(name, ":") {
			parents = append(parents, name[1:len(name)-1])
		} else {
			groups[name] = slices.DeleteFunc(append(groups[name], parents...), func(g string) bool { return g == "ungrouped" })
		}
	}
	return groups
}
