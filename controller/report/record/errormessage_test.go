package record_test

import (
	"testing"

	"volant/controller/report/record"
)

func TestErrorMessageHasBothStreams(t *testing.T) {
	for streams, want := range map[string]string{
		`"stdout": "a\ndisk full\n", "stderr": "warning"`: "\nwarning (stdout: disk full)",
		`"stdout": "a\ndisk full", "stderr": ""`:          "\na\ndisk full",
		`"stdout": "", "stderr": "denied"`:                "\ndenied",
		`"stdout": "denied", "stderr": "denied"`:          "\ndenied",
		`"stdout": "", "stderr": "failed"`:                "",
	} {
		want = "failed (exit code 1)" + want
		if got := record.MessageOf(&record.Result{Result: []byte(`{"msg": "failed", "rc": 1, ` + streams + `}`)}); got != want {
			t.Errorf("%s: expected %q, got %q", streams, want, got)
		}
	}
}

func TestFindingNamesTheUnreachableDelegate(t *testing.T) {
	for _, c := range []struct {
		task           record.Task
		ofResult, want string
	}{
		{record.Task{Delegate: "lb1"}, "", "(delegated to lb1) refused"},
		{record.Task{Delegate: "{{ lb }}"}, "lb2", "(delegated to lb2) refused"},
		{record.Task{Delegate: "web1"}, "", "refused"},
		{record.Task{Delegate: "lb1", NoLog: true}, "", "refused"},
	} {
		b := record.NewBuilder(&record.Summary{Run: &record.Run{}})
		b.Line(&record.Play{Hosts: []string{"web1"}})
		b.Line(&c.task)
		b.Line(&record.Result{Host: "web1", Outcome: string(record.Unreachable), Delegate: c.ofResult, Result: []byte(`{"msg": "refused"}`)})
		if got := b.Report().Wrong[0].Message; got != c.want {
			t.Errorf("%+v: expected %q, got %q", c.task, c.want, got)
		}
	}
}
