package undo

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/change/summary"
	"volant/controller/engine/health"
	"volant/controller/report/record"
	"volant/wire"
)

// Playbooks returns the absolute paths of the playbooks that are recorded with the run.
func (p *Plan) Playbooks() health.Playbooks {
	if p.Hosts == nil {
		return health.Playbooks{}
	}
	locate := func(name string) string {
		if name == "" {
			return ""
		}
		return p.Locate(name)
	}
	return health.Playbooks{Verify: locate(p.Verify), Drain: locate(p.Drain), Undrain: locate(p.Undrain)}
}

// LeftDrained returns the sorted hosts that the run and its undos in dir have left drained.
func (p *Plan) LeftDrained(dir record.Dir) ([]string, error) {
	lines, err := record.ReadHealth(p.Path)
	if err != nil {
		return nil, fmt.Errorf("run %s: %w", p.ID, err)
	}

	ids, _ := dir.IDs() // the run may be a file outside any state directory
	run := strings.TrimSuffix(p.ID, wire.RevertSuffix)
	ids = slices.DeleteFunc(ids, func(id string) bool { return id <= run || !record.IsID(id) })
	for _, id := range slices.Backward(ids[:min(len(ids), maxOthers)]) {
		s, err := dir.Outline(id)
		if err != nil || s.Hosts == nil || s.Drain == "" {
			continue
		}
		isOwnUndo := p.isUndoneBy(s)
		if !isOwnUndo && !sharesInventory(p.Summary, s) {
			continue
		}
		later, _ := record.ReadHealth(s.Path) // a damaged record of another run must not prevent an undo
		for _, line := range later {
			if isOwnUndo || !line.Drained { // what other runs have drained is not for this undo to return
				lines = append(lines, line)
			}
		}
	}
	return record.StillDrained(lines), nil
}

// DrainedByAnyRun returns the sorted hosts that the runs in dir with the same inventory have left
// drained.
func (p *Plan) DrainedByAnyRun(dir record.Dir) []string {
	return dir.LeftDrained("", func(s *record.Summary) bool { return p.isUndoneBy(s) || sharesInventory(p.Summary, s) })
}

func (p *Plan) isUndoneBy(s *record.Summary) bool { return s.Command == Command && s.Pattern == p.ID }

// sharesInventory reports whether two runs have the same inventory sources.
func sharesInventory(a, b *record.Summary) bool {
	sources := func(s *record.Summary) (paths []string) {
		for _, name := range s.Inventory {
			if !filepath.IsAbs(name) && !strings.HasPrefix(name, "~/") {
				name = filepath.Join(s.Dir, name)
			}
			paths = append(paths, filepath.Clean(name))
		}
		slices.Sort(paths)
		return paths
	}
	return a.Hosts != nil && b.Hosts != nil && slices.Equal(sources(a), sources(b))
}

// AddDrained has the undo return these hosts to service, if they belong to the run and pass.
func (p *Plan) AddDrained(names []string) {
	for _, name := range names {
		wasInRun := slices.ContainsFunc(p.listing.Batches, func(hosts []string) bool { return slices.Contains(hosts, name) })
		if p.hosts[name] == nil && wasInRun { // it failed before the run reached its agent
			p.hosts[name] = &hostPlan{name: name, listed: true}
		}
		if h := p.hosts[name]; h != nil {
			h.drained = true
		}
	}
}

// HasWork reports whether the run changed a host or left one drained.
func (p *Plan) HasWork() bool {
	for _, h := range p.hosts {
		if h.drained {
			return true
		}
	}
	return p.Changed()
}

// selectForPlaybooks notes the hosts that each playbook applies to. A host that the inventory lacks
// has none, or `hosts: all` would drain the controller after a task that was delegated to it.
func (u *undoing) selectForPlaybooks() error {
	if u.opt.Health == nil {
		return nil
	}

	known := filter(u.names, func(name string) bool { return !u.added[name] && !u.departed[name] })
	u.selected = map[record.HealthStep]map[string]bool{}
	for _, step := range record.PlaybookSteps {
		names, err := u.opt.Health.Selected(step, known)
		if err != nil {
			return fmt.Errorf("selecting the hosts of the %s playbook: %w", step, err)
		}
		u.selected[step] = map[string]bool{}
		for _, name := range names {
			u.selected[step][name] = true
		}
	}
	return nil
}

