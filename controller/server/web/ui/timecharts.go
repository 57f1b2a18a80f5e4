package ui

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// periodLink selects the period of a chart.
type periodLink struct {
	Label, URL string
	Current    bool
}

// periodLinks returns links to a page with each period. group is kept unless it is empty.
func periodLinks(path, group string, current runindex.Period) (links []periodLink) {
	for _, p := range runindex.Periods {
		query := url.Values{"period": {p.Name}}
		if group != "" {
			query.Set("group", group)
		}
		links = append(links, periodLink{p.Label, path + "?" + query.Encode() + "#history", p == current})
	}
	return links
}

// timeAxis returns ticks at round local times of a period.
func timeAxis(start time.Time, length time.Duration) (ticks []tick) {
	hours, layout := 24*max(1, int(length/(6*24*time.Hour))), "2 Jan"
	if length <= 24*time.Hour {
		hours, layout = 3, "15:04"
	}
	for i := 1; ; i++ {
		t := time.Date(start.Year(), start.Month(), start.Day(), i*hours, 0, 0, 0, start.Location())
		switch at := t.Sub(start).Seconds() / length.Seconds(); {
		case at > 0.97:
			return ticks
		case at > 0.03:
			ticks = append(ticks, tick{At: percent(at), Text: t.Format(layout), Minor: i%2 == 1})
		}
	}
}

// trendChart is the data of the template "trend".
type trendChart struct {
	Period       runindex.Period
	Periods      []periodLink
	Summary      string
	Step, Zone   string
	Width        string // of a bar
	NoData       string // the width of the time before the first run; "" for none
	Bars         []trendBar
	Values, Time []tick
}

type trendBar struct {
	runindex.TrendPoint
	Left, Title string
	Parts       []trendPart
}

type trendPart struct {
	Class     string
	Y, Height int
}

func newTrendChart(t *runindex.Trend, group string, zone *time.Location) *trendChart {
	intervals := int(t.Length / t.Step)
	slot, skipped := 1/float64(intervals), intervals-len(t.Points)
	c := &trendChart{
		Period: t.Period, Periods: periodLinks("/", group, t.Period), Step: took(t.Step), Zone: time.Now().In(zone).Format("MST"),
		Width: percent(0.8 * slot), Time: timeAxis(t.Start.In(zone), t.Length),
	}
	if skipped > 0 {
		c.NoData = percent(float64(skipped) * slot)
	}
	var peak runindex.TrendPoint
	highest := 0
	for _, p := range t.Points {
		peak.Drifted, peak.Failed, peak.Unreachable = max(peak.Drifted, p.Drifted), max(peak.Failed, p.Failed), max(peak.Unreachable, p.Unreachable)
		highest = max(highest, p.Drifted+p.Failed+p.Unreachable)
	}
	counts := func(p runindex.TrendPoint) string {
		return fmt.Sprintf("%d drifted, %d failed, %d unreachable", p.Drifted, p.Failed, p.Unreachable)
	}
	c.Summary = "Highest counts: " + counts(peak) + "."
	if highest == 0 {
		c.Summary = "No host was drifted, failed or unreachable in this period."
	}
	step := roundUp((highest + 1) / 2)
	c.Values = valueAxis(func(steps int) string { return fmt.Sprint(steps * step) })
	for i, p := range t.Points {
		bar := trendBar{TrendPoint: p, Left: percent((float64(skipped+i) + 0.1) * slot)}
		y := plotBottom
		for _, s := range []share{{class: "failed", n: p.Failed}, {class: "lost", n: p.Unreachable}, {class: "changed", n: p.Drifted}} {
			if s.n > 0 {
				height := max(2, s.n*(plotBottom-plotTop)/(2*step)) // one host among thousands stays visible
				y -= height
				bar.Parts = append(bar.Parts, trendPart{s.class, y, height})
			}
		}
		if len(bar.Parts) > 0 {
			bar.Title = fmt.Sprintf("%s to %s: %s", p.Start.In(zone).Format("2 Jan 15:04"), p.Start.Add(t.Step).In(zone).Format("15:04 MST"), counts(p))
			c.Bars = append(c.Bars, bar)
		}
	}
	return c
}

// timeline is the data of the template "timeline".
type timeline struct {
	Period  runindex.Period
	Periods []periodLink
	Zone    string
	Rows    []timelineRow
	Time    []tick
	Changes []runindex.Span // the latest first
	Omitted int             // earlier changes
}

type timelineRow struct {
	Job   string
	Spans []timelineSpan
}

type timelineSpan struct{ Run, Class, Title, Left, Width string }

// shownStatusChanges bounds the table below a timeline.
const shownStatusChanges = 20

// newTimeline draws the result of History.Timeline, in the zone of now.
func newTimeline(host string, spans []runindex.Span, period runindex.Period, now time.Time) *timeline {
	const narrowest = 0.004 // a short span stays visible
	start := now.Add(-period.Length)
	t := &timeline{Period: period, Periods: periodLinks(hostURL(host), "", period), Zone: now.Format("MST"), Time: timeAxis(start, period.Length)}
	position := func(at time.Time) float64 { return at.Sub(start).Seconds() / period.Length.Seconds() }
	for _, s := range spans {
		if len(t.Rows) == 0 || t.Rows[len(t.Rows)-1].Job != s.Job {
			t.Rows = append(t.Rows, timelineRow{Job: s.Job})
		}
		label, end := hostStatus(s.Status), s.End.In(now.Location()).Format(chartTime)
		if s.End.Equal(now) {
			end = "now"
		}
		left := min(position(s.Start), 1-narrowest)
		drawn := timelineSpan{
			Run: s.Run, Class: label.Class, Title: fmt.Sprintf("%s from %s to %s", label.Word, s.Start.In(now.Location()).Format(chartTime), end),
			Left: percent(left), Width: percent(max(narrowest, position(s.End)-left)),
		}
		row := &t.Rows[len(t.Rows)-1]
		if s.Status == model.HostInSync { // drawn first, so that it covers no short span
			row.Spans = slices.Insert(row.Spans, 0, drawn)
		} else {
			row.Spans = append(row.Spans, drawn)
		}
		if s.Start.After(start) {
			t.Changes = append(t.Changes, s)
		}
	}
	slices.SortStableFunc(t.Changes, func(a, b runindex.Span) int { return b.Start.Compare(a.Start) })
	t.Omitted = max(0, len(t.Changes)-shownStatusChanges)
	t.Changes = t.Changes[:len(t.Changes)-t.Omitted]
	return t
}

// timelineOf returns the timeline of a host for the period that a request names.
func (p *fleetPages) timelineOf(r *http.Request, host string) (*timeline, error) {
	period, err := runindex.PeriodNamed(r.URL.Query().Get("period"))
	if err != nil {
		return nil, err
	}
	now := time.Now().In(readerZone(r))
	spans, err := p.History.Timeline(r.Context(), host, period, now)
	return newTimeline(host, spans, period, now), err
}
