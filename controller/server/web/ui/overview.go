package ui

import (
	"context"
	"slices"
	"strings"

	"volant/controller/server/model"
)

// overview is the first tab of Fleet. Its lists are limited so that it fits a screen of 1,440 by
// 900 pixels.
type overview struct {
	Attention excerpt[attentionItem]
	Count     int             // of all that needs attention
	Other     []attentionItem // the items that have no section of their own on the second tab
	Healthy   bool
	Jobs      []jobLine
	Running   excerpt[activity]
	Releases  []jobReleases
}

const (
	overviewRows    = 9  // of the left column
	overviewLines   = 24 // of text in the right column
	shownActivities = 3
	activityLines   = 4
)

func (p *fleetPages) overview(ctx context.Context, page *fleetPage) (o overview, err error) {
	var stopped, running []*model.Pipeline
	for _, open := range page.Pipelines {
		switch {
		case slices.ContainsFunc(page.ForMe, func(q *model.Request) bool { return q.ID == open.ID }): // listed as an approval
		case open.State == model.PipelineHalted, open.State == model.PipelinePaused:
			stopped = append(stopped, open)
		default:
			withStages, err := p.Services.DB.Pipeline(ctx, open.ID)
			if err != nil {
				return o, err
			}
			if withStages != nil {
				running = append(running, withStages)
			}
		}
	}
	o.Running = firstOf(p.activities(ctx, running), shownActivities)

	items, omitted, err := p.attention(ctx, page, stopped)
	if err != nil {
		return o, err
	}
	o.Count = len(items) + omitted
	o.Attention = firstOf(items, overviewRows)
	o.Attention.More += omitted
	for _, item := range items {
		if !strings.HasPrefix(item.URL, "#") && len(o.Other) < shownFleetFindings {
			o.Other = append(o.Other, item)
		}
	}
	freeRows := overviewRows - max(2, len(o.Attention.Shown)) - 1 // the heading takes one
	o.Jobs = firstOf(page.Lines, max(0, freeRows)).Shown

	o.Releases, err = p.fleetReleases(ctx, page, overviewLines-activityLines*max(1, len(o.Running.Shown)))
	allInSync := page.Hosts > 0 && page.InSync == page.Hosts
	runsRejected := slices.ContainsFunc(o.Releases, func(j jobReleases) bool { return j.Revisions.Shown[0].Rejected() })
	o.Healthy = o.Count == 0 && allInSync && !runsRejected
	return o, err
}
