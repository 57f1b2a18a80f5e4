package rollouts

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/change"
	"volant/controller/change/plan"
	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/requests"
	"volant/internal/transaction"
)

// checkPackages is the gate that a wave with packages has after its bake time and after Resume. If
// its hosts have other versions by then, the other gates say nothing about those that later hosts
// would get. It never fails, since the cause may be unrelated to the rollout.
func (ro *Service) checkPackages(ctx context.Context, q *model.Request, p *model.Pipeline, s model.Stage, hosts []string) []model.GateResult {
	resumed := len(s.Gates) > 0 || p.LastAction.Time.After(s.Finished)
	if !resumed && p.Bake == 0 {
		return nil
	}
	report, err := ro.Requests.PlanOf(ctx, q)
	if err == nil && !report.ChangesPackages() {
		return nil
	}

	var expected map[string][]transaction.Change
	if err == nil {
		expected, err = ro.installedByWaves(ctx, report, p, model.Without(hosts, p.Held))
	}
	if err == nil && len(expected) > 0 {
		err = ro.inspectHosts(ctx, q, expected, s.Started)
	}
	r := model.GateResult{Gate: model.Gate{Name: "package versions and services"}, Time: ro.Now(), Verdict: model.GatePassed}
	if err != nil {
		r.Verdict, r.Message = model.GateInconclusive, err.Error()
	}
	return []model.GateResult{r}
}

// inspectHosts fails unless all hosts confirm that they have their versions, and that no service
// has crashed since a time.
func (ro *Service) inspectHosts(ctx context.Context, q *model.Request, expected map[string][]transaction.Change, since time.Time) error {
	spec, project, err := ro.Requests.Listable(ctx, probeOf(q))
	if err != nil {
		return err
	}
	findings, err := ro.Executor.Inspect(ctx, spec, project, ro.Requests.Unseal(q), expected, since)
	if err != nil {
		return fmt.Errorf("listing the packages and services: %w", err)
	}

	var silent []string
	for _, host := range slices.Sorted(maps.Keys(expected)) {
		switch f, answered := findings[host]; {
		case !answered:
			silent = append(silent, host)
		case len(f.Missing) > 0:
			return model.Errorf("%s no longer has %s, so the gates cannot judge what the rollout installs. "+
				"Cancel the rollout, and request the job again when the packages are fixed.", host, transaction.List(f.Missing))
		case len(f.Crashed) > 0:
			return model.Errorf("Failed or restarted by systemd on %s since the wave began: %.500s. "+
				"If the packages are not the cause, run systemctl reset-failed there and resume.", host, record.Cell(model.HostList(f.Crashed)))
		}
	}
	if len(silent) > 0 {
		return model.Errorf("The packages and services of %s could not be listed. Resume tries again, and Skip continues without the gates.", model.HostList(silent))
	}
	return nil
}

// installedByWaves returns the versions that a rollout has installed on those of some hosts that
// have package tasks. The records of its runs add those that the plan does not have.
func (ro *Service) installedByWaves(ctx context.Context, report *plan.Report, p *model.Pipeline, hosts []string) (map[string][]transaction.Change, error) {
	steps := map[string][]change.Step{}
	runs, _ := appliedWaves(p)
	for _, run := range runs {
		if _, err := ro.addSteps(ctx, steps, run, nil); err != nil {
			return nil, err
		}
	}

	possible, certain := report.Packages(), report.CertainPackages()
	installed := map[string][]transaction.Change{}
	for _, host := range hosts {
		if _, usesPackages := possible[host]; !usesPackages {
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
