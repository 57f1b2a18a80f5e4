package rollouts

import (
	"slices"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
)

func TestInterruptedSliceKeepsItsFinishedHosts(t *testing.T) {
	recaps := []*record.HostRecap{{Host: "done", Changed: 1}, {Host: "failed", Failed: 1}, {Host: "halfway", Changed: 1}}
	stage := model.Stage{Kind: model.StageSlice, Hosts: []string{"done", "failed", "halfway", "later"}}
	for name, c := range map[string]struct {
		end       *record.End
		completed []string
	}{
		"stopped":      {&record.End{Hosts: recaps, Unfinished: []string{"halfway", "later"}}, []string{"done"}},
		"without list": {&record.End{Hosts: recaps}, nil},
		"killed":       {nil, nil},
	} {
		r := &record.Report{Summary: &record.Summary{Run: &record.Run{}, End: c.end, State: record.StateInterrupted}}
		for interrupts := range int64(2) {
			ended := pipeline.Ended{Outcome: pipeline.Failed}
			addEarlyEnd(&ended, &model.Request{Interrupts: interrupts}, r, stage)
			if !slices.Equal(ended.Completed, c.completed) || ended.Outcome != pipeline.Failed {
				t.Errorf("%s: expected a failure after %q, got %+v", name, c.completed, ended)
			}
			if ended.Interrupted != (interrupts == 0) || ended.RecordEnded != (c.end != nil) {
				t.Errorf("%s, with %d interrupts: got %+v", name, interrupts, ended)
			}
		}
	}
}
