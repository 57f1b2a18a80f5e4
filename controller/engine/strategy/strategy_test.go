package strategy_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/engine/strategy"
	"volant/controller/engine/task"
	"volant/controller/link/fleet"
	"volant/internal/py/value"
	"volant/internal/testkit/strategytest"
	"volant/wire"
)

// scripted answers sub-tasks as a test says; host is the inventory name.
type scripted struct {
	answer func(ctx context.Context, host string, t *wire.Task) (*value.Dict, error)

	running, most atomic.Int32
	mu            sync.Mutex
	sent          []string
	target        fleet.Target // the last that was asked for
	logins        []string     // all that were asked for
}

func (s *scripted) Local(context.Context) (task.Transport, error) {
	s.mu.Lock()
	s.logins = append(s.logins, "local")
	s.mu.Unlock()
	return link{s, "localhost"}, nil
}

func (s *scripted) Remote(_ context.Context, t fleet.Target) (task.Transport, error) {
	s.mu.Lock()
	s.target = t
	s.logins = append(s.logins, fmt.Sprintf("%s@%s:%d", t.SSH.User, t.SSH.Host, t.SSH.Port))
	s.mu.Unlock()
	return link{s, t.Name}, nil
}

func (s *scripted) Reset(context.Context, fleet.Target) {}

type link struct {
	s    *scripted
	host string
}

func (l link) Run(ctx context.Context, r *fleet.Request) (*fleet.Answer, error) {
	n := l.s.running.Add(1)
	defer l.s.running.Add(-1)
	for m := l.s.most.Load(); n > m && !l.s.most.CompareAndSwap(m, n); m = l.s.most.Load() {
	}
	l.s.mu.Lock()
	l.s.sent = append(l.s.sent, l.host+" "+r.Task.Module)
	l.s.mu.Unlock()
	d, err := l.s.answer(ctx, l.host, &r.Task)
	if err != nil {
		return nil, err
	}
	return &fleet.Answer{Outcome: &wire.Outcome{Result: wire.Dict{Dict: d}, Path: "native"}}, nil
}

var (
	runIn        = strategytest.Run
	lines        = strategytest.Lines
	wantMessages = strategytest.WantMessages
)

// run runs a playbook on hosts and returns the code, what was shown and the error.
// Results keep the order of the hosts only for a second, so a test of their order needs synctest.
func run(ctx context.Context, t *testing.T, hosts, site string, s *scripted, change ...func(*strategy.Options)) (int, string, error) {
	t.Helper()
	return runIn(ctx, t, t.TempDir(), hosts, site, s, change...)
}

const pings = "- hosts: all\n  gather_facts: false\n  tasks:\n    - ping:\n    - ping:\n"

func good(context.Context, string, *wire.Task) (*value.Dict, error) {
	return value.DictOf("ping", "pong", "changed", false), nil
}

func TestResultsInHostOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scripted{answer: func(_ context.Context, host string, _ *wire.Task) (*value.Dict, error) {
			if host == "a" {
				time.Sleep(20 * time.Millisecond) // a slow host, which answers last
			}
			return value.DictOf("changed", false), nil
		}}
		code, out, err := run(t.Context(), t, "a\nb\nc\n", pings, s)
		if err != nil || code != 0 {
			t.Fatal(code, err, out)
		}
		want := []string{"TASK [ping]", "ok: [a]", "ok: [b]", "ok: [c]", "TASK [ping]", "ok: [a]", "ok: [b]", "ok: [c]"}
		if diff := cmp.Diff(want, lines(out, "TASK", "ok")); diff != "" {
			t.Error(diff)
		}
	})
}

func TestLateHostHoldsNobodyForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scripted{answer: func(_ context.Context, host string, _ *wire.Task) (*value.Dict, error) {
			if host == "a" {
				time.Sleep(4 * time.Second) // a host that is slower than results are held back
			}
			return value.DictOf("changed", false), nil
		}}
		_, out, err := run(t.Context(), t, "a\nb\nc\n", "- hosts: all\n  gather_facts: false\n  tasks:\n    - ping:\n", s)
		if err != nil {
			t.Fatal(err)
		}
		got := lines(out, "ok")
		if len(got) != 3 || got[2] != "ok: [a]" {
			t.Errorf("shown in the order %v", got)
		}
	})
}

func TestForksBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(scripted)
		s.answer = func(_ context.Context, _ string, _ *wire.Task) (*value.Dict, error) {
			time.Sleep(5 * time.Millisecond) // the duration of a task, in which every permitted host starts
			return value.DictOf("changed", false), nil
		}
		for _, name := range []string{"linear", "free", "host_pinned"} {
			s.most.Store(0)
			site := strings.Replace(pings, "  tasks:", "  strategy: "+name+"\n  tasks:", 1)
			code, out, err := run(t.Context(), t, "h[1:8]\n", site, s, func(o *strategy.Options) { o.Forks = 3 })
			if err != nil || code != 0 {
				t.Fatal(name, code, err, out)
			}
			if n := s.most.Load(); n != 3 {
				t.Errorf("%s: %d concurrent hosts, want 3", name, n)
			}
			if n := len(lines(out, "ok: ")); n != 16 {
				t.Errorf("%s: %d results\n%s", name, n, out)
			}
		}
	})
}

// TestTurns: whose turn it is where fewer hosts may work than there are.
func TestTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scripted{answer: func(_ context.Context, _ string, _ *wire.Task) (*value.Dict, error) {
			return value.DictOf("changed", false), nil
		}}
		for _, c := range []struct{ strategy, keywords, want string }{
			{"free", "", "a1 b1 c1 a2 b2 c2"},
			{"free", "throttle: 1", "a1 b1 c1 a2 b2 c2"},
			{"host_pinned", "", "a1 a2 b1 b2 c1 c2"},
			{"host_pinned", "throttle: 1", "a1 a2 b1 b2 c1 c2"},
		} {
			s.sent = nil
			site := "- hosts: all\n  gather_facts: false\n  strategy: " + c.strategy + "\n  " + c.keywords +
				"\n  tasks:\n    - ping: {data: 1}\n    - meta: noop\n    - stat: {path: /}\n"
			code, out, err := run(t.Context(), t, "a\nb\nc\n", site, s, func(o *strategy.Options) { o.Forks = 1 })
			if err != nil || code != 0 {
				t.Fatal(c, code, err, out)
			}
			var got []string
			for _, sent := range s.sent {
				host, module, _ := strings.Cut(sent, " ")
				got = append(got, host+map[bool]string{true: "1", false: "2"}[strings.HasSuffix(module, "ping")])
			}
			if got := strings.Join(got, " "); got != c.want {
				t.Errorf("%s %s: %s, want %s", c.strategy, c.keywords, got, c.want)
			}
		}
	})
}

// TestFreeNamesTasksFirst: the name of a task is rendered before anything is said
// of its keywords, and that of a meta task, too.
func TestFreeNamesTasksFirst(t *testing.T) {
	s := &scripted{answer: func(_ context.Context, _ string, _ *wire.Task) (*value.Dict, error) {
		return value.DictOf("changed", false), nil
	}}
	site := "- hosts: all\n  gather_facts: false\n  strategy: free\n  tasks:\n    - name: x{{ nosuch }}\n      ping:\n      run_once: true\n" +
		"    - name: y{{ nosuch }}\n      meta: noop\n"
	code, out, err := run(t.Context(), t, "a\n", site, s)
	if err != nil || code != 0 {
		t.Fatal(code, err, out)
	}
	first, second := strings.Index(out, "Encountered 1 template error"), strings.Index(out, "Using run_once with the free strategy")
	if first < 0 || second < first {
		t.Errorf("the name comes at %d, run_once at %d:\n%s", first, second, out)
	}
	if n := strings.Count(out, "Encountered 1 template error"); n != 2 {
		t.Errorf("%d names could not be rendered, want 2:\n%s", n, out)
	}
}

func TestUnreachableAndLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scripted{answer: func(_ context.Context, host string, _ *wire.Task) (*value.Dict, error) {
			switch host {
			case "a":
				return nil, &fleet.Unreachable{Host: host, Err: errors.New("no route")}
			case "b":
				return nil, fleet.ErrLost
			}
			return value.DictOf("changed", true), nil
		}}
		code, out, err := run(t.Context(), t, "a\nb\nc\n", pings, s)
		if err != nil || code != strategy.CodeUnreachable {
			t.Fatal(code, err)
		}
		want := []string{
			`fatal: [a]: UNREACHABLE! => {"changed": false, "msg": "Task failed: no route", "unreachable": true}`,
			`fatal: [b]: FAILED! => {"changed": false, "msg": "Task failed: The agent on this host stopped while the task was running; it may or may not have completed."}`,
			"changed: [c]", "changed: [c]",
		}
		if diff := cmp.Diff(want, lines(out, "fatal", "changed")); diff != "" {
			t.Error(diff)
		}
	})
}

