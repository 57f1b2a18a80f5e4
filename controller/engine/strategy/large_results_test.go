package strategy_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/engine/strategy"
	"volant/controller/engine/task"
	"volant/controller/link/fleet"
	"volant/controller/link/inflight"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/wire"
)

// largeHosts answer with results that take room, and count those that were not shown yet. They
// are also the callback that shows them. All their waits are in fake time.
type largeHosts struct {
	scripted
	size           int
	work           func(host int) time.Duration
	transfer, show time.Duration

	unshown atomic.Int32
	peak    int32
	shown   []string
}

func (h *largeHosts) Remote(_ context.Context, t fleet.Target) (task.Transport, error) {
	n, err := strconv.Atoi(t.Name[1:])
	return largeLink{h, n}, err
}

func (h *largeHosts) Event(e events.Event) {
	switch e := e.(type) {
	case events.Item:
		h.shown = append(h.shown, e.Host)
	case events.Result:
		if e.Task.Loop {
			return
		}
		h.shown = append(h.shown, e.Host)
	default:
		return
	}
	time.Sleep(h.show) // fake time of a slow terminal
	h.peak = max(h.peak, h.unshown.Add(-1)+1)
}

type largeLink struct {
	hosts *largeHosts
	n     int
}

func (l largeLink) Run(ctx context.Context, r *fleet.Request) (*fleet.Answer, error) {
	time.Sleep(l.hosts.work(l.n)) // fake time of the module
	if err := r.Room.Hold(ctx, l.hosts.size); err != nil {
		return nil, err
	}
	l.hosts.unshown.Add(1)
	time.Sleep(l.hosts.transfer) // fake time of the network
	return &fleet.Answer{Outcome: &wire.Outcome{Result: wire.Dict{Dict: value.DictOf("changed", false)}, Path: "native"}}, nil
}

func TestLargeResultsWaitForRoom(t *testing.T) {
	const hosts, fit = 120, 16
	inOrder := func(host int) time.Duration { return time.Duration(host) * time.Microsecond }
	reversed := func(host int) time.Duration { return time.Duration(hosts-host) * time.Millisecond }
	for name, c := range map[string]struct {
		hosts   *largeHosts
		play    string
		ordered bool
		within  time.Duration
	}{
		"slow terminal":    {&largeHosts{work: inOrder, show: 2 * time.Second}, "tasks: [ping: {}]", true, 241 * time.Second},
		"reverse order":    {&largeHosts{work: reversed}, "tasks: [ping: {}]", true, 200 * time.Millisecond},
		"above the limit":  {&largeHosts{work: reversed, size: 2 * inflight.Limit}, "tasks: [ping: {}]", true, 200 * time.Millisecond},
		"slow network":     {&largeHosts{work: reversed, transfer: 200 * time.Millisecond}, "tasks: [ping: {}]", false, 5 * time.Second},
		"loop":             {&largeHosts{work: reversed, show: time.Millisecond}, "tasks: [{ping: {}, loop: [1, 2, 3]}]", false, 3 * time.Second},
		"free":             {&largeHosts{work: reversed, show: time.Second}, "strategy: free, tasks: [ping: {}, ping: {}]", false, 241 * time.Second},
		"free above limit": {&largeHosts{work: reversed, size: 2 * inflight.Limit}, "strategy: free, tasks: [ping: {}]", false, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h, begin := c.hosts, time.Now()
				h.size = max(h.size, inflight.Limit/fit)
				site := "- {hosts: all, gather_facts: false, " + c.play + "}\n"
				code, out, err := runIn(t.Context(), t, t.TempDir(), fmt.Sprintf("h[001:%d]\n", hosts), site, h, func(o *strategy.Options) { o.Bus.Add(h) })
				if code != 0 || err != nil || len(h.shown) < hosts {
					t.Fatalf("exit code %d, %v, %d results:\n%s", code, err, len(h.shown), out)
				}
				if most := int32(max(inflight.Limit/h.size, 1) + 2); h.peak > most {
					t.Errorf("%d results were in memory at once, want at most %d", h.peak, most)
				}
				if c.ordered && !slices.IsSorted(h.shown) {
					t.Errorf("the results are not in the order of the hosts: %v", h.shown)
				}
				if took := time.Since(begin); took > c.within {
					t.Errorf("the run took %v, want at most %v", took, c.within)
				}
			})
		})
	}
}

// loopOutputs counts the items that have their output in the result of their loop.
type loopOutputs struct{ count int }

func (c *loopOutputs) Event(e events.Event) {
	if e, ok := e.(events.Result); ok && e.Task.Loop {
		c.count += strings.Count(value.Repr(e.Value), "'stdout_lines'")
	}
}

func TestLoopKeepsOnlyOutputThatCanBeRead(t *testing.T) {
	s := &scripted{answer: func(context.Context, string, *wire.Task) (*value.Dict, error) {
		return value.DictOf("stdout", strings.Repeat("line\n", 1000)), nil
	}}
	for _, c := range []struct {
		task      string
		shownOnce bool
		want      int
	}{
		{"{ping: {}, loop: [1, 2]}", true, 0},
		{"{ping: {}, loop: [1, 2]}", false, 2},
		{"{ping: {}, loop: [1, 2], register: r}", true, 2},
		{`{ping: {}, loop: [1, 2], changed_when: "_task.loop_result.results[0].stdout == ''"}`, true, 2},
		{"{block: [{ping: {}, loop: [1, 2]}], rescue: [ping: {}]}", true, 2},
	} {
		got := new(loopOutputs)
		code, out, err := run(t.Context(), t, "h1\n", "- {hosts: all, gather_facts: false, tasks: ["+c.task+"]}\n", s, func(o *strategy.Options) {
			o.Bus.Add(got)
			o.Bus.ItemsShownOnce = c.shownOnce
		})
		if code != 0 || err != nil || got.count != c.want {
			t.Errorf("%s: want the output of %d items, got %d, exit code %d and %v:\n%s", c.task, c.want, got.count, code, err, out)
		}
	}
}