// divideForDrain gives each batch at most one host to drain, unless the run's serial had them
// together. Hosts that are drained already go first, so that no other one is out of service with
// them.
func (u *undoing) divideForDrain(batches [][]string) [][]string {
	if len(u.selected[record.StepDrain]) == 0 {
		return batches
	}

	serial := u.plan.listing.Serial()
	var first, rest [][]string
	for _, hosts := range batches {
		var drained, together []string
		var alone [][]string
		for _, name := range hosts {
			switch {
			case u.wasDrained(name):
				drained = append(drained, name)
			case u.selected[record.StepDrain][name] && !serial[name]:
				alone = append(alone, []string{name})
			default:
				together = append(together, name)
			}
		}
		slices.Reverse(alone)
		first = append(first, drained)
		rest = slices.Concat(rest, alone, [][]string{together})
	}
	return slices.DeleteFunc(slices.Concat(first, rest), func(hosts []string) bool { return len(hosts) == 0 })
}

// wasDrained reports whether a host that this undo can return to service was drained before it.
func (u *undoing) wasDrained(name string) bool {
	return u.plan.hosts[name].drained && u.selected[record.StepUndrain][name]
}

// predictPlaybooks completes the preview of a host, assuming that it passes its playbooks.
func (u *undoing) predictPlaybooks(done *record.Undone) {
	done.Passed = u.expectedPlaybooks(done)
	done.Drained = done.State == record.HostLeftAlone && u.wasDrained(done.Host)
	if u.isUndoneIfVerified(done) {
		done.State = record.HostUndone
	}
}

// isUndoneIfVerified reports whether only the verify playbook is missing for a host to be undone.
func (u *undoing) isUndoneIfVerified(done *record.Undone) bool {
	return u.selected[record.StepVerify][done.Host] && hasOnlyEffects(done)
}

// noteUnhealthy notes the hosts that have failed the verify playbook before their undo.
func (u *undoing) noteUnhealthy(verdicts []record.Health) {
	for _, line := range verdicts {
		if line.Verdict == record.HealthFailed {
			u.unhealthy[line.Host] = true
		}
	}
}

// expectedPlaybooks returns the playbooks that would run on the host of a preview.
func (u *undoing) expectedPlaybooks(done *record.Undone) (steps []record.HealthStep) {
	name := done.Host
	drains := u.selected[record.StepDrain][name] && summary.Acts(done)
	if drains {
		steps = append(steps, record.StepDrain)
	}
	if u.selected[record.StepVerify][name] && (mayPass(done) || stopsOnlyIfHealthy(done)) {
		steps = append(steps, record.StepVerify)
	}
	if u.selected[record.StepUndrain][name] && mayPass(done) && (drains || u.wasDrained(name)) {
		steps = append(steps, record.StepUndrain)
	}
	return steps
}

// mayPass reports whether the undo has dealt with a host, and has found no service broken.
func mayPass(done *record.Undone) bool {
	return done.State != record.HostUndoFailed && done.State != record.HostLeftAlone && !done.Departed()
}

// baselineOf returns the result of the agent's check of the services, or nil if there was none.
func baselineOf(done *record.Undone) *record.Health {
	var problems []string
	for _, it := range done.Items {
		if it.Action == wire.UndoChecked && it.Status == wire.UndoFailed && !it.Private {
			problems = append(problems, it.Change.Name+": "+it.Reason)
		}
	}

	line := &record.Health{Host: done.Host, Step: record.StepBaseline, Verdict: record.HealthPassed}
	switch {
	case len(problems) > 0:
		line.Verdict = record.HealthFailed
		line.Message = strings.Join(problems, "; ")
	case !mayPass(done) || !summary.Acts(done):
		return nil
	}
	return line
}

// filter returns the names that match, in a new slice.
func filter(names []string, matches func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !matches(name) })
}
