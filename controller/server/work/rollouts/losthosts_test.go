package rollouts

import (
	"slices"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
)

func TestWaveFailsOnAHostWhoseLossWasIgnored(t *testing.T) {
	end := &record.End{Hosts: []*record.HostRecap{{Host: "a", OK: 1}, {Host: "b", OK: 1, Lost: true}}}
	report := &record.Report{Summary: &record.Summary{Run: &record.Run{}, Hosts: &record.Hosts{}, End: end, State: record.StateOK}}
	var ended pipeline.Ended
	evaluateRun(&ended, report, model.Stage{Kind: model.StageWave, Hosts: []string{"a", "b"}}, false)
	if !slices.Equal(ended.Failed, []string{"b"}) {
		t.Errorf("expected b to fail, got %+v", ended)
	}
}
