package pipeline

import (
	"slices"
	"strings"

	"volant/controller/server/model"
)

// Reached returns the hosts of a wave or slice that are neither pending nor, in a job with converge, held.
func Reached(p *model.Pipeline, s model.Stage) []string {
	if !p.Converges || s.OfUndo {
		return s.Hosts
	}
	return model.Without(model.Without(s.Hosts, p.Pending), p.Held)
}

// Applied returns the hosts of Stayed on which the last attempt of a stage has not failed.
func Applied(p *model.Pipeline, s model.Stage) []string {
	if len(s.Attempts) == 0 {
		return nil
	}
	return model.Without(Stayed(p, s), FailedHosts(s))
}

// FailedHosts returns the sorted hosts on which the last attempt of a stage has failed, and those
// that were skipped.
func FailedHosts(s model.Stage) []string {
	if len(s.Attempts) == 0 {
		return nil
	}
	return union(s.Attempts[len(s.Attempts)-1].Failed, s.Skipped)
}

// replaceWave gives the place of a wave that reached no host to as many hosts of the next one. The
// approvals between the two are repeated after those hosts.
func (m *machine) replaceWave(empty int) {
	distance := slices.IndexFunc(m.Stages[empty+1:], func(s model.Stage) bool { return s.Kind == model.StageWave })
	next, size := empty+1+distance, len(m.Stages[empty].Hosts)
	if distance < 0 {
		return
	}
	hosts, preferred := m.Stages[next].Hosts, m.Stages[empty].Substitutes
	candidates := model.Within(hosts, preferred)
	if len(candidates) == 0 {
		candidates = hosts
	}
	chosen := slices.Clone(candidates[:min(size, len(candidates))])
	if len(chosen) == len(hosts) {
		return
	}

	m.Stages[next].Hosts = model.Without(hosts, union(chosen))
	name := strings.TrimSuffix(m.Stages[empty].Name, replacement) + replacement
	substitute := model.Stage{Kind: model.StageWave, Name: name, State: model.StageNotStarted, Hosts: chosen, Substitutes: preferred}
	m.Stages = slices.Concat(m.Stages[:next], []model.Stage{substitute}, m.Stages[empty+1:])
}

const replacement = ", replacement"

// provedNothing reports whether a pipeline was to change hosts, and has succeeded on none that
// stayed. With a generous max_failures, it would otherwise release a change that fails everywhere.
func (m *machine) provedNothing() bool {
	var all, applied []string
	for _, s := range m.Stages {
		if !s.OfUndo {
			all, applied = append(all, s.Hosts...), append(applied, Applied(&m.Pipeline, s)...)
		}
	}
	return model.HasManagedHost(all) && !model.HasManagedHost(applied)
}
