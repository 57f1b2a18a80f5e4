package promgate

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	v1 "github.com/prometheus/client_golang/api/prometheus/v1"
	prom "github.com/prometheus/common/model"

	"volant/controller/server/model"
)

const maxPoints = 60

// chart returns the query's finite values from shortly before the wave until now, or nil if that
// query fails. It has no effect on the verdict.
func (e *evaluation) chart(ctx context.Context, started, now time.Time) []model.ChartPoint {
	span := min(max(now.Sub(started)*4/3, 30*time.Second), 30*24*time.Hour)
	step := (span / (maxPoints - 1)).Truncate(time.Second) + time.Second
	now = now.Truncate(time.Millisecond)
	ctx, cancel := context.WithTimeout(ctx, e.timeout)
	defer cancel()
	value, _, _, err := e.api.QueryRange(ctx, e.gate.Query, v1.Range{Start: now.Add(-span / step * step), End: now, Step: step})
	matrix, ok := value.(prom.Matrix)
	if err != nil || !ok {
		return nil
	}
	type column struct{ wave, others []float64 }
	columns := map[prom.Time]column{}
	for _, s := range matrix {
		inWave := e.hostOf(s.Metric) != ""
		for _, sample := range s.Values {
			c, v := columns[sample.Timestamp], float64(sample.Value)
			switch {
			case math.IsNaN(v) || math.IsInf(v, 0) || s.Metric[e.label] == "":
				continue
			case inWave:
				c.wave = append(c.wave, v)
			default:
				c.others = append(c.others, v)
			}
			columns[sample.Timestamp] = c
		}
	}
	var points []model.ChartPoint
	for _, t := range slices.Sorted(maps.Keys(columns)) {
		c, p := columns[t], model.ChartPoint{Time: t.Time().UTC()}
		if len(c.wave) > 0 {
			p.Wave = new(slices.MinFunc(c.wave, e.worstFirst))
		}
		if n := len(c.others); n > 0 {
			slices.Sort(c.others)
			p.Others = new(c.others[(n-1)/2]/2 + c.others[n/2]/2)
		}
		points = append(points, p)
	}
	return points[max(0, len(points)-maxPoints):]
}
