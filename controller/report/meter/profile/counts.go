package profile

import (
	"fmt"

	"volant/internal/route"
	"volant/internal/stopwatch"
)

// requestCounts counts the requests to hosts.
type requestCounts struct {
	ways           map[string]int // how sub-tasks ran -> how many
	subTasks       int
	readAhead      int // sub-tasks that the host had answered before
	trips          int
	sent, received int64
}

func (d *requestCounts) add(o *requestCounts) {
	for w, n := range o.ways {
		d.ways[w] += n
	}
	d.subTasks += o.subTasks
	d.readAhead += o.readAhead
	d.trips += o.trips
	d.sent += o.sent
	d.received += o.received
}

// moved describes how many bytes of files were transferred. It is empty if none were.
func (d *requestCounts) moved() string {
	out := ""
	if d.sent > 0 {
		out += ", " + size(d.sent) + " sent"
	}
	if d.received > 0 {
		out += ", " + size(d.received) + " received"
	}
	return out
}

// size formats a number of bytes for display.
func size(n int64) string {
	switch {
	case n < 10_000:
		return fmt.Sprintf("%d bytes", n)
	case n < 10_000_000:
		return fmt.Sprintf("%.0f kB", float64(n)/1e3)
	}
	return fmt.Sprintf("%.0f MB", float64(n)/1e6)
}

// hideReasons removes the reasons of fallbacks, which may quote an argument.
func (d *requestCounts) hideReasons() {
	ways := map[string]int{}
	for way, n := range d.ways {
		if r := route.Parse(way); r.Detour == route.HandedBack {
			way = route.Route{Way: r.Way, Detour: r.Detour, Why: "(no_log)"}.String()
		}
		ways[way] += n
	}
	d.ways = ways
}

// hideReasons removes the reasons why plugins fell back to Python, which may quote their input.
func hideReasons(items []stopwatch.Item) {
	for i, item := range items {
		if item.Reason != "" && item.Kind >= stopwatch.PythonFilter && item.Kind <= stopwatch.PythonLookup {
			items[i].Reason = "(no_log)"
		}
	}
}
