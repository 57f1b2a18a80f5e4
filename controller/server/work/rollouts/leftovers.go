package rollouts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/requests"
	"volant/internal/transaction"
)

// addLeftovers names what the waves of a rollout have changed and its rollback has not.
// Hosts that keep an upgraded package count as failed.
func (ro *Service) addLeftovers(ctx context.Context, ended *pipeline.Ended, rollout *model.Request, s model.Stage) error {
	if ended.Outcome != pipeline.Succeeded && ended.Outcome != pipeline.HostsFailed {
		return nil
	}
	p, err := ro.DB.Pipeline(ctx, rollout.ID)
	if p == nil {
		return err
	}

	managed, err := requests.ReadManagedFiles(ctx, ro.History, runsOfWaves(p), []string{ended.Run})
	if err != nil {
		return err
	}

	changed := map[string][]change.Step{}
	unrecorded := map[string]bool{}
	for _, wave := range p.Stages {
		for _, a := range wave.Attempts {
			if wave.Kind != model.StageWave || a.Run == "" {
				continue
			}
			unlisted, err := ro.addSteps(ctx, changed, a.Run, wave.Hosts, managed)
			if err != nil {
				return err
			}
			for _, host := range unlisted {
				unrecorded[host] = true
			}
		}
	}
	restored := map[string][]change.Step{}
	if _, err := ro.addSteps(ctx, restored, ended.Run, nil, requests.ManagedFiles{}); err != nil {
		return err
	}

	all, upgrades := map[string]bool{}, map[string]bool{}
	var upgraded []string

	missed := slices.Sorted(slices.Values(ended.Failed))
	for _, host := range model.Without(pipeline.Hosts(s), missed) {
		names := requests.Unrestored(changed[host], restored[host])
		if unrecorded[host] {
			names = append(names, requests.UnrecordedChanges)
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
		ended.Message = strings.TrimSpace(fmt.Sprintf("%s The rollback has not reversed the recorded upgrades on %s: %s.",
			ended.Message, model.HostList(upgraded), model.HostList(slices.Sorted(maps.Keys(upgrades)))))
	}
	if len(all) > 0 {
		ended.Message = strings.TrimSpace(ended.Message + " May stay in place: " + model.HostList(slices.Sorted(maps.Keys(all))) + ".")
	}
	return nil
}

func runsOfWaves(p *model.Pipeline) (runs []string) {
	for _, stage := range p.Stages {
		for _, a := range stage.Attempts {
			if stage.Kind == model.StageWave && a.Run != "" {
				runs = append(runs, a.Run)
			}
		}
	}
	return runs
}

// keptUpgrades returns the packages that some steps have replaced, and later ones have not changed.
func keptUpgrades(changed, restored []change.Step) []transaction.Change {
	touched := requests.EffectsOf(restored)
	return slices.DeleteFunc(netChanges(requests.RecordedPackages(changed)), func(c transaction.Change) bool {
		_, isRestored := touched["package "+c.Name]
		isReplaced := c.Old != "" && c.New != "" && c.Old != c.New
		return isRestored || !isReplaced
	})
}

// addSteps adds what a run on some hosts has changed, by host. It returns the hosts that may have
// changes that its record does not list.
func (ro *Service) addSteps(ctx context.Context, steps map[string][]change.Step, run string, hosts []string, managed requests.ManagedFiles) (unlisted []string, _ error) {
	changes, err := ro.History.ChangesOf(ctx, run)
	if errors.Is(err, store.ErrUnavailable) {
		return nil, err
	}
	if err != nil {
		return hosts, ctx.Err()
	}

	for _, h := range changes.Hosts {
		steps[h.Name] = managed.Append(steps[h.Name], run, h.Name, h.Steps)
	}
	if !changes.Tracked || changes.Incomplete != "" {
		return changes.Affected, nil
	}
	return nil, nil
}
