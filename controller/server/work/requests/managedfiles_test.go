package requests

import (
	"maps"
	"testing"

	"volant/controller/report/record"
)

func TestAppliedInputOfAStoredRecordIsRead(t *testing.T) {
	const run = "20270102-180000-0001" // a template has changed web1, but not web2
	m := ManagedFiles{written: map[taskOnHost][]fileInput{}, repeated: map[hostInput]bool{}}
	report, err := record.Dir("testdata").Each(run, func(task *record.TaskReport, r *record.Result) { m.addResult(run, task, r) })
	if err != nil {
		t.Fatal(err)
	}

	m.addRollback(report)
	want := map[hostInput]bool{{"web1", "7be04a6f31c2d895"}: true}
	if !maps.Equal(m.repeated, want) {
		t.Errorf("expected the inputs %v, got %v", want, m.repeated)
	}
}
