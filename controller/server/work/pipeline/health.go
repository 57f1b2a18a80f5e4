package pipeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// restartBake is the default bake time of a wave that has restarted something. A broken service is
// often active for a few seconds after its start.
const restartBake = 15 * time.Second

// BakeOf returns the bake time of a wave whose run has ended.
func BakeOf(p *model.Pipeline, s model.Stage) time.Duration {
	if s.Restarted {
		return cmp.Or(p.Bake, restartBake)
	}
	return p.Bake
}

// RechecksBaseline reports whether the baseline is checked again after the bake time of a wave.
func RechecksBaseline(p *model.Pipeline, wave int) bool {
	hasBaseline := func(s model.Stage) bool { return s.HasBaseline }
	return BakeOf(p, p.Stages[wave]) > 0 && slices.ContainsFunc(p.Stages[:wave+1], hasBaseline)
}

// isGated reports whether a wave waits for Evaluated after its bake time.
func isGated(p *model.Pipeline, wave int) bool { return p.Gated || RechecksBaseline(p, wave) }

// StillDrained returns the sorted hosts that the runs of a pipeline have left drained. byRun has
// the drained hosts of its job, each with the run that has last reported on it.
func StillDrained(p *model.Pipeline, byRun map[string]string) (hosts []string) {
	isOwn := map[string]bool{}
	for _, s := range p.Stages {
		for _, a := range s.Attempts {
			isOwn[a.Run] = true
		}
	}
	for host, run := range byRun {
		if isOwn[run] {
			hosts = append(hosts, host)
		}
	}
	return union(hosts)
}

// noteHealth adds the results of an attempt to those of its stage. unfinished are the hosts that
// the attempt has not completed. They stay unhealthy, or a failed task would end the rejection.
func noteHealth(s *model.Stage, h model.StageHealth, unfinished []string) {
	var results []model.GateResult
	for _, step := range []record.HealthStep{record.StepDrain, record.StepBaseline, record.StepVerify, record.StepUndrain} {
		candidates := slices.Concat(h.Health, s.Health)
		if i := slices.IndexFunc(candidates, func(r model.GateResult) bool { return r.Name == string(step) }); i >= 0 {
			results = append(results, candidates[i])
		}
	}
	s.Health = results
	if s.Kind != model.StageWave {
		return
	}

	s.Unhealthy = union(h.Unhealthy, model.Within(s.Unhealthy, unfinished))
	s.Unverified = union(model.Within(h.Unverified, unfinished)) // a new host may only have had no baseline
	s.LeftDrained = h.LeftDrained
	s.HasBaseline = s.HasBaseline || h.HasBaseline
	s.Restarted = s.Restarted || h.Restarted
}

// awaitsHealth reports whether a wave has stopped for hosts that did not pass the baseline or
// verify, or that stay drained.
func awaitsHealth(s model.Stage) bool {
	return failed(s) && len(s.Unhealthy)+len(model.Without(union(s.Unverified, s.LeftDrained), s.Departed)) > 0
}

// stopForHealth ends a wave whose run has failed the baseline or verify, has lost a host during
// them, or has left one drained. max_failures tolerates none of that. It reports whether it has.
func (m *machine) stopForHealth(e Ended) bool {
	s := &m.Stages[e.Stage]
	if m.Canceling != "" || e.Outcome == NotRun || !awaitsHealth(*s) {
		return false
	}
	if unhealthy := model.Without(s.Unhealthy, s.Unverified); len(unhealthy) > 0 {
		again := fmt.Sprintf("%s has not repaired %s. %s", s.Name, model.HostList(unhealthy), e.Message)
		m.fail(cmp.Or(describeHealth(e.Health.Health, s.Name, model.GateFailed, "failed"), again))
		return true
	}

	if drained := model.Without(s.LeftDrained, union(s.Unverified, s.Departed)); len(drained) > 0 {
		m.fail(fmt.Sprintf("%s failed, and has left %s drained. %s", s.Name, model.HostList(drained), e.Message))
		return true
	}

	// The hosts that the run did not reach after the loss say nothing about the change either.
	earlier := Failures(&m.Pipeline) - len(model.Without(s.Attempts[len(s.Attempts)-1].Failed, s.Departed))
	others := model.Without(e.Failed, union(s.Unverified, s.Departed))
	completed := e.Outcome == HostsFailed || e.Aborted
	if !completed || earlier+len(others) > m.MaxFailures {
		return false
	}
	m.State, m.Message = model.PipelinePaused, describeHealth(e.Health.Health, s.Name, model.GateInconclusive, "is inconclusive")
	return true
}

// describeHealth describes the first of baseline and verify that has a verdict, or returns "".
func describeHealth(results []model.GateResult, wave string, verdict model.Verdict, words string) string {
	for _, r := range results {
		judgesChange := r.Name == string(record.StepBaseline) || r.Name == string(record.StepVerify)
		if judgesChange && r.Verdict == verdict {
			return strings.TrimSpace(fmt.Sprintf("The gate %q %s in %s. %s", r.Name, words, wave, r.Message))
		}
	}
	return ""
}

// skipHealth leaves the hosts behind that a wave awaits. The wave continues on those that its run
// did not complete, and its gates judge the others.
func (m *machine) skipHealth(i int, user, message string) {
	s := &m.Stages[i]
	s.Skipped = union(s.Skipped, s.Unhealthy, s.Unverified, s.LeftDrained)
	s.Unhealthy, s.Unverified, s.LeftDrained = nil, nil, nil
	s.User, s.Message = user, message
	if len(Hosts(*s)) > 0 {
		s.State = model.StageNotStarted
		return
	}
	m.startBaking(i)
}

// skippedSentence names the hosts that users have left behind, with a space before it, or returns
// "".
func skippedSentence(p *model.Pipeline) string {
	var hosts []string
	for _, s := range p.Stages {
		hosts = union(hosts, s.Skipped)
	}
	if len(hosts) == 0 {
		return ""
	}
	return " These hosts did not pass, and were skipped: " + model.HostList(hosts) + "."
}
