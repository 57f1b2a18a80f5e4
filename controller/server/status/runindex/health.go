package runindex

import (
	"fmt"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// HealthOf summarizes the steps drain, baseline, verify and undrain of a run.
func HealthOf(r *record.Report) (h model.StageHealth) {
	for _, line := range r.Health {
		h.HasBaseline = h.HasBaseline || line.Baseline != ""
		h.Restarted = h.Restarted || line.Restarted
		if line.Step != record.StepBaseline && line.Step != record.StepVerify {
			continue
		}
		switch line.Verdict {
		case record.HealthFailed:
			h.Unhealthy = append(h.Unhealthy, line.Host)
		case record.HealthInconclusive:
			h.Unverified = append(h.Unverified, line.Host)
		}
	}
	h.Unhealthy = slices.Compact(slices.Sorted(slices.Values(h.Unhealthy)))
	h.Unverified = model.Without(slices.Compact(slices.Sorted(slices.Values(h.Unverified))), h.Unhealthy)

	h.LeftDrained = record.StillDrained(r.Health)

	for _, step := range []record.HealthStep{record.StepDrain, record.StepBaseline, record.StepVerify, record.StepUndrain} {
		result := resultOfStep(r.Health, step)
		if result.Verdict == model.GateUnchecked && !expectsStep(r, step) {
			continue
		}
		result.Time = r.Begun
		if r.End != nil {
			result.Time = r.End.Ended
		}
		h.Health = append(h.Health, result)
	}
	return h
}

// expectsStep reports whether a run that has ended had a playbook for a step.
func expectsStep(r *record.Report, step record.HealthStep) bool {
	if r.Hosts == nil || r.End == nil || r.Check {
		return false
	}
	return map[record.HealthStep]string{record.StepDrain: r.Drain, record.StepVerify: r.Verify}[step] != ""
}

// resultOfStep returns the worst verdict of a step, with its hosts and the message of the first.
func resultOfStep(lines []record.Health, step record.HealthStep) model.GateResult {
	result := model.GateResult{Gate: model.Gate{Name: string(step)}, Verdict: model.GateUnchecked, Message: "It ran on no host."}
	for _, verdict := range []record.HealthVerdict{record.HealthFailed, record.HealthInconclusive, record.HealthPassed} {
		var hosts []string
		var first record.Health
		for _, line := range lines {
			if line.Step != step || line.Verdict != verdict {
				continue
			}
			if hosts == nil {
				first = line
			}
			hosts = append(hosts, line.Host)
		}
		if hosts == nil {
			continue
		}

		slices.Sort(hosts)
		hosts = slices.Compact(hosts)
		result.Verdict, result.Message = model.Verdict(verdict), ""
		if verdict != record.HealthPassed {
			result.Message = HostProblem(hosts, first.Host, first.Message)
		}
		if step == record.StepUndrain && verdict == record.HealthInconclusive { // it is also shown after they were undrained
			result.Message = record.Cell("The run left " + model.HostList(hosts) + " drained.")
		}
		break
	}
	return result
}

// HostProblem describes a problem of some sorted hosts by the untrusted message of one of them.
func HostProblem(hosts []string, example, message string) string {
	if len(hosts) == 1 {
		return record.Cell(fmt.Sprintf("On %s: %.500s", example, message))
	}
	return record.Cell(fmt.Sprintf("On %s. For example, on %s: %.500s", model.HostList(hosts), example, message))
}