// TestHiddenReason: a task with no_log does not say why its host cannot be reached.
func TestHiddenReason(t *testing.T) {
	s := &scripted{answer: func(_ context.Context, host string, _ *wire.Task) (*value.Dict, error) {
		return nil, &fleet.Unreachable{Host: host, Err: errors.New("Failed to connect to the host via ssh: no route")}
	}}
	for site, want := range map[string]string{
		"- hosts: a\n  gather_facts: false\n  tasks: [{ping: }]\n":               "no route",
		"- hosts: a\n  gather_facts: false\n  tasks: [{ping: , no_log: true}]\n": "<error censored due to no log>",
	} {
		_, out, err := run(t.Context(), t, "a\n", site, s)
		if want = "[ERROR]: Task failed: Failed to connect to the host via ssh: " + want; err != nil || !slices.Equal(lines(out, "[ERROR]"), []string{want}) {
			t.Errorf("%v, no %q in\n%s", err, want, out)
		}
	}
}

func TestInterrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		s := &scripted{answer: func(ctx context.Context, _ string, _ *wire.Task) (*value.Dict, error) {
			cancel()
			<-ctx.Done()
			return nil, ctx.Err()
		}}
		begin := time.Now()
		_, _, err := run(ctx, t, "a\nb\n", pings, s)
		if !errors.Is(err, context.Canceled) {
			t.Errorf("ended with %v", err)
		}
		if took := time.Since(begin); took != 0 {
			t.Errorf("waited %v after the interrupt, expected no wait", took)
		}
		for _, m := range s.sent[:1] {
			if !strings.HasSuffix(m, "ping") {
				t.Error(m)
			}
		}
		if len(s.sent) > 2 {
			t.Errorf("something was started after the interrupt: %v", s.sent)
		}
	})
}

func TestControllerTasksNeedNoHost(t *testing.T) {
	s := &scripted{answer: func(context.Context, string, *wire.Task) (*value.Dict, error) {
		return nil, errors.New("a host was asked")
	}}
	site := "- hosts: all\n  gather_facts: false\n  tasks:\n    - set_fact: {a: \"{{ inventory_hostname }}\"}\n    - debug: msg={{ a }}\n    - assert: {that: a == inventory_hostname}\n"
	code, out, err := run(t.Context(), t, "a\nb\n", site, s)
	if err != nil || code != 0 || len(s.sent) != 0 {
		t.Fatal(code, err, s.sent, out)
	}
}

func TestResultsOfHostsAreMarked(t *testing.T) {
	s := &scripted{answer: func(_ context.Context, _ string, task *wire.Task) (*value.Dict, error) {
		return value.DictOf("changed", false, "name", "../../etc/passwd", "text", "{{ 1 + 1 }}"), nil
	}}
	site := "- hosts: all\n  gather_facts: false\n  tasks:\n    - ping:\n      register: r\n    - debug: msg=\"{{ r.text }}\"\n    - include_tasks: \"{{ r.name }}\"\n"
	code, out, err := run(t.Context(), t, "a\n", site, s)
	if err != nil || code != strategy.CodeFailed {
		t.Fatal(code, err, out)
	}
	if !strings.Contains(out, `"msg": "{{ 1 + 1 }}"`) {
		t.Error("what a host sent was rendered", out)
	}
	if !strings.Contains(out, "hosts may not select files on the controller") {
		t.Error("a host chose a controller file", out)
	}
}

func TestPanicEndsTheRunOnly(t *testing.T) {
	s := &scripted{answer: func(context.Context, string, *wire.Task) (*value.Dict, error) { panic("boom") }}
	_, _, err := run(t.Context(), t, "a\n", pings, s)
	if err == nil || !strings.Contains(err.Error(), "boom") {
		t.Errorf("ended with %v", err)
	}
}

func TestSerial(t *testing.T) {
	for serial, want := range map[string]int{"2": 3, "\"40%\"": 3, "[1, 4]": 2, "0": 1, "[1, \"100%\"]": 2} {
		site := strings.Replace(pings, "  tasks:", "  serial: "+serial+"\n  tasks:", 1)
		code, out, err := run(t.Context(), t, "h[1:5]\n", site, &scripted{answer: good})
		if err != nil || code != 0 {
			t.Fatal(code, err, out)
		}
		if n := len(lines(out, "PLAY [all]")); n != want {
			t.Errorf("serial %s: %d batches, want %d", serial, n, want)
		}
	}
}

func TestErrorInATaskNameIsReportedAtItsVariable(t *testing.T) {
	for _, broken := range []string{"{{ a }", "{{ 1 / 0 }}"} {
		site := "- hosts: all\n  gather_facts: false\n  vars:\n    broken: '" + broken + "'\n  tasks:\n    - name: x{{ broken }}\n      debug:\n"
		code, out, err := run(t.Context(), t, "a\n", site, &scripted{})
		if err != nil || code != 0 || !strings.Contains(out, ":4:13") {
			t.Errorf("%s: expected a warning about line 4, got exit code %d, error %v and:\n%s", broken, code, err, out)
		}
	}
}
