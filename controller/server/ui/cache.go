package ui

import (
	"context"
	"slices"

	"volant/controller/record"
)

// keptReports is how many reports of finished runs are cached, as long as their total size is within keptWeight.
const (
	keptReports = 8
	keptWeight  = 64 << 20
)

// report reads the record of a run that has ended.
func (p *views) report(ctx context.Context, id string) (*record.Report, error) {
	dir, s, err := p.History.Summary(ctx, id)
	if err != nil {
		return nil, err
	}
	if r, ok := p.reports.Get(id); ok && r.Size == s.Size && r.State == s.State {
		return r, nil
	}
	r, err := dir.Read(id)
	if err != nil {
		return nil, err
	}
	p.reports.Add(id, r)
	weight := 0
	for _, kept := range slices.Backward(p.reports.Values()) { // the latest first
		if weight > keptWeight {
			p.reports.RemoveOldest()
		}
		weight += kept.Weight
	}
	return r, nil
}

// mainSlot is the place of a page in the cache, which keeps only its latest version.
type mainSlot struct {
	address     string
	permissions string // their Key
}

type mainKey struct {
	mainSlot
	version uint64
	part    bool
	cancel  bool // the page has that button
}

// keptMain is the main part of the page of a run in progress. Many readers want the same one after each change.
type keptMain struct {
	mainKey
	body []byte
}

const keptMains = 50
