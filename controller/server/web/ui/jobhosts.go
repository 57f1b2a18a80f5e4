package ui

import (
	"context"
	"maps"
	"slices"

	"volant/controller/server/model"
)

// mostHosts returns the number of hosts of the largest of some runs. The slices or waves of a
// request count as one run.
func (p *jobPages) mostHosts(ctx context.Context, runs []*model.Run) (most int, _ error) {
	if err := p.History.Index.SetParents(ctx, runs); err != nil {
		return 0, err
	}
	counted := map[int64]bool{} // by pipeline
	for _, run := range runs {
		most = max(most, run.Hosts())
		if run.Parent == nil || !dividesHosts(run.Parent.Kind) || counted[run.Parent.Pipeline] {
			continue
		}
		counted[run.Parent.Pipeline] = true
		hosts, err := p.hostsOfPipeline(ctx, run.Parent.Pipeline)
		if err != nil {
			return 0, err
		}
		most = max(most, hosts)
	}
	return most, nil
}

func dividesHosts(kind model.StageKind) bool {
	return kind == model.StageSlice || kind == model.StageWave
}

// hostsOfPipeline counts the hosts of the slices or waves that have ended.
func (p *jobPages) hostsOfPipeline(ctx context.Context, id int64) (hosts int, _ error) {
	outline, err := p.History.Index.PipelineOutline(ctx, id)
	if outline == nil || err != nil {
		return 0, err
	}
	stageOf := map[string]int{} // by run
	for i, s := range outline.Stages {
		for _, a := range s.Attempts {
			if dividesHosts(s.Kind) {
				stageOf[a.Run] = i
			}
		}
	}
	runs, err := p.History.Index.RunsByID(ctx, slices.Collect(maps.Keys(stageOf)))
	largest := map[int]int{} // by stage, since a resume repeats some of its hosts
	for _, run := range runs {
		largest[stageOf[run.ID]] = max(largest[stageOf[run.ID]], run.Hosts())
	}
	for _, n := range largest {
		hosts += n
	}
	return hosts, err
}
