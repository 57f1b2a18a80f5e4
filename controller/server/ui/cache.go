package ui

import (
	"context"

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
	if r, ok := p.reports.Find(func(r *record.Report) bool { return r.ID == id && r.Size == s.Size && r.State == s.State }); ok {
		return r, nil
	}
	r, err := dir.Read(id)
	if err != nil {
		return nil, err
	}
	weight := r.Weight
	p.reports.Add(r, keptReports, func(old *record.Report) bool {
		if old.ID == id || weight > keptWeight {
			return true
		}
		weight += old.Weight
		return false
	})
	return r, nil
}

type mainKey struct {
	address     string
	version     uint64
	part        bool
	permissions string // their Key
	cancel      bool   // the page has that button
}

// keptMain is the main part of the page of a run in progress. Many readers want the same one after each change.
type keptMain struct {
	mainKey
	body []byte
}

const keptMains = 50
