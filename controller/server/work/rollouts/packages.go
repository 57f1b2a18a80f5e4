package rollouts

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/change/plan"
	"volant/controller/server/model"
	"volant/controller/server/work/requests"
	"volant/internal/transaction"
)

const packagesGate = "package versions"

// needsPackagesGate reports whether a plan installs packages, or activates them with a reboot.
func needsPackagesGate(report *plan.Report) bool {
	return report.ChangesPackages() || len(report.Rebooted()) > 0
}

// checkPackages is the gate that every rollout with packages has. If the hosts of a wave have other
// versions by then, the other gates say nothing about the versions that later hosts would get. The
// verdict is then inconclusive and not failed, since the cause may be unrelated to the rollout.
func (ro *Service) checkPackages(ctx context.Context, q *model.Request, p *model.Pipeline, wave int, judged []string) []model.GateResult {
	report, err := ro.Requests.PlanOf(ctx, q)
	if err == nil && !needsPackagesGate(report) {
		return nil
	}

	in := inspectionOf(p, wave, judged, packagesGate)
	if err == nil {
		err = ro.inspectVersions(ctx, q, report, p, in)
	}
	return []model.GateResult{in.result(ro.Now(), err)}
}

// inspectVersions fails if a host lacks one of the versions that the rollout has installed there.
func (ro *Service) inspectVersions(ctx context.Context, q *model.Request, report *plan.Report, p *model.Pipeline, in *inspection) error {
	expected, err := ro.installedByWaves(ctx, report, p, in.hosts())
	if len(expected) == 0 || err != nil {
		return err
	}
	spec, project, err := ro.Requests.Listable(ctx, probeOf(q))
	if err != nil {
		return err
	}
	missing, err := ro.Executor.MissingVersions(ctx, spec, project, ro.Requests.Unseal(q), expected)
	if err != nil {
		return fmt.Errorf("listing the packages: %w", err)
	}

	for _, host := range slices.Sorted(maps.Keys(expected)) {
		versions, answered := missing[host]
		if len(versions) > 0 {
			return model.Errorf("%s no longer has %s, so the gates cannot judge what the rollout installs. "+
				"Cancel the rollout, and request the job again when the packages are fixed.", host, transaction.List(versions))
		}
		in.note(host, answered)
	}
	return nil
}

// disrupts reports whether a plan changes packages on one of some hosts, or reboots it.
func disrupts(report *plan.Report, hosts []string) bool {
	packages, rebooted := report.Packages(), report.Rebooted()
	changesPackages := report.ChangesPackages()
	return slices.ContainsFunc(hosts, func(host string) bool {
		_, usesPackages := packages[host]
		return rebooted[host] || (changesPackages && usesPackages)
	})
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
