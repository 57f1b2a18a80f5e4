package record

import (
	"maps"
	"slices"
)

const typeHealth = "health"

// HealthStep is one of the steps around a batch of a play.
type HealthStep string

// The steps, in their order.
const (
	StepDrain    HealthStep = "drain"
	StepBaseline HealthStep = "baseline"
	StepVerify   HealthStep = "verify"
	StepUndrain  HealthStep = "undrain"
)

// PlaybookSteps are the steps that run a playbook, in their order.
var PlaybookSteps = []HealthStep{StepDrain, StepVerify, StepUndrain}

// HealthVerdict is how a step ended on a host.
type HealthVerdict string

// The verdicts.
const (
	HealthPassed       HealthVerdict = "passed"
	HealthFailed       HealthVerdict = "failed"
	HealthInconclusive HealthVerdict = "inconclusive"
)

// Health is the verdict of a step on a host. A host has one for each batch in which the step ran.
// A host that stays drained without an attempt to undrain it has an inconclusive StepUndrain.
type Health struct {
	Host    string        `json:"host"`
	Step    HealthStep    `json:"step"`
	Verdict HealthVerdict `json:"verdict"`
	Message string        `json:"message,omitempty"`
	// Baseline is what the module volant.fleet.baseline returned before the batch.
	Baseline string `json:"baseline,omitempty"`
	// Stopped are the units and packages that the run has stopped or removed on purpose so far.
	Stopped []string `json:"stopped,omitempty"`
	// Restarted says that the batch has started, restarted or reloaded a service, or rebooted.
	Restarted bool `json:"restarted,omitempty"`
	// Drained says that the host is or may be out of service after the step.
	Drained bool `json:"drained,omitempty"`
}

func (*Health) kind() string { return typeHealth }

// Health writes a verdict without secrets.
func (r *Recorder) Health(l *Health) {
	secrets, line := r.Secrets.of(l.Host), *l
	line.Message, line.Stopped = secrets.kept(l.Message), nil
	for _, name := range l.Stopped {
		line.Stopped = append(line.Stopped, secrets.keptTo(name, maxChangeText))
	}
	r.Line(&line)
}

// ReadHealth returns the lines of that type in the record at path. After an error, it has those
// read so far.
func ReadHealth(path string) (lines []Health, _ error) {
	err := visitLines(path, typeHealth, func(l Health) { lines = append(lines, l) })
	return lines, err
}

// DrainStates returns, for each host that the lines drain or undrain, whether it is still drained.
func DrainStates(lines []Health) map[string]bool {
	drained := map[string]bool{}
	for _, l := range lines {
		if l.Step == StepDrain || l.Step == StepUndrain {
			drained[l.Host] = l.Drained
		}
	}
	return drained
}

// StillDrained returns the sorted hosts that the lines of a run leave drained.
func StillDrained(lines []Health) []string { return drainedHosts(DrainStates(lines)) }

// drainedHosts returns the sorted hosts that are drained, and removes the others from states.
func drainedHosts(states map[string]bool) []string {
	maps.DeleteFunc(states, func(_ string, drained bool) bool { return !drained })
	return slices.Sorted(maps.Keys(states))
}
