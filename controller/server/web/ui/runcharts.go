package ui

import (
	"fmt"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/internal/plural"
)

// The numbers of runs to pass to store.Reader.RecentRuns for newStrip and newDurationChart.
const (
	stripRuns    = 30
	durationRuns = 60
)

// chartTime formats the times in the tooltips of charts. No script converts them, so they must
// be in the reader's zone.
const chartTime = "2 Jan 15:04 MST"

// runMark is the bar of a run in a chart.
type runMark struct {
	Run, Class, Title string
	Check             bool
	X, Y, Height      int    // in pixels; only strips have X
	Center, Left      string // in percent of a duration chart
}

func newRunMark(r *model.Run, zone *time.Location) runMark {
	label := listedRunLabel(r)
	title := label.Word
	if r.Check {
		title += " (check mode)"
	}
	title += ", " + r.Started.In(zone).Format(chartTime)
	if d := r.Duration(); d > 0 {
		title += ", " + took(d)
	}
	return runMark{Run: r.ID, Class: label.Class, Title: title, Check: r.Check}
}

// strip is the data of the template "strip": a job's recent runs, the oldest first.
type strip struct {
	Label string
	Width int
	Marks []runMark
}

// newStrip draws a job's runs as RecentRuns returns them. Checks fill only the places that other
// runs leave, except that the last check always has one.
func newStrip(runs []*model.Run, zone *time.Location) *strip {
	const step, bottom, shortest, tallest = 7, 25, 5, 17
	applied := len(withMode(runs, false))
	left := map[bool]int{true: min(len(runs)-applied, max(1, stripRuns-applied))}
	left[false] = stripRuns - left[true]
	var shown []*model.Run
	longest, failed := time.Millisecond, 0
	for _, r := range runs {
		if left[r.Check]--; left[r.Check] >= 0 {
			shown, longest = append(shown, r), max(longest, r.Duration())
			if c := listedRunLabel(r).Class; c == "failed" || c == "lost" {
				failed++
			}
		}
	}
	s := &strip{Label: fmt.Sprintf("%s, %d failed", plural.Count(len(shown), "recent run"), failed), Width: stripRuns * step}
	for _, r := range slices.Backward(shown) {
		m := newRunMark(r, zone)
		m.Height = shortest + int((tallest-shortest)*max(0, r.Duration().Seconds())/longest.Seconds())
		m.X, m.Y = len(s.Marks)*step, bottom-m.Height
		s.Marks = append(s.Marks, m)
	}
	return s
}

func withMode(runs []*model.Run, check bool) []*model.Run {
	return slices.DeleteFunc(slices.Clone(runs), func(r *model.Run) bool { return r.Check != check })
}

// The plot area of a chart with axes, in pixels from the top. Horizontal positions are percentages,
// so that a chart fills any width while its text keeps its size.
const (
	plotTop    = 14
	plotBottom = 134
)

// tick is a label on an axis.
type tick struct {
	At, Text string
	Anchor   string // of the text; "" for the middle
	Minor    bool   // narrow screens omit it
}

func percent(fraction float64) string { return fmt.Sprintf("%.2f%%", 100*fraction) }

// valueAxis returns the ticks at 0, step and twice step.
func valueAxis(label func(steps int) string) []tick {
	return []tick{
		{At: fmt.Sprint(plotBottom), Text: "0"},
		{At: fmt.Sprint((plotTop + plotBottom) / 2), Text: label(1)},
		{At: fmt.Sprint(plotTop), Text: label(2)},
	}
}

// roundUp returns the smallest of 1, 2, 5, 10, 20 and so on that is at least n.
func roundUp(n int) int {
	for power := 1; ; power *= 10 {
		for _, digit := range []int{1, 2, 5} {
			if digit*power >= n {
				return digit * power
			}
		}
	}
}

// durationChart is the data of the template "durations".
type durationChart struct {
	Label        string
	Width        string // of a bar
	Marks        []runMark
	Values, Time []tick
}

// newDurationChart draws the durations of a job's runs as RecentRuns returns them. Checks take
// a different time, so it shows them only for a job that has no other finished runs.
func newDurationChart(runs []*model.Run, zone *time.Location) *durationChart {
	runs = slices.DeleteFunc(slices.Clone(runs), func(r *model.Run) bool { return r.Duration() <= 0 })
	noun := "check"
	if applied := withMode(runs, false); len(applied) > 0 {
		runs, noun = applied, "run"
	}
	if runs = runs[:min(len(runs), durationRuns)]; len(runs) == 0 {
		return &durationChart{}
	}
	slices.Reverse(runs)
	var sorted []time.Duration
	for _, r := range runs {
		sorted = append(sorted, r.Duration())
	}
	slices.Sort(sorted)
	n := len(sorted)
	longest, median := sorted[n-1], (sorted[(n-1)/2]+sorted[n/2])/2
	unit, name := time.Millisecond, "ms"
	switch {
	case longest > 100*time.Minute:
		unit, name = time.Hour, "h"
	case longest > 100*time.Second:
		unit, name = time.Minute, "min"
	case longest > time.Second:
		unit, name = time.Second, "s"
	}
	step := roundUp(int((longest-1)/(2*unit)) + 1)
	slot := 1 / float64(max(n, durationRuns/3))
	c := &durationChart{
		Label:  fmt.Sprintf("Duration of the last %s: median %s, longest %s", plural.Count(n, noun), took(median), took(longest)),
		Width:  percent(0.7 * slot),
		Values: valueAxis(func(steps int) string { return fmt.Sprintf("%d %s", steps*step, name) }),
		Time:   []tick{{At: "0", Text: runs[0].Started.In(zone).Format(chartTime), Anchor: "start"}},
	}
	if n == 1 {
		c.Label = fmt.Sprintf("Duration of the last %s: %s", noun, took(longest))
	}
	if end := float64(n) * slot; end > 0.3 {
		c.Time = append(c.Time, tick{At: percent(end), Text: runs[n-1].Started.In(zone).Format(chartTime), Anchor: "end", Minor: end < 0.9})
	}
	for i, r := range runs {
		m := newRunMark(r, zone)
		m.Height = max(2, int((plotBottom-plotTop)*r.Duration().Seconds()/(2*float64(step)*unit.Seconds())))
		m.Y, m.Left, m.Center = plotBottom-m.Height, percent((float64(i)+0.15)*slot), percent((float64(i)+0.5)*slot)
		c.Marks = append(c.Marks, m)
	}
	return c
}
