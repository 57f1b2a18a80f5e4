package undo

import (
	"path/filepath"
	"slices"
	"strconv"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/generated"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// addPolicyUsers relates a change of SELinux's policy store to the ports that services listen on.
// A service that loses the label of its port fails only at its next start, so no check would tell.
func addPolicyUsers(p *plan) {
	for i := range p.host.Items {
		it := &p.host.Items[i]
		if it.Kind != wire.ChangeSELinux || it.Origin != decide.ThisStore {
			continue
		}

		it.Access = true
		chain := p.sim.chains[subject{it.Kind, it.Name}]
		before, after := chain[0].Before, chain[len(chain)-1].After
		added := system.LabeledPorts(before, after)
		if len(added)+len(system.LabeledPorts(after, before)) > 0 {
			it.Firewall = generated.SELinux
		}
		if len(added) == 0 || it.Done || it.Stays() || p.host.Lockout {
			continue
		}
		if file, port := listenerOn(p, added); file != "" {
			it.Add(dependency(file + " may need the label of port " + strconv.Itoa(int(port))))
		}
	}
}

// listenerOn returns configuration that the undo leaves alone and that may have a service listen on
// one of some ports: that of sshd, or any that is newer than the run.
func listenerOn(p *plan, ranges []system.PortRange) (file string, port uint16) {
	candidates := slices.DeleteFunc(slices.Clone(p.surroundings().files), func(file string) bool {
		ofPolicy := within(file, "/etc/selinux")
		return ofPolicy || (!decide.IsSSHConfig(file) && !p.configuredSince(file))
	})
	for _, file := range candidates {
		if decide.IsSSHConfig(file) && filepath.Base(file) != "sshd_config" && filepath.Ext(file) != ".conf" {
			continue // a backup
		}

		content := readStart(file)
		for _, word := range decide.Words(content) {
			number, err := strconv.ParseUint(word, 10, 16)
			port := uint16(number)
			labeled := slices.ContainsFunc(ranges, func(r system.PortRange) bool { return r.First <= port && port <= r.Last })
			if err == nil && labeled && decide.MayListenOn(content, port) {
				return file, port
			}
		}
	}
	return "", 0
}
