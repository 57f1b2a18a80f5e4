package runindex

import (
	"context"
	"slices"

	"volant/controller/report/record"
)

// The cache has up to keptReports reports. It drops the oldest ones once the later ones weigh more
// than keptWeight, so it always has the latest.
const (
	keptReports = 8
	keptWeight  = 64 << 20
)

// SharedReport is Report from a cache, so that the tabs of a run and the pages of its lists do not
// each parse the record. Callers must not modify the result.
func (h *History) SharedReport(ctx context.Context, id string) (*record.Report, error) {
	dir, s, err := h.Summary(ctx, id)
	if err != nil {
		return nil, err
	}
	if r, ok := h.reports.Get(id); ok && r.Size == s.Size && r.State == s.State {
		return r, nil
	}
	r, err := dir.Read(id)
	if err != nil {
		return nil, err
	}
	h.reports.Add(id, r)
	weight := 0
	for _, kept := range slices.Backward(h.reports.Values()) { // the latest first
		if weight > keptWeight {
			h.reports.RemoveOldest()
		}
		weight += kept.Weight
	}
	return r, nil
}
