package executor

import (
	"context"
	"net/netip"
	"path/filepath"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/runspec"
)

// ListAddresses is AddressesOf for the inventory of a run.
func (e *Executor) ListAddresses(ctx context.Context, spec model.RunSpec, p *projects.Project) (map[string]string, error) {
	d := runspec.Launched(spec)
	return e.AddressesOf(ctx, p.WithBranches(spec.Content.Branches), d, filepath.Dir(d.Playbooks[0]))
}

// AddressesOf returns the addresses by which gates and alerts find hosts: ansible_host, or else the
// address from which an enrolled host connects. dir is the playbook directory.
func (e *Executor) AddressesOf(ctx context.Context, p *projects.Project, d model.Definition, dir string) (map[string]string, error) {
	listed, err := e.DomainsOf(ctx, p, d, dir, "ansible_host")
	if err != nil || !slices.Contains(d.Inventories, jobs.Enrolled) {
		return SingleValues(listed), err
	}
	observed, err := e.DomainsOf(ctx, p, d, dir, "volant_address")
	return withObserved(SingleValues(listed), SingleValues(observed)), err
}

// withObserved adds the addresses that the relay has seen to those of the inventory. A host does
// not report such an address, but may share it with others behind NAT or a proxy. So it never
// competes with an address of the inventory, and the matcher ignores one that several hosts have.
func withObserved(addresses, observed map[string]string) map[string]string {
	configured := map[netip.Addr]bool{}
	for _, address := range addresses {
		if ip, err := netip.ParseAddr(address); err == nil {
			configured[ip.Unmap()] = true
		}
	}
	for host, address := range observed {
		ip, err := netip.ParseAddr(address)
		usable := err == nil && !ip.IsLoopback() && !configured[ip.Unmap()] // in a label, loopback is the machine of Prometheus
		if usable && addresses[host] == "" {
			addresses[host] = ip.Unmap().String()
		}
	}
	return addresses
}
