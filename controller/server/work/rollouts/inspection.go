package rollouts

import (
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
)

// inspection is the evaluation of a gate that asks hosts. It asks those of the earlier waves too,
// since a change may take longer than one bake time to fail.
type inspection struct {
	gate            string
	own, earlier    []string // sorted
	mayBeOffline    bool     // the earlier ones, in a job with converge
	checkedOwn      bool
	silent, offline []string // have not answered; the latter are excused by mayBeOffline
}

// inspectionOf selects the hosts of a gate after a wave. judged is from pipeline.Judged.
func inspectionOf(p *model.Pipeline, wave int, judged []string, gate string) *inspection {
	in := &inspection{gate: gate, mayBeOffline: p.Converges}

	// A host whose failure is tolerated may lack the change.
	in.own = model.Without(model.Without(judged, pipeline.FailedHosts(p.Stages[wave])), p.Held)
	for _, s := range p.Stages[:wave] {
		wasOverruled := slices.ContainsFunc(s.Gates, func(r model.GateResult) bool {
			return r.Name == gate && r.Query == "" && pipeline.Objects(r)
		})
		switch {
		case wasOverruled: // Skip has accepted the state of all hosts so far
			in.earlier = nil
		case s.Kind == model.StageWave:
			in.earlier = append(in.earlier, pipeline.Applied(p, s)...)
		}
	}
	in.earlier = model.Without(model.Without(sortedSet(in.earlier), judged), p.Held)
	return in
}

func (in *inspection) hosts() []string { return sortedSet(slices.Concat(in.own, in.earlier)) }

// note records whether a host that was asked has answered.
func (in *inspection) note(host string, answered bool) {
	_, isOwn := slices.BinarySearch(in.own, host)
	switch {
	case answered:
		in.checkedOwn = in.checkedOwn || isOwn
	case in.mayBeOffline && !isOwn:
		in.offline = append(in.offline, host)
	default:
		in.silent = append(in.silent, host)
	}
}

// result returns the verdict if no host has failed. err makes it inconclusive.
func (in *inspection) result(now time.Time, err error) model.GateResult {
	r := model.GateResult{Gate: model.Gate{Name: in.gate}, Time: now, Verdict: model.GatePassed}
	switch {
	case err != nil:
		r.Verdict, r.Message = model.GateInconclusive, err.Error()
		return r
	case len(in.silent) > 0:
		r.Verdict = model.GateInconclusive
		r.Message = "These hosts could not be checked: " + model.HostList(in.silent) + ". Resume tries again, and Skip continues without the gates."
		return r
	case !in.checkedOwn:
		r.Verdict, r.Message = model.GateUnchecked, noHostToCheck
	}
	if len(in.offline) > 0 {
		r.Message = strings.TrimSpace(r.Message + " Offline hosts of earlier waves were not checked again: " + model.HostList(in.offline) + ".")
	}
	return r
}

const noHostToCheck = "The wave has no host to check."
