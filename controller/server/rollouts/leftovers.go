package rollouts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/pipeline"
	"volant/controller/server/requests"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
)

// addLeftovers names what the waves of a rollout have changed and its successful rollback has not.
func (ro *Service) addLeftovers(ctx context.Context, ended *pipeline.Ended, rollout int64, s model.Stage) error {
	if ended.Outcome != pipeline.Succeeded {
		return nil
	}
	p, err := ro.DB.Pipeline(ctx, rollout)
	if p == nil {
		return err
	}

	var runs []string
	for _, wave := range p.Stages {
		for _, a := range wave.Attempts {
			if wave.Kind == model.StageWave && a.Run != "" {
				runs = append(runs, a.Run)
			}
		}
	}
	changed, changedErr := ro.changesOf(ctx, runs...)
	restored, err := ro.changesOf(ctx, ended.Run)
	if err := errors.Join(changedErr, err); err != nil {
		return err
	}

	if names := unrestored(changed, restored, s.Hosts); len(names) > 0 {
		ended.Message = strings.TrimSpace(ended.Message + " May stay in place: " + model.HostList(names) + ".")
	}
	return nil
}

// changesOf returns the changes of those of some runs whose records can be read.
func (ro *Service) changesOf(ctx context.Context, runs ...string) (groups []*runindex.ChangeGroup, _ error) {
	for _, run := range runs {
		changes, err := ro.History.ChangesOf(ctx, run)
		if errors.Is(err, store.ErrUnavailable) {
			return nil, err
		}
		if err == nil {
			groups = append(groups, changes.Groups...)
		}
	}
	return groups, nil
}

// unrestored returns the sorted files, packages and accounts that are changed and not restored on
// one of some hosts.
func unrestored(changed, restored []*runindex.ChangeGroup, hosts []string) (names []string) {
	nameOf := func(g *runindex.ChangeGroup) string { return fmt.Sprintf("%s %.200s", g.Kind, record.Cell(g.Name)) }
	restoredOn := map[string][]string{}
	for _, g := range restored {
		restoredOn[nameOf(g)] = append(restoredOn[nameOf(g)], g.Hosts...)
	}
	included := map[string]bool{}
	for _, host := range hosts {
		included[host] = true
	}

	for _, g := range changed {
		if g.Name == "" || !slices.Contains(requests.LeftoverKinds, g.Kind) {
			continue
		}
		remaining := model.Without(g.Hosts, slices.Sorted(slices.Values(restoredOn[nameOf(g)])))
		if slices.ContainsFunc(remaining, func(host string) bool { return included[host] }) {
			names = append(names, nameOf(g))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
