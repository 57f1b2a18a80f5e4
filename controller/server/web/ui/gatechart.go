package ui

import (
	"fmt"
	"math"
	"strings"
	"time"

	"volant/controller/server/model"
)

// gateChart is the data of the template "gatechart".
type gateChart struct {
	Label                string
	Wave, Others         string // SVG paths, in a box that is 1000 wide
	Started              string // the position of the wave's start, or ""
	Bounds, Values, Time []tick
}

// newGateChart draws the values of a gate, and its bounds. It returns nil without values.
func newGateChart(g model.GateResult, started time.Time, zone *time.Location) *gateChart {
	low, high, found := 0.0, 0.0, false
	include := func(v *float64) {
		if v != nil {
			low, high = min(low, *v), max(high, *v)
		}
	}
	for _, p := range g.Chart {
		include(p.Wave)
		include(p.Others)
		found = found || p.Wave != nil || p.Others != nil
	}
	if !found {
		return nil
	}
	include(g.Min)
	include(g.Max)
	if high/2 == low/2 {
		high = 1
	}
	y := func(v float64) string { // halves do not overflow
		return fmt.Sprintf("%.1f", plotBottom-(v/2-low/2)/(high/2-low/2)*(plotBottom-plotTop))
	}
	from, to := g.Chart[0].Time.In(zone), g.Chart[len(g.Chart)-1].Time.In(zone)
	x := func(t time.Time) float64 { return t.Sub(from).Seconds() / max(0.001, to.Sub(from).Seconds()) }
	path := func(value func(model.ChartPoint) *float64) string {
		var b strings.Builder
		move := "M"
		for _, p := range g.Chart {
			if v := value(p); v == nil {
				move = "M" // missing data is a gap
			} else {
				fmt.Fprintf(&b, "%s%.1f %sh0", move, 1000*x(p.Time), y(*v)) // h0 shows a single point
				move = "L"
			}
		}
		return b.String()
	}
	c := &gateChart{
		Label: fmt.Sprintf("%s from %s to %s", g.Name, from.Format(chartTime), to.Format(chartTime)),
		Wave:  path(func(p model.ChartPoint) *float64 { return p.Wave }), Others: path(func(p model.ChartPoint) *float64 { return p.Others }),
		Time: []tick{{At: "0", Text: from.Format("15:04:05"), Anchor: "start"}, {At: "100%", Text: to.Format("15:04:05 MST"), Anchor: "end"}},
	}
	for _, v := range []float64{low, low/2 + high/2, high} {
		format := "%.3g"
		if size := math.Abs(v); size >= 100 && size < 1e6 {
			format = "%.0f"
		}
		c.Values = append(c.Values, tick{At: y(v), Text: fmt.Sprintf(format, v)})
	}
	if g.Max != nil {
		c.Bounds = append(c.Bounds, tick{At: y(*g.Max), Text: fmt.Sprint("max ", *g.Max), Anchor: "start"})
	}
	if g.Min != nil {
		c.Bounds = append(c.Bounds, tick{At: y(*g.Min), Text: fmt.Sprint("min ", *g.Min), Anchor: "end"})
	}
	if at := x(started); at >= 0 && at <= 1 {
		c.Started = percent(at)
	}
	return c
}
