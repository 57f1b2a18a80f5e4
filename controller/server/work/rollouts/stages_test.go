package rollouts

import (
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
)

func TestStaleWaveHasAMessageOfOneLine(t *testing.T) {
	var ended pipeline.Ended
	end := record.End{Code: staleCode, State: record.StateFailed, Error: "Stale:\n  - file a changed\n  - file b changed\nResolve this."}
	evaluateRun(&ended, &record.Report{Summary: &record.Summary{Run: &record.Run{}, End: &end, State: end.State}}, model.Stage{Kind: model.StageWave}, false)
	if want := "Stale: file a changed; file b changed. Resolve this."; ended.Message != want {
		t.Errorf("expected %q, got %q", want, ended.Message)
	}
}

func TestUnfinishedHostsDoNotCountAsApplied(t *testing.T) {
	failed := []*record.HostRecap{{Host: "a", Failed: 1}, {Host: "b"}}
	for name, c := range map[string]struct {
		end     record.End
		aborted bool
		want    pipeline.Outcome
	}{
		"one host failed":  {record.End{Code: 2, State: record.StateSomeFailed, Hosts: failed}, false, pipeline.HostsFailed},
		"any_errors_fatal": {record.End{Code: 2, State: record.StateSomeFailed, Hosts: failed}, true, pipeline.Failed},
		"serial":           {record.End{Code: 2, State: record.StateFailed, Hosts: failed[:1], Aborted: true}, false, pipeline.Failed},
		"error":            {record.End{Code: 1, State: record.StateFailed, Hosts: failed, Error: "No."}, false, pipeline.Failed},
		"no hosts":         {record.End{State: record.StateNoHosts}, false, pipeline.Failed},
		"stale":            {record.End{Code: staleCode, State: record.StateFailed, Error: "Stale."}, false, pipeline.NotRun},
	} {
		ended := &pipeline.Ended{Outcome: pipeline.Failed}
		evaluateRun(ended, &record.Report{Summary: &record.Summary{Run: &record.Run{}, End: &c.end, State: c.end.State}, Aborted: c.aborted}, model.Stage{Kind: model.StageWave, Hosts: []string{"a", "b"}}, false)
		if ended.Outcome != c.want {
			t.Errorf("%s: expected the outcome %d, got %+v", name, c.want, ended)
		}
	}
}
