package workers

import (
	"io"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"volant/hostagent/subtask"
	"volant/wire"
	"volant/wire/frame"
)

// TestKeptWorkerNeedsTheSamePassword checks which later runs reuse a worker that an earlier run started with a password.
func TestKeptWorkerNeedsTheSamePassword(t *testing.T) {
	const keep = 20 * time.Second // less than directoryAge
	synctest.Test(t, func(t *testing.T) {
		started := 0
		p := countingPool(&started)
		p.rules = newRules(nil)
		defer p.CloseAll()
		for _, run := range []struct {
			name, controller, password string
			keep, after                time.Duration
			starts                     int
		}{
			{"by default", "a", "secret", 0, 0, 1},
			{"by default, again", "a", "secret", 0, 0, 1},
			{"the first that keeps", "a", "secret", keep, 0, 1},
			{"the same", "a", "secret", keep, 0, 0},
			{"another password", "a", "Secret", keep, 0, 1},
			{"no password", "a", "", keep, 0, 1},
			{"another controller", "b", "secret", keep, 0, 1},
			{"one that does not keep", "a", "secret", 0, 0, 1},
			{"a shorter time", "a", "secret", keep / 2, 0, 1},
			{"just in time", "a", "secret", keep, keep - time.Second, 0},
			{"too late", "a", "secret", keep, time.Second, 1},
		} {
			time.Sleep(run.after) // the idle time between runs
			started = 0
			out, _ := p.Execute(t.Context(), Client{run.controller, run.name, run.keep}, subtask.NewConversation(nil, frame.NewWriter(io.Discard)),
				&wire.Task{Module: "ping", Become: &wire.Become{Password: run.password}}, subtask.Hooks{Started: func() error { return nil }})
			p.CloseSession(run.name)
			if out.Fault != nil || started != run.starts {
				t.Errorf("%s: %d workers started, fault %v", run.name, started, out.Fault)
			}
		}
		time.Sleep(keep) // the idle workers expire
		synctest.Wait()
		if p.count != 1 {
			t.Errorf("%d workers are left, want only the one without a password", p.count)
		}
	})
}

// TestIdleWorkersMakeRoom: a loop over more users than an agent has workers does not fail.
func TestIdleWorkersMakeRoom(t *testing.T) {
	p := countingPool(new(int))
	defer p.CloseAll()
	for user := range 2 * maxWorkers {
		w, err := p.get(t.Context(), Client{}, &wire.Task{Become: &wire.Become{User: strconv.Itoa(user)}})
		if err != nil || p.count > maxWorkers {
			t.Fatalf("user %d: %d workers, %v", user, p.count, err)
		}
		p.put(w)
	}
}
