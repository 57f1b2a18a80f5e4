package ui

import (
	"fmt"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// chartRuns returns checks followed by earlier real runs, the latest first.
func chartRuns(checks, applied int) (runs []*model.Run) {
	for i := range checks + applied {
		started := time.Now().Add(-time.Duration(i) * time.Hour)
		runs = append(runs, &model.Run{ID: fmt.Sprint(i), State: record.StateOK, Check: i < checks, Started: started, Finished: started.Add(time.Duration(i+1) * time.Second)})
	}
	return runs
}

func TestChecksDoNotHideRunsInCharts(t *testing.T) {
	for _, c := range []struct {
		checks, applied, wantChecks, wantApplied int
		wantLabel                                string
	}{
		{0, 0, 0, 0, ""},
		{1, 0, 1, 0, "Duration of the last check: 1.0 s"},
		{30, 3, 27, 3, "Duration of the last 3 runs: median 32.0 s, longest 33.0 s"},
		{30, 30, 1, 29, "Duration of the last 30 runs: median 45.5 s, longest 1 min"},
		{0, 30, 0, 30, "Duration of the last 30 runs: median 15.5 s, longest 30.0 s"},
	} {
		runs, got := chartRuns(c.checks, c.applied), map[bool]int{}
		for _, m := range newStrip(runs, time.UTC).Marks {
			got[m.Check]++
		}
		if got[true] != c.wantChecks || got[false] != c.wantApplied {
			t.Errorf("%+v: the strip has %d checks and %d other runs", c, got[true], got[false])
		}
		chart := newDurationChart(runs, time.UTC)
		if chart.Label != c.wantLabel {
			t.Errorf("%+v: the duration chart has the label %q", c, chart.Label)
		}
		for _, m := range chart.Marks {
			if m.Y < plotTop {
				t.Errorf("%+v: the bar of run %s starts at %d, want it inside the plot", c, m.Run, m.Y)
			}
		}
	}
}
