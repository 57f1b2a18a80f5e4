package undo

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
)

func TestTasksOfAKilledRun(t *testing.T) {
	type task = record.TaskReport
	for name, tc := range map[string]struct {
		strategy string
		tasks    []task
		want     []string
	}{
		"a command":       {"linear", []task{{Action: "shell"}}, []string{"a shell", "b shell"}},
		"a Python module": {"linear", []task{{Action: "example.db.user", Outcomes: []byte(".")}}, []string{"b example.db.user"}},
		"a file module":   {"linear", []task{{Action: "shell"}, {Action: "ansible.builtin.copy"}}, nil},
		"delegation":      {"linear", []task{{Action: "uri", Delegated: true}}, []string{"a uri", "b uri", "unreached uri"}},
		"a slower host":   {"free", []task{{Action: "pip", Outcomes: []byte(".")}, {Action: "wait_for"}}, []string{"b pip"}},
	} {
		play := &record.Play{Strategy: tc.strategy, Hosts: []string{"a", "b", "unreached"}}
		report := &record.Report{}
		for _, task := range tc.tasks {
			task.Play = play
			report.Tasks = append(report.Tasks, &task)
		}
		p := &Plan{hosts: map[string]*hostPlan{"a": {}, "b": {}}}
		p.addUntracked(report, true)
		var got []string
		for _, host := range play.Hosts {
			if h := p.hosts[host]; h != nil {
				for _, s := range h.steps {
					got = append(got, host+" "+s.Changes[0].Name)
				}
			}
		}
		if diff := cmp.Diff(tc.want, got); diff != "" {
			t.Errorf("%s: tasks with unknown effects (-want +got):\n%s", name, diff)
		}
	}
}

func TestRecordWithLostLines(t *testing.T) {
	u := &hostUndo{hostPlan: &hostPlan{lost: "a part of the record is missing"}, attempt: attempt{stores: []*store{{}}}}
	if got := u.result(nil); got.State != record.HostPartlyUndone || got.Reason != u.lost {
		t.Errorf("expected the host to be partly undone, got %+v", got)
	}
}
