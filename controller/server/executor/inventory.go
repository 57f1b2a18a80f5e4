package executor

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/projects"
	"volant/controller/server/runindex"
)

const (
	maxInventories = 32 // in the cache, and waiting to be listed
	// recheckAfter is how long an inventory is shown before the project's content is compared again.
	recheckAfter = 5 * time.Second
	// inventoryAge bounds the age of an inventory whose content is unchanged, since it may be dynamic.
	inventoryAge      = 5 * time.Minute
	inventoryErrorAge = 30 * time.Second

	noOwnHosts = "A job with steps has no hosts of its own. Use the job of a step."
)

// inventoryCache holds the inventories of jobs. Jobs with the same sources and limit share one.
type inventoryCache struct {
	mu      sync.Mutex
	entries map[string]*cachedInventory
	wanted  chan inventoryRequest
}

type cachedInventory struct {
	model.Inventory
	content model.Content
	checked time.Time
}

type inventoryRequest struct {
	entry   *cachedInventory
	project *projects.Project
	job     *jobs.Job
}

// Inventory returns what is known of the hosts of a job that the caller may view. It never waits:
// if that is missing or may be outdated, the hosts are listed in the background.
func (e *Executor) Inventory(ctx context.Context, project, job string) (model.Inventory, error) {
	j, err := e.Projects.VisibleJob(ctx, project, job)
	if err != nil {
		return model.Inventory{}, err
	}
	if j.Steps != nil {
		return model.Inventory{Error: noOwnHosts}, nil
	}
	p, c := e.Projects.Get(project), &e.inventories
	key := fmt.Sprintf("%q %q %q %q %q %q %#v %t", project, p.Path, values(j.Inventory), j.Limit, playbookDir(j), j.Vault, EnvOf(j), j.Alerts != nil)
	c.mu.Lock()
	defer c.mu.Unlock()
	entry := c.entries[key]
	if entry == nil {
		if len(c.entries) >= maxInventories {
			delete(c.entries, slices.MinFunc(slices.Collect(maps.Keys(c.entries)), func(a, b string) int { return c.entries[a].checked.Compare(c.entries[b].checked) }))
		}
		entry = &cachedInventory{}
	} else if entry.Pending || time.Since(entry.checked) < recheckAfter {
		return entry.Inventory, nil
	}
	select {
	case c.wanted <- inventoryRequest{entry, p, j}:
		entry.Pending, entry.checked, c.entries[key] = true, time.Now(), entry
	default: // the caller asks again
	}
	out := entry.Inventory
	out.Pending = true
	return out, nil
}

// listInventories serves Inventory until ctx ends.
func (e *Executor) listInventories(ctx context.Context) {
	for c := &e.inventories; ; {
		select {
		case <-ctx.Done():
			return
		case r := <-c.wanted:
			c.mu.Lock()
			next := *r.entry
			c.mu.Unlock()
			e.refreshInventory(ctx, r, &next)
			next.Pending, next.checked = false, time.Now()
			c.mu.Lock()
			*r.entry = next
			c.mu.Unlock()
		}
	}
}

func (e *Executor) refreshInventory(ctx context.Context, r inventoryRequest, entry *cachedInventory) {
	content, _, _ := e.Projects.Content(r.project) // a directory that is too large for a digest expires by age
	age := inventoryAge
	if entry.Error != "" {
		age = inventoryErrorAge
	}
	if content == entry.content && time.Since(entry.Listed) < age && !slices.Contains(values(r.job.Inventory), jobs.Enrolled) {
		return
	}
	hosts, err := e.readInventory(ctx, r.project, r.job)
	var addresses map[string]string
	if err == nil && r.job.Alerts != nil {
		listed, err := e.domainsOf(ctx, r.project, *accessOf(r.job), playbookDir(r.job), "ansible_host")
		if addresses = singleValues(listed); err != nil { // names still match
			e.Log.Warn("Listing the addresses of hosts for alerts failed", "project", r.project.Name, "job", r.job.Name, "error", err)
		}
	}
	entry.content, entry.Inventory = content, model.Inventory{Hosts: hosts, Addresses: addresses, Listed: time.Now()}
	if err != nil {
		if entry.Error = refusal(err); entry.Error == "" {
			entry.Error = "The inventory could not be listed. See the server log."
			e.Log.Warn("Listing an inventory failed", "project", r.project.Name, "job", r.job.Name, "error", err)
		}
	}
}

