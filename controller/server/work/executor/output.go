package executor

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/internal/capped"
)

// SingleValues returns the value of each host that has exactly one.
func SingleValues(listed map[string][]string) map[string]string {
	addresses := map[string]string{}
	for host, values := range listed {
		if len(values) == 1 {
			addresses[host] = values[0]
		}
	}
	return addresses
}

// DomainsOf returns the output of `volant inventory --domains`. dir is the playbook directory.
func (e *Executor) DomainsOf(ctx context.Context, p *projects.Project, d model.Definition, dir, by string) (map[string][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, ListingTimeout)
	defer cancel()
	text, err := e.ListOutput(ctx, p, d, dir, "inventory", "--list", "--domains="+by)
	if err != nil {
		return nil, err
	}
	var listed map[string][]string
	if err := json.Unmarshal([]byte(text), &listed); err != nil {
		return nil, fmt.Errorf("reading the failure domains: %w", err)
	}
	return listed, nil
}

// ListOutput returns the output of a command that reads the inventories of d. dir is the playbook directory.
func (e *Executor) ListOutput(ctx context.Context, p *projects.Project, d model.Definition, dir string, args ...string) (string, error) {
	d.SSHKey = ""
	cmd, files, err := e.HostCommand(ctx, p, &d, args, "--playbook-dir="+dir)
	if err != nil {
		return "", err
	}
	cmd.Env = append(cmd.Env, "ANSIBLE_FORCE_COLOR=false", "ANSIBLE_NOCOLOR=true", "ANSIBLE_VERBOSITY=0", "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED=true", "VOLANT_RECORD=false")
	out := &capped.Head{Max: MaxListingSize}
	cmd.Stdout, cmd.SysProcAttr = out, cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	cmd.SysProcAttr.Setsid = true
	cmd.Cancel = func() error { return files.User.Signal(-cmd.Process.Pid, syscall.SIGKILL) } // with its inventory scripts
	wait, err := e.Start(cmd, files)
	if err != nil {
		return "", err
	}
	switch err := wait(); {
	case ctx.Err() != nil:
		return "", model.Errorf("Listing the inventory took longer than %s.", ListingTimeout)
	case err != nil: // its messages may hold secrets, which only the record of a run masks
		return "", model.Errorf("Listing the inventory failed (%s): it has an error, or the job's limit matches no host. Preview the job to see the details.", err)
	case out.Buf.Len() == MaxListingSize:
		return "", model.Errorf("The inventory is too large to list.")
	}
	return out.Buf.String(), nil
}

const (
	// ListingTimeout is how long the hosts of a request may take to list.
	ListingTimeout = time.Minute
	// MaxListings bounds the listings that run at a time.
	MaxListings = 4 // at a time
	// MaxListingSize bounds the output of a listing.
	MaxListingSize = 64 << 20 // bytes of output; each play lists its hosts
)

// ParseHosts returns the sorted names in the output of --list-hosts.
func ParseHosts(lines *bufio.Scanner) (hosts []string, err error) {
	lines.Buffer(nil, MaxListingSize)
	lists, left := 0, 0
	for lines.Scan() {
		line := strings.TrimSpace(lines.Text())
		if left > 0 {
			hosts, left = append(hosts, line), left-1
		} else if count, ok := strings.CutPrefix(line, "hosts ("); ok {
			if left, err = strconv.Atoi(strings.TrimSuffix(count, "):")); err != nil {
				return nil, fmt.Errorf("reading the list of hosts: %w", err)
			}
			lists++
		}
	}
	slices.Sort(hosts)
	hosts = slices.Compact(hosts)
	if lists == 0 || left != 0 {
		return nil, model.Errorf("The list is incomplete.")
	}
	return hosts, lines.Err()
}

// RevokeWithin bounds how long all hosts of a project may take.
const RevokeWithin = 15 * time.Minute
