package rollouts

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/pipeline"
)

const baselineGate = "baseline after bake"

// checkBaseline is the gate that compares hosts with their baselines again after the bake time.
func (ro *Service) checkBaseline(ctx context.Context, q *model.Request, p *model.Pipeline, wave int, judged []string) []model.GateResult {
	if !pipeline.RechecksBaseline(p, wave) {
		return nil
	}
	return []model.GateResult{ro.inspectBaselines(ctx, q, p, inspectionOf(p, wave, judged, baselineGate))}
}

// whyUnrepaired says why a wave must not be repeated yet, or returns "". The repetition would take
// a new baseline, which lacks a service that is still down, and would then undrain its host.
func (ro *Service) whyUnrepaired(ctx context.Context, q *model.Request, p *model.Pipeline, s model.Stage) string {
	hosts := sortedSet(slices.Concat(s.Unhealthy, model.Without(s.Unverified, s.Departed)))
	if len(hosts) == 0 {
		return ""
	}
	r := ro.inspectBaselines(ctx, q, p, &inspection{gate: baselineGate, own: hosts})
	if !pipeline.Objects(r) {
		return ""
	}
	return "The baseline has not passed yet. " + r.Message
}

// inspectBaselines compares the hosts of an inspection with the baselines from before their waves.
func (ro *Service) inspectBaselines(ctx context.Context, q *model.Request, p *model.Pipeline, in *inspection) model.GateResult {
	baselines, err := ro.baselinesOf(ctx, p, in.hosts())
	if len(baselines) == 0 || err != nil {
		return in.result(ro.Now(), err)
	}
	spec, project, err := ro.Requests.Listable(ctx, probeOf(q))
	if err != nil {
		return in.result(ro.Now(), err)
	}
	problems, err := ro.Executor.CheckBaselines(ctx, spec, project, ro.Requests.Unseal(q), baselines)

	var broken []string
	for _, host := range slices.Sorted(maps.Keys(baselines)) {
		found, answered := problems[host]
		in.note(host, answered)
		if len(found) > 0 {
			broken = append(broken, host)
		}
	}
	r := in.result(ro.Now(), err)
	if len(broken) > 0 {
		r.Verdict = model.GateFailed
		r.Message = runindex.HostProblem(broken, broken[0], strings.Join(problems[broken[0]], " "))
	}
	return r
}

// baselinesOf returns for each of some sorted hosts the first baseline that a rollout has taken.
// A later one would lack what an earlier play or attempt has broken.
func (ro *Service) baselinesOf(ctx context.Context, p *model.Pipeline, hosts []string) (map[string]executor.Baseline, error) {
	baselines := map[string]executor.Baseline{}
	runs, _ := appliedWaves(p)
	for _, run := range runs {
		_, summary, err := ro.History.Summary(ctx, run)
		var lines []record.Health
		if err == nil {
			lines, err = record.ReadHealth(summary.Path)
		}
		if err != nil {
			return nil, fmt.Errorf("reading the baselines of run %s: %w", run, err)
		}

		stopped := map[string][]string{} // the last line of a host has all that its run has stopped
		for _, line := range lines {
			if _, wanted := slices.BinarySearch(hosts, line.Host); !wanted || line.Baseline == "" {
				continue
			}
			if _, known := baselines[line.Host]; !known {
				baselines[line.Host] = executor.Baseline{Since: line.Baseline}
			}
			stopped[line.Host] = line.Stopped
		}
		for host, units := range stopped {
			b := baselines[host]
			b.Stopped = sortedSet(slices.Concat(b.Stopped, units))
			baselines[host] = b
		}
	}
	return baselines, nil
}

// addHealth adds the results of drain, baseline, verify and undrain to the outcome of a stage.
func (ro *Service) addHealth(ctx context.Context, ended *pipeline.Ended, parent *model.Request, r *record.Report, s model.Stage) {
	if s.Job != "" && s.Job != parent.Job { // not every viewer of the pipeline may see the hosts of a step
		return
	}
	ended.Health = runindex.HealthOf(r)
	if s.Kind != model.StageWave {
		return
	}
	if report, err := ro.Requests.PlanOf(ctx, parent); err != nil || disrupts(report, s.Hosts) {
		ended.Health.Restarted = true
	}

	// Such a host ends the run. Those before it have passed and are back in service.
	if ended.Aborted && len(ended.Health.Unhealthy)+len(ended.Health.LeftDrained) > 0 {
		ended.Completed = completedHosts(r)
	}
}