func playbookDir(j *jobs.Job) string {
	if len(j.Playbook) == 0 {
		return "."
	}
	return filepath.Dir(j.Playbook[0].Value)
}

// readInventory returns the hosts within the limit of a job. Neither command prints variables or connects to a host.
func (e *Executor) readInventory(ctx context.Context, p *projects.Project, j *jobs.Job) ([]model.InventoryHost, error) {
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	graph, err := e.inventoryOutput(ctx, p, j, "inventory", "--graph")
	if err != nil {
		return nil, err
	}
	groups := parseGraph(graph)
	names := slices.Collect(maps.Keys(groups))
	if j.Limit != "" && len(names) > 0 { // --graph ignores it
		text, err := e.inventoryOutput(ctx, p, j, "adhoc", "all", "--list-hosts", "--limit="+j.Limit)
		if err == nil {
			names, err = parseHosts(bufio.NewScanner(strings.NewReader(text)))
		}
		if err != nil {
			return nil, err
		}
	}
	if len(names) > maxHosts {
		return nil, userError("The inventory has more than %d hosts, which is too many to list.", maxHosts)
	}
	slices.SortFunc(names, runindex.CompareNames)
	hosts := make([]model.InventoryHost, len(names))
	for i, name := range names {
		slices.Sort(groups[name])
		hosts[i] = model.InventoryHost{Name: name, Groups: slices.Compact(groups[name])}
	}
	return hosts, nil
}

func (e *Executor) inventoryOutput(ctx context.Context, p *projects.Project, j *jobs.Job, args ...string) (string, error) {
	return e.listOutput(ctx, p, *accessOf(j), playbookDir(j), args...)
}

// listOutput returns the output of a command that reads the inventories of d. dir is the playbook directory.
func (e *Executor) listOutput(ctx context.Context, p *projects.Project, d model.Definition, dir string, args ...string) (string, error) {
	d.SSHKey = ""
	cmd, files, err := e.hostCommand(ctx, p, &d, args, "--playbook-dir="+dir)
	if err != nil {
		return "", err
	}
	cmd.Env = append(cmd.Env, "ANSIBLE_FORCE_COLOR=false", "ANSIBLE_NOCOLOR=true", "ANSIBLE_VERBOSITY=0", "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED=true", "VOLANT_RECORD=false")
	out := &limited{most: maxListingSize}
	cmd.Stdout, cmd.SysProcAttr = out, cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	cmd.SysProcAttr.Setsid = true
	cmd.Cancel = func() error { return files.User.Signal(-cmd.Process.Pid, syscall.SIGKILL) } // with its inventory scripts
	if err := files.Start(cmd); err != nil {
		return "", err
	}
	switch err := cmd.Wait(); {
	case ctx.Err() != nil:
		return "", userError("Listing the inventory took longer than %s.", listingTimeout)
	case err != nil: // its messages may hold secrets, which only the record of a run masks
		return "", userError("Listing the inventory failed (%s): it has an error, or the job's limit matches no host. Preview the job to see the details.", err)
	case out.buf.Len() == maxListingSize:
		return "", userError("The inventory is too large to list.")
	}
	return out.buf.String(), nil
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
		if parents = parents[:depth]; strings.HasPrefix(name, "@") && strings.HasSuffix(name, ":") {
			parents = append(parents, name[1:len(name)-1])
		} else {
			groups[name] = slices.DeleteFunc(append(groups[name], parents...), func(g string) bool { return g == "ungrouped" })
		}
	}
	return groups
}
