package record

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/report/events"
)

func TestProgressNamesTheHostsThatStillRun(t *testing.T) {
	for _, strategy := range []string{"linear", "free"} {
		synctest.Test(t, func(t *testing.T) {
			r := New(Run{}, nil)
			expect := func(want string) {
				t.Helper()
				time.Sleep(2 * progressDelay) // of the fake clock
				synctest.Wait()
				b := NewBuilder(&Summary{Run: &Run{}, State: StateRunning})
				for _, raw := range r.early {
					line, err := Parse(raw)
					if err != nil {
						t.Fatal(err)
					}
					b.Line(line)
				}
				got := "no progress"
				if report, p := b.Report().WithProgress(); p != nil {
					got = fmt.Sprintf("%d of %d, %d ok, waiting for %v", p.Done, p.Total, Count(report.Recaps()).OK, p.Running)
				}
				if got != want {
					t.Errorf("%s: expected %q, got %q", strategy, want, got)
				}
			}

			hosts, task := []string{"slow", "a", "b", "excluded"}, &events.Task{ID: 1, Hosts: 3}
			finish := func(host string) { r.Event(events.Result{Host: host, Task: task, Outcome: &events.Outcome{}}) }
			r.Event(events.PlayStart{Play: &events.Play{Strategy: strategy, Hosts: hosts}})
			r.Event(events.TaskStart{Task: task})
			for _, host := range hosts[:3] {
				r.Event(events.HostStart{Host: host, Task: task})
			}
			expect("0 of 3, 0 ok, waiting for [slow a b]")
			finish("a")
			finish("b")
			expect("2 of 3, 2 ok, waiting for [slow]")

			if strategy == "linear" {
				finish("slow")
				r.Event(events.StepDone{Task: task, Wall: time.Second})
				expect("no progress")
				return
			}
			next := &events.Task{ID: 2}
			r.Event(events.TaskStart{Task: next})
			r.Event(events.HostStart{Host: "a", Task: next})
			expect("0 of 0, 2 ok, waiting for [slow a]")
		})
	}
}
