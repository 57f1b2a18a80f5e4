package rollouts

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/change/plan"
	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/pipeline"
	"volant/controller/server/requests"
	"volant/internal/transaction"
)

const packagesGate = "package versions and services"

// needsPackagesGate reports whether a plan installs packages, or activates them with a reboot.
func needsPackagesGate(report *plan.Report) bool {
	return report.ChangesPackages() || len(report.Rebooted()) > 0
}

// checkPackages is the gate that every wave with packages has. If its hosts have other versions by
// then, the other gates say nothing about those that later hosts would get. It never fails, since
// the cause may be unrelated to the rollout.
func (ro *Service) checkPackages(ctx context.Context, q *model.Request, p *model.Pipeline, wave int, hosts []string) []model.GateResult {
	report, err := ro.Requests.PlanOf(ctx, q)
	if err == nil && !needsPackagesGate(report) {
		return nil
	}

	var offline []string
	if err == nil {
		offline, err = ro.inspectWaves(ctx, q, report, p, wave, hosts)
	}
	r := model.GateResult{Gate: model.Gate{Name: packagesGate}, Time: ro.Now(), Verdict: model.GatePassed}
	if err != nil {
		r.Verdict, r.Message = model.GateInconclusive, err.Error()
	} else if len(offline) > 0 {
		r.Message = "Offline hosts of earlier waves were not checked again: " + model.HostList(offline) + "."
	}
	if err == nil && len(pipeline.Applied(p, p.Stages[wave])) == 0 {
		r.Message = strings.TrimSpace("No host of this wave was checked, because none has succeeded. " + r.Message)
	}
	return []model.GateResult{r}
}

// inspectWaves inspects the judged hosts of a wave, and then those of the earlier waves, since a
// package may take longer than one bake time to fail. In a job with converge the latter may be
// offline, and are then returned.
func (ro *Service) inspectWaves(ctx context.Context, q *model.Request, report *plan.Report, p *model.Pipeline, wave int, judged []string) (offline []string, _ error) {
	hosts := make([][]string, wave+1) // by stage

	// A host whose failure is tolerated may lack the packages.
	hosts[wave] = model.Without(judged, pipeline.FailedHosts(p.Stages[wave]))
	for i, s := range p.Stages[:wave] {
		wasOverruled := slices.ContainsFunc(s.Gates, func(r model.GateResult) bool {
			return r.Name == packagesGate && r.Verdict != model.GatePassed
		})
		switch {
		case wasOverruled: // Skip has accepted the state of all hosts so far
			clear(hosts[:i])
		case s.Kind == model.StageWave:
			hosts[i] = model.Without(pipeline.Applied(p, s), judged)
		}
	}
	installed, err := ro.installedByWaves(ctx, report, p, model.Without(slices.Concat(hosts...), p.Held))
	if err != nil {
		return nil, err
	}

	plannedStops := report.StoppedServices()
	for i, names := range slices.Backward(hosts) {
		expected := map[string][]transaction.Change{}
		for _, host := range names {
			if changes, found := installed[host]; found {
				expected[host] = changes
			}
		}
		silent, err := ro.inspectHosts(ctx, q, expected, p.Stages[i], plannedStops)
		if err != nil {
			return nil, err
		}
		if mayBeOffline := p.Converges && i < wave; len(silent) > 0 && !mayBeOffline {
			return nil, model.Errorf("The packages and services of %s could not be listed. Resume tries again, and Skip continues without the gates.", model.HostList(silent))
		}
		offline = append(offline, silent...)
	}
	return offline, nil
}

// inspectHosts fails if a host lacks one of its versions, or a service has crashed or stopped since
// its wave. It returns the hosts that have not answered.
func (ro *Service) inspectHosts(ctx context.Context, q *model.Request,
	expected map[string][]transaction.Change, wave model.Stage, plannedStops []string,
) (silent []string, _ error) {
	if len(expected) == 0 {
		return nil, nil
	}
	spec, project, err := ro.Requests.Listable(ctx, probeOf(q))
	if err != nil {
		return nil, err
	}
	findings, err := ro.Executor.Inspect(ctx, spec, project, ro.Requests.Unseal(q), expected, wave, plannedStops)
	if err != nil {
		return nil, fmt.Errorf("listing the packages and services: %w", err)
	}

	for _, host := range slices.Sorted(maps.Keys(expected)) {
		switch f, answered := findings[host]; {
		case !answered:
			silent = append(silent, host)
		case len(f.Missing) > 0:
			return nil, model.Errorf("%s no longer has %s, so the gates cannot judge what the rollout installs. "+
				"Cancel the rollout, and request the job again when the packages are fixed.", host, transaction.List(f.Missing))
		case len(f.Crashed) > 0:
			return nil, model.Errorf("Failed or restarted by systemd on %s since its wave began: %.500s. "+
				"If the packages are not the cause, run systemctl reset-failed there and resume.", host, record.Cell(model.HostList(f.Crashed)))
		case len(f.Stopped) > 0:
			return nil, model.Errorf("Stopped on %s since its wave began: %.500s. "+
				"If the packages are not the cause, start or disable these services and resume, or skip the gates.", host, record.Cell(model.HostList(f.Stopped)))
		}
	}
	return silent, nil
}

// installedByWaves returns the versions that a rollout has installed on those of some hosts that
// have package tasks or reboot. The records of its runs add those that the plan does not have.
func (ro *Service) installedByWaves(ctx context.Context, report *plan.Report, p *model.Pipeline, hosts []string) (map[string][]transaction.Change, error) {
	steps := map[string][]change.Step{}
	runs, _ := appliedWaves(p)
	for _, run := range runs {
		if _, err := ro.addSteps(ctx, steps, run, nil, requests.ManagedFiles{}); err != nil {
			return nil, err
		}
	}

	possible, certain, rebooted := report.Packages(), report.CertainPackages(), report.Rebooted()
	installed := map[string][]transaction.Change{}
	for _, host := range hosts {
		if _, usesPackages := possible[host]; !usesPackages && !rebooted[host] {
			continue
		}
		installed[host] = nil
		for _, c := range netChanges(slices.Concat(certain[host], requests.RecordedPackages(steps[host]))) {
			for version := range strings.FieldsSeq(c.New) { // rpm keeps several kernels
				installed[host] = append(installed[host], transaction.Change{Name: c.Name, New: version})
			}
		}
	}
	return installed, nil
}

// netChanges returns the first old and the last new version of each package, sorted by name.
func netChanges(changes []transaction.Change) []transaction.Change {
	byName := map[string]transaction.Change{}
	for _, c := range changes {
		if earlier, found := byName[c.Name]; found {
			c.Old = earlier.Old
		}
		byName[c.Name] = c
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b transaction.Change) int { return strings.Compare(a.Name, b.Name) })
}
