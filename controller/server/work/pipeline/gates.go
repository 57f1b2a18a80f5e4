package pipeline

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
)

// Judged returns the sorted hosts whose evidence decides about a wave. Hosts whose failure was
// within the budget are left out, unless the wave has no others. If no host of the last wave
// stayed, those of the earlier waves take their place.
func Judged(p *model.Pipeline, wave int) []string {
	hosts := Applied(p, p.Stages[wave])
	if len(hosts) == 0 {
		hosts = Stayed(p, p.Stages[wave])
	}
	lists := [][]string{hosts}

	isWave := func(s model.Stage) bool { return s.Kind == model.StageWave }
	needsEarlier := len(hosts) == 0 && !slices.ContainsFunc(p.Stages[wave+1:], isWave)
	for _, s := range p.Stages[:wave] {
		if needsEarlier {
			lists = append(lists, Applied(p, s))
		} else if len(p.Recheck) > 0 {
			lists = append(lists, model.Within(Applied(p, s), p.Recheck))
		}
	}
	return union(lists...)
}

func isFailure(r model.GateResult) bool { return r.Verdict == model.GateFailed }

func isUnchecked(r model.GateResult) bool { return r.Verdict == model.GateUnchecked }

// Objects reports whether a result keeps a rollout from continuing.
func Objects(r model.GateResult) bool { return r.Verdict != model.GatePassed && !isUnchecked(r) }

// gateSuspects returns the sorted hosts on which the query of a gate has failed after a wave, or
// may have. A result has only the worst values, so it clears the other hosts only if one is within
// bounds.
func gateSuspects(p *model.Pipeline, wave int) (hosts []string) {
	for _, r := range p.Stages[wave].Gates {
		if !isFailure(r) || r.Query == "" {
			continue
		}
		var violators []string
		for _, v := range r.Values {
			if (r.Min != nil && v.Value < *r.Min) || (r.Max != nil && v.Value > *r.Max) {
				violators = append(violators, v.Host)
			}
		}
		if len(violators) == len(r.Values) {
			return Judged(p, wave)
		}
		hosts = union(hosts, violators)
	}
	return hosts
}

// Evaluated has the result of each gate for the wave that GatesDue names. It has none only if there
// is no host to judge.
type Evaluated struct {
	Results  []model.GateResult
	Lost     []string // hosts that were lost during the bake time, within the budget of failures
	Departed Departures
}

func (e Evaluated) apply(m *machine) bool {
	i := GatesDue(&m.Pipeline, m.now)
	if i < 0 {
		return false
	}
	s := &m.Stages[i]
	suspects := gateSuspects(&m.Pipeline, i)
	m.noteDepartures(e.Departed)
	if len(e.Results) == 0 && len(Judged(&m.Pipeline, i)) > 0 {
		return false
	}

	if gone := model.Within(union(slices.Collect(maps.Values(e.Departed))...), suspects); len(gone) > 0 {
		s.State = model.StageFailed
		m.fail(fmt.Sprintf("A gate failed after %s on hosts that have left since: %s. They cannot be judged again, so only Skip continues.", s.Name, model.HostList(gone)))
		return true
	}
	if len(e.Lost) > 0 {
		s.Attempts = slices.Clone(s.Attempts)
		last := &s.Attempts[len(s.Attempts)-1]
		last.Lost = union(last.Lost, model.Without(e.Lost, union(last.Failed)))
		last.Failed = union(last.Failed, e.Lost)
	}

	earlier := s.Gates
	s.Gates = e.Results
	describe := func(g int, verdict string) string {
		r := e.Results[g]
		return strings.TrimSpace(fmt.Sprintf("The gate %q %s after %s. %s", r.Name, verdict, s.Name, r.Message))
	}
	failure := slices.IndexFunc(e.Results, isFailure)
	inconclusive := slices.IndexFunc(e.Results, Objects)
	if failure < 0 && inconclusive >= 0 && slices.ContainsFunc(earlier, isFailure) { // the revision stays rejected until the gates pass
		s.Gates = earlier
	}

	waiting := lastWaiting(e.Results)
	m.Message = ""
	switch {
	case failure >= 0:
		s.State = model.StageFailed
		m.fail(describe(failure, "failed"))
	case !slices.ContainsFunc(s.Gates, isFailure) && m.haltForReturn():
	case m.haltForDepartures():
	case waiting >= 0: // Skip after a pause for another gate would also skip this one
		s.BakeUntil = m.now.Add(max(e.Results[waiting].Until.Sub(m.now), time.Second))
		m.Message = describe(waiting, "is waiting")
	case inconclusive >= 0:
		m.State, m.Message = model.PipelinePaused, describe(inconclusive, "is inconclusive")
	default:
		m.Recheck = nil
		m.passWave(i)
	}
	return true
}

// lastWaiting returns the position of the gate that waits longest, or -1 if none waits.
func lastWaiting(results []model.GateResult) int {
	last := -1
	for i, r := range results {
		if r.Verdict == model.GateWaiting && (last < 0 || r.Until.After(results[last].Until)) {
			last = i
		}
	}
	return last
}

// passWave ends a wave. If none of its hosts stayed, the change has yet to succeed on a host, or a
// gate had none to check, the next hosts take their place.
func (m *machine) passWave(i int) {
	s := &m.Stages[i]
	s.State = model.StageSucceeded
	if len(s.Departed) > 0 && len(Stayed(&m.Pipeline, *s)) == 0 {
		s.Message = "All its hosts have left."
		m.replaceWave(i)
	} else if m.onlyFailedUntil(i) {
		s.Message = strings.TrimSpace(s.Message + " The change has not succeeded on any host yet.")
		m.replaceWave(i)
	} else if len(Applied(&m.Pipeline, *s)) == 0 && slices.ContainsFunc(s.Gates, isUnchecked) {
		s.Message = strings.TrimSpace(s.Message + " Its gates had no host to check.")
		m.replaceWave(i)
	}
}

// onlyFailedUntil reports whether a wave has failed on its hosts, and no earlier one has succeeded
// on any. max_failures may tolerate that, but the next wave would get an untested change.
func (m *machine) onlyFailedUntil(wave int) bool {
	hasApplied := func(s model.Stage) bool { return len(Applied(&m.Pipeline, s)) > 0 }
	return len(Stayed(&m.Pipeline, m.Stages[wave])) > 0 && !slices.ContainsFunc(m.Stages[:wave+1], hasApplied)
}
