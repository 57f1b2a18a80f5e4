package plan

import (
	"slices"

	"volant/actions"
	"volant/controller/report/record"
	"volant/internal/transaction"
)

// VersionConflict is a package that a later host would get in a version that no canary gets.
type VersionConflict struct {
	Canary, Host     string
	Tested, Untested transaction.Change
}

// ConflictWithCanaries returns the first conflict between hosts of one platform, or nil. isCanary
// has all hosts that count.
func (p *Plan) ConflictWithCanaries(isCanary map[string]bool) *VersionConflict {
	type key struct{ platform, name string }
	ofCanaries, tested := map[key]VersionConflict{}, map[string]bool{}
	for _, b := range p.Bindings {
		canary, changes := p.installations(b, func(host string) bool { return isCanary[host] })
		for _, c := range changes {
			ofCanaries[key{b.Platform, c.Name}], tested[c.String()] = VersionConflict{Canary: canary, Tested: c}, true
		}
	}

	counts := func(host string) bool { _, found := isCanary[host]; return found }
	for _, b := range p.Bindings {
		host, changes := p.installations(b, counts)
		for _, c := range changes {
			conflict, onCanary := ofCanaries[key{b.Platform, c.Name}]
			if onCanary && b.Platform != "" && !tested[c.String()] {
				conflict.Host, conflict.Untested = host, c
				return &conflict
			}
		}
	}
	return nil
}

// installations returns the first selected host of a binding and the packages that it gets, if any.
func (p *Plan) installations(b Binding, selects func(host string) bool) (string, []transaction.Change) {
	for _, place := range record.Numbers(b.Hosts, len(p.Report.Hosts)) {
		if host := p.Report.Hosts[place]; selects(host) {
			changes, _ := transaction.Parse(b.Packages) // Decode has validated them
			return host, slices.DeleteFunc(changes, func(c transaction.Change) bool { return c.New == "" })
		}
	}
	return "", nil
}

// Rebooted returns the hosts that the plan expects to reboot.
func (r *Report) Rebooted() map[string]bool {
	hosts := map[string]bool{}
	for _, e := range r.Entries {
		expected := !e.Precaution && !e.Unexpected
		if expected && e.Delegate == "" && actions.Short(e.Task.Module) == "reboot" {
			for _, host := range e.Hosts {
				hosts[host] = true
			}
		}
	}
	return hosts
}
