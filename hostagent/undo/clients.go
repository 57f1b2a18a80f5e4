package undo

import (
	"context"
	"fmt"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// client is configuration that somebody wrote after the run, with what it depends on.
type client struct {
	file  string
	ports []uint16
	units []string
}

// newClients returns the newer configuration that uses a port of this host or requires a unit.
func (s portSurvey) newClients() (list []client) {
	p := s.plan
	budget := maxMentionBytes
	for _, file := range p.surroundings().files {
		if budget <= 0 || !p.configuredSince(file) {
			continue
		}
		content := readStart(file)
		budget -= max(len(content), minMentionCost)

		c := client{file: file}
		if decide.IsServiceFile(file) {
			c.units = decide.RequiredUnits(content)
		}
		for _, use := range decide.PortUses(content, s.local) {
			if use.NamesServer() || len(p.oldServicesOf(file)) > 0 {
				c.ports = append(c.ports, use.Number)
			}
		}
		if len(c.units)+len(c.ports) > 0 {
			list = append(list, c)
		}
	}
	return list
}

// addedPorts returns the ports of a service that the host did not have before the run.
func (s portSurvey) addedPorts(v *system.ServiceStatus) (numbers []uint16) {
	for _, port := range v.Ports {
		ofNewPackage := s.plan.addsService(decide.UnitName(v.Name)) && !s.servedByAnother(v, port)
		if ofNewPackage || !slices.Contains(s.beforeRun.Ports, port) {
			numbers = append(numbers, port.Number)
		}
	}
	return numbers
}

// keepForNewClients keeps the services that the undo would stop, and the settings whose ports it
// would close, if newer configuration depends on them.
func (s portSurvey) keepForNewClients(ctx context.Context) {
	p := s.plan
	actions := s.planned()
	concerned := slices.DeleteFunc(slices.Clone(s.listening), func(v system.ServiceStatus) bool {
		return !hasAction(actions, v.Name, verbStop, verbRemove) && (v.Unmanaged || len(s.addedPorts(&v)) == 0)
	})
	if len(concerned) == 0 {
		return
	}

	revised := false
	for _, c := range s.newClients() {
		for i := range concerned {
			v := &concerned[i]
			unit := system.UnitFileName(v.Name)
			used := slices.DeleteFunc(s.addedPorts(v), func(number uint16) bool { return !slices.Contains(c.ports, number) })
			if (len(used) == 0 && !slices.Contains(c.units, unit)) || s.inputsOf(v).Has(c.file) {
				continue
			}

			if hasAction(actions, v.Name, verbStop, verbRemove) {
				p.read[len(p.host.Items)] = true
				user := decide.Item{Key: decide.Key{Kind: wire.ChangeFile, Name: c.file}, Origin: decide.LaterRun, Mentions: []string{unit}}
				p.host.Items = append(p.host.Items, user)
				p.decided.Items = append(p.decided.Items, decide.Action{Verb: decide.Keep})
			}
			s.keepOpen(v, used, c.file)
			revised = true
		}
	}
	if revised {
		p.decide(ctx)
	}
}

// keepOpen keeps the files with which the run gave a service one of some ports.
func (s portSurvey) keepOpen(v *system.ServiceStatus, ports []uint16, usedIn string) {
	for _, i := range s.restoredConfiguration() {
		if !s.reads(v, s.plan.host.Items[i].Name) {
			continue
		}

		old, now := s.versions(i)
		oldWords, words := decide.Words(old), decide.Words(now)
		for _, number := range ports {
			port := system.Port{Number: number}
			if namesPort(words, port) && !namesPort(oldWords, port) {
				reason := fmt.Sprintf("it opens %s, and %s is newer than the run and leads there", s.nameOfPort(i, number), usedIn)
				obstruct(s.plan, i, conflict(reason))
			}
		}
	}
}
