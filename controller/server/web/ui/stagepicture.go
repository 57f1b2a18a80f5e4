package ui

import (
	"html/template"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
	"volant/internal/thousands"
)

// stagePicture draws the waves, slices or steps around the selected one.
type stagePicture struct {
	Cards          []stageCard
	Earlier, Later int // stages that are left out
}

type stageCard struct {
	*model.Stage
	Number  int
	Label   statusLabel
	Cells   []string      // the class of each host
	Bar     template.HTML // in place of too many cells
	Summary string
}

const (
	shownCards   = 6
	maxCardCells = 60
)

// hostProgress is pipeline.ProgressOf. Steps have none, because they name only their failed hosts.
func hostProgress(p *model.Pipeline) pipeline.HostProgress {
	if p.Kind == model.PipelineSteps {
		return pipeline.HostProgress{}
	}
	return pipeline.ProgressOf(p)
}

func progressShares(kind model.PipelineKind, n pipeline.HostProgress) []share {
	failed := "failed"
	if kind == model.PipelineSlices { // their results may call the same hosts incomplete or unreachable
		failed = "not succeeded"
	}
	return []share{
		{"ok", "succeeded", n.Succeeded},
		{"waits", "in progress", n.Running},
		{"failed", failed, n.OnlyFailed()},
		{"failed", "left alone", n.LeftAlone},
		{"changed", "partly undone", n.PartlyUndone},
		{"changed", "undone", n.Undone},
		{"changed", "rolled back", n.RolledBack},
		{"none", "departed", n.Departed},
		{"none", "held", n.Held},
		{"none", "pending", n.Pending},
		{"none", "not started", n.NotStarted},
	}
}

// Picture returns the drawing of the stages. An undo shows in the waves that it has reversed.
func (page *pipelinePage) Picture() stagePicture {
	var drawn []int
	selected := 0
	for i, s := range page.Stages {
		if s.OfUndo {
			continue
		}
		if page.Selected != nil && i < page.Selected.Number {
			selected = len(drawn)
		}
		drawn = append(drawn, i)
	}
	from := max(0, min(selected-shownCards/2, len(drawn)-shownCards))
	to := min(from+shownCards, len(drawn))

	picture := stagePicture{Earlier: from, Later: len(drawn) - to}
	progress := pipeline.ProgressByStage(page.Pipeline)
	for _, i := range drawn[from:to] {
		picture.Cards = append(picture.Cards, page.card(i, progress[i]))
	}
	return picture
}

func (page *pipelinePage) card(index int, hosts pipeline.HostProgress) stageCard {
	card := stageCard{Stage: &page.Stages[index], Number: index + 1}
	card.Label, _ = statusOf(card.Stage) // every stage has one
	switch {
	case hosts.Undone > 0 && hosts.Undone+hosts.Departed == hosts.Total:
		card.Label = pipelineLabels[model.PipelineUndone]
	case hosts.RolledBack > 0 && hosts.RolledBack+hosts.Undone+hosts.Departed == hosts.Total:
		card.Label = pipelineLabels[model.PipelineRolledBack]
	case hosts.Undone+hosts.PartlyUndone+hosts.RolledBack > 0:
		card.Label = pipelineLabels[model.PipelinePartlyUndone]
	case hosts.LeftAlone > 0:
		card.Label = substatusLabels[model.PipelineNotUndone]
	}

	shares, total := progressShares(page.Kind, hosts), hosts.Total
	if run := page.Runs[card.LastRun()]; run != nil && page.Kind == model.PipelineSteps {
		shares, total = runShares(run.Summary(), run.Check), run.Summary().Hosts()
	}
	var counts []string
	for _, s := range shares {
		if s.n > 0 {
			counts = append(counts, thousands.Format(s.n)+" "+s.word)
		}
		if total <= maxCardCells {
			card.Cells = append(card.Cells, slices.Repeat([]string{s.class}, s.n)...)
		}
	}
	if total > maxCardCells {
		card.Bar = bar(shares...)
	}
	card.Summary = strings.Join(counts, ", ")
	return card
}
