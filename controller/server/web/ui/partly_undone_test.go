package ui

import (
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/work/rollouts"
)

func TestPartlyUndoneWaveShowsNoFailures(t *testing.T) {
	hosts := []string{"a", "b"}
	page := pipelinePage{Pipeline: &model.Pipeline{Kind: model.PipelineRollout, Stages: []model.Stage{
		{Kind: model.StageWave, State: model.StageSucceeded, Hosts: hosts, Attempts: []model.Attempt{{}}},
		{Kind: model.StageUndo, State: model.StageFailed, Hosts: hosts, OfUndo: true, Attempts: []model.Attempt{{Failed: hosts, PartlyUndone: hosts}}},
	}}}
	page.PipelineResults = &rollouts.PipelineResults{}
	if card := page.Picture().Cards[0]; card.Label.Word != "Partly undone" || card.Summary != "2 partly undone" {
		t.Errorf("expected a wave with two partly undone hosts, got %+v", card)
	}
}
