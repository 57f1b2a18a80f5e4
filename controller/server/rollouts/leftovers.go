package rollouts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/pipeline"
	"volant/controller/server/requests"
	"volant/controller/server/store"
	"volant/internal/transaction"
	"volant/wire"
)

// unrecordedChanges stands for the changes of a run that does not list them.
const unrecordedChanges = "changes that were not recorded"

// addLeftovers names what the waves of a rollout have changed and its rollback has not, on the
// hosts where that has succeeded. Hosts that keep an upgraded package count as failed.
func (ro *Service) addLeftovers(ctx context.Context, ended *pipeline.Ended, rollout int64, s model.Stage) error {
	if ended.Outcome != pipeline.Succeeded && ended.Outcome != pipeline.HostsFailed {
		return nil
	}
	p, err := ro.DB.Pipeline(ctx, rollout)
	if p == nil {
		return err
	}

	changed := map[string][]change.Step{}
	unrecorded := map[string]bool{}
	for _, wave := range p.Stages {
		for _, a := range wave.Attempts {
			if wave.Kind != model.StageWave || a.Run == "" {
				continue
			}
			unlisted, err := ro.addSteps(ctx, changed, a.Run, wave.Hosts)
			if err != nil {
				return err
			}
			for _, host := range unlisted {
				unrecorded[host] = true
			}
		}
	}
	restored := map[string][]change.Step{}
	if _, err := ro.addSteps(ctx, restored, ended.Run, nil); err != nil {
		return err
	}

	all, upgrades := map[string]bool{}, map[string]bool{}
	var upgraded []string
	for _, host := range model.Without(pipeline.Hosts(s), slices.Sorted(slices.Values(ended.Failed))) {
		names := unrestored(changed[host], restored[host])
		if unrecorded[host] {
			names = append(names, unrecordedChanges)
		}
		if len(names) > 0 {
			ended.Leftovers = append(ended.Leftovers, host)
		}
		for _, c := range keptUpgrades(changed[host], restored[host]) {
			upgraded = append(upgraded, host)
			upgrades[fmt.Sprintf("%.200s", record.Cell(c.String()))] = true
			names = model.Without(names, []string{"package " + c.Name})
		}
		for _, name := range names {
			all[name] = true
		}
	}

	if upgraded = sortedSet(upgraded); len(upgraded) > 0 {
		ended.Outcome = pipeline.HostsFailed
		ended.Failed = append(ended.Failed, upgraded...)
		ended.Message = strings.TrimSpace(fmt.Sprintf("%s Packages are not downgraded. Still installed on %s: %s.",
			ended.Message, model.HostList(upgraded), model.HostList(slices.Sorted(maps.Keys(upgrades)))))
	}
	if len(all) > 0 {
		ended.Message = strings.TrimSpace(ended.Message + " May stay in place: " + model.HostList(slices.Sorted(maps.Keys(all))) + ".")
	}
	return nil
}

// keptUpgrades returns the packages that some steps have replaced, and later ones have not changed.
func keptUpgrades(changed, restored []change.Step) []transaction.Change {
	touched := effectsOf(restored)
	return slices.DeleteFunc(netChanges(requests.RecordedPackages(changed)), func(c transaction.Change) bool {
		_, isRestored := touched["package "+c.Name]
		isReplaced := c.Old != "" && c.New != "" && c.Old != c.New
		return isRestored || !isReplaced
	})
}

// addSteps adds what a run on some hosts has changed, by host. It returns the hosts that may have
// changes that its record does not list.
func (ro *Service) addSteps(ctx context.Context, steps map[string][]change.Step, run string, hosts []string) (unlisted []string, _ error) {
	changes, err := ro.History.ChangesOf(ctx, run)
	if errors.Is(err, store.ErrUnavailable) {
		return nil, err
	}
	if err != nil {
		return hosts, ctx.Err()
	}

	for _, h := range changes.Hosts {
		steps[h.Name] = append(steps[h.Name], h.Steps...)
	}
	if !changes.Tracked || changes.Incomplete != "" {
		return changes.Affected, nil
	}
	return nil, nil
}

// unrestored returns the sorted names of what some steps have changed on a host, and later ones
// have not.
func unrestored(changed, restored []change.Step) (names []string) {
	touched := effectsOf(restored)
	for name, lasts := range effectsOf(changed) {
		if _, isRestored := touched[name]; lasts && !isRestored {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// effectsOf names what the steps on a host have changed. The value is false for what they have
// created and removed again. A task stands for those of its changes that are unknown.
func effectsOf(steps []change.Step) map[string]bool {
	lasts := map[string]bool{}
	existed := map[string]bool{}
	for _, step := range steps {
		ofTask := fmt.Sprintf("the changes of the task %.200s", record.Cell(step.Task))
		if step.NotUndoable != "" || step.Omitted > 0 {
			lasts[ofTask] = true
		}

		for _, c := range step.Changes {
			onlyReads := c.Kind == wire.ChangeProgram && step.ReadsOnly
			switch {
			case onlyReads, c.Kind == wire.ChangeRestart, c.Kind == wire.ChangeReload, c.Kind == wire.ChangeExternal:
			case c.Kind == wire.ChangeProgram, c.Name == "":
				lasts[ofTask] = true
			default:
				name := fmt.Sprintf("%s %.200s", c.Kind, record.Cell(c.Name))
				if _, known := existed[name]; !known {
					existed[name] = c.Before != "" || c.After == ""
				}
				lasts[name] = existed[name] || c.After != ""
			}
		}
	}
	return lasts
}
