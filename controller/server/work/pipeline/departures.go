package pipeline

import (
	"fmt"
	"slices"

	"volant/controller/server/model"
)

// Departures has the sorted hosts that have departed, by the position of their stage. An entry
// replaces what was known of its stage, so a host that it lacks is present. That of a slice adds to
// it, since later attempts no longer have the hosts that departed earlier.
type Departures map[int][]string

// Departed returns the sorted hosts that have departed from any stage.
func Departed(p *model.Pipeline) []string {
	var lists [][]string
	for _, s := range p.Stages {
		lists = append(lists, s.Departed)
	}
	return union(lists...)
}

// Stayed returns the hosts of Reached that have not departed.
func Stayed(p *model.Pipeline, s model.Stage) []string {
	return model.Without(Reached(p, s), s.Departed)
}

// WithDepartures returns a pipeline as an event with these departures would see it. p is not
// modified.
func WithDepartures(p *model.Pipeline, d Departures) *model.Pipeline {
	m := &machine{Pipeline: *p}
	m.Stages = slices.Clone(p.Stages)
	m.noteDepartures(d)
	return &m.Pipeline
}

// noteDepartures stores departures. A failure that was observed on a host stays, whether or not the
// host does. Hosts that are back are judged by the next gates. A slice has no gates and no Skip, so
// it gives up failed hosts too: otherwise no resume could ever finish it.
func (m *machine) noteDepartures(d Departures) {
	if len(d) == 0 {
		return
	}
	var failedGate []string
	if i := Current(&m.Pipeline); i >= 0 {
		failedGate = gateSuspects(&m.Pipeline, i)
	}

	for i, hosts := range d {
		s := &m.Stages[i]
		if s.Kind == model.StageSlice {
			s.Departed = union(s.Departed, hosts)
			continue
		}
		before := s.Departed
		s.Departed = union(model.Without(model.Within(Reached(&m.Pipeline, *s), hosts), union(failedTasks(s.Attempts), failedGate)))
		if s.Kind == model.StageWave {
			back := model.Without(before, s.Departed)
			m.Recheck = model.Without(union(m.Recheck, back), s.Departed)
		}
	}
}

// failedTasks returns the sorted hosts on which a task has failed, and that no attempt has
// completed since.
func failedTasks(attempts []model.Attempt) []string {
	for _, a := range slices.Backward(attempts) {
		if !a.NotRun {
			return union(model.Without(a.Failed, a.Lost))
		}
	}
	return nil
}

// haltForDepartures halts a rollout if at least two hosts have left, and more than half of those
// that got its revision: the revision may be why they were replaced. It reports whether it has.
func (m *machine) haltForDepartures() bool {
	var reached, departed, applied [][]string
	for _, s := range m.Stages {
		if s.Kind == model.StageWave && ran(s) {
			reached = append(reached, Reached(&m.Pipeline, s))
			departed = append(departed, s.Departed)
			applied = append(applied, Applied(&m.Pipeline, s))
		}
	}
	got := model.Without(union(reached...), m.HaltedFor)
	left := model.Without(union(departed...), m.HaltedFor)
	if len(left) < 2 || 2*len(left) <= len(got) {
		return false
	}

	m.HaltedFor = union(m.HaltedFor, left)
	m.Recheck = union(applied...)
	m.State = model.PipelineHalted
	m.Message = fmt.Sprintf("%d of the %d hosts that got the revision have left: %s. Check that the revision is not the cause. Resume continues with the hosts that stayed.",
		len(left), len(got), model.HostList(left))
	return true
}

// haltForReturn reopens a wave whose lost hosts are back, if they exceed max_failures: its run did
// not complete on them. It reports whether it has.
func (m *machine) haltForReturn() bool {
	if Failures(&m.Pipeline) <= m.MaxFailures {
		return false
	}
	for i := range m.Stages {
		s := &m.Stages[i]
		if s.Kind != model.StageWave || len(s.Attempts) == 0 {
			continue
		}
		if hosts := model.Within(s.Attempts[len(s.Attempts)-1].Failed, m.Recheck); len(hosts) > 0 {
			s.State, s.Gates = model.StageFailed, nil
			s.Message = "Hosts that were lost during the wave are back: " + model.HostList(hosts) + "."
			m.State, m.Message = model.PipelineHalted, s.Name+" is incomplete. "+s.Message+" Resume repeats it on them."
			return true
		}
	}
	return false
}

// departedSentence names departed hosts, with a space before it, or returns "".
func departedSentence(hosts []string) string {
	if len(hosts) == 0 {
		return ""
	}
	return " These hosts have left: " + model.HostList(hosts) + "."
}

// union returns the sorted hosts of some lists, each once.
func union(lists ...[]string) []string {
	hosts := slices.Concat(lists...)
	if len(hosts) == 0 {
		return nil
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
