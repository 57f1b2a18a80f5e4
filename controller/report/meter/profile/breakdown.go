package profile

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"volant/controller/report/events"
	"volant/internal/stopwatch"
)

// maxEntries bounds the entries of a breakdown. Further ones lose their name and reason.
const maxEntries = 4096

// breakdown divides the wall time of a run. It cuts the run into steps: a task of a lockstep
// strategy, or a whole play of another. A step consists of the work of the host that finished
// last, and of what the strategy did while that host had no task.
type breakdown struct {
	watch    *stopwatch.Watch // of the command; nil before Start
	stopped  <-chan struct{}  // closed when the run is interrupted
	entries  map[stopwatch.Key]*entry
	findings map[finding]time.Duration // along the slowest hosts

	hosts map[string]*hostStep // of the step in progress
	peers peerReaders          // of the same step
	last  string               // the host that finished last
	ended time.Time            // when it did
}

// hostStep is what a host did in a step.
type hostStep struct {
	items    []stopwatch.Item
	findings map[finding]time.Duration
	worked   time.Duration // on tasks that it ran
}

func newBreakdown() breakdown {
	return breakdown{entries: map[stopwatch.Key]*entry{}, findings: map[finding]time.Duration{}, hosts: map[string]*hostStep{}, peers: peerReaders{}}
}

// entry is an item over the whole run.
type entry struct {
	stopwatch.Item               // Time is its share of the wall time; Calls counts all hosts
	allHosts       time.Duration // the sum over hosts
}

// Start begins the breakdown. The run must use the returned context.
func (p *Profile) Start(ctx context.Context) (context.Context, *stopwatch.Watch) {
	b := &p.time
	ctx, b.watch = stopwatch.Start(ctx, stopwatch.Other)
	b.stopped = ctx.Done()
	before := []stopwatch.Item{{Key: stopwatch.Key{Kind: stopwatch.Load, Name: "configuration"}, Calls: 1, Time: time.Since(began)}}
	b.count(before)
	b.charge(before)
	return ctx, b.watch
}

func (b *breakdown) entry(k stopwatch.Key) *entry {
	k.Name = strings.TrimPrefix(strings.TrimPrefix(k.Name, "ansible.builtin."), "ansible.legacy.")
	if b.entries[k] == nil && len(b.entries) >= maxEntries {
		k = stopwatch.Key{Kind: k.Kind}
	}
	if b.entries[k] == nil {
		b.entries[k] = &entry{Item: stopwatch.Item{Key: k}}
	}
	return b.entries[k]
}

// count adds items to the sums over hosts.
func (b *breakdown) count(items []stopwatch.Item) {
	for _, i := range items {
		e := b.entry(i.Key)
		e.Calls += i.Calls
		e.allHosts += i.Time
	}
}

// charge adds items to the wall time.
func (b *breakdown) charge(items []stopwatch.Item) {
	for _, i := range items {
		b.entry(i.Key).Time += i.Time
	}
}

func (b *breakdown) result(e events.Result) {
	h := b.hosts[e.Host]
	if h == nil {
		h = &hostStep{findings: map[finding]time.Duration{}}
		b.hosts[e.Host] = h
	}
	b.count(e.Spent)
	b.peers.add(e)
	h.items = merge(h.items, e.Spent)
	if e.Status != events.Skipped && e.Status != events.Unreachable {
		for _, i := range e.Spent {
			h.worked += i.Time
		}
	}
	find(e, func(f finding, took time.Duration) {
		if took >= minFinding {
			h.findings[f] += took
		}
	})
	if e.Ended.After(b.ended) {
		b.last, b.ended = e.Host, e.Ended
	}
}

// merge adds the times of more to those of items.
func merge(items, more []stopwatch.Item) []stopwatch.Item {
	for _, m := range more {
		if i := slices.IndexFunc(items, func(i stopwatch.Item) bool { return i.Key == m.Key }); i >= 0 {
			items[i].Time += m.Time
		} else if len(items) < maxEntries {
			items = append(items, m)
		}
	}
	return items
}

// endStep divides the time since the previous step.
func (b *breakdown) endStep() {
	var left time.Duration
	var work, queued []stopwatch.Item
	for _, i := range b.watch.Take() {
		left += i.Time
		switch i.Kind {
		case stopwatch.Wait:
		case stopwatch.Forks:
			queued = append(queued, i)
		default:
			work = append(work, i)
		}
	}
	b.count(work)
	b.count(queued)
	slowest := cmp.Or(b.hosts[b.last], &hostStep{})
	for f, took := range slowest.findings {
		b.findings[f] += min(took, left)
	}
	b.peers.endStep(b.findings, left)
	if lag := b.lag(slowest); lag >= minFinding {
		b.findings[finding{topic: "slow_host", name: b.last}] += min(lag, left)
	}
	for _, items := range [][]stopwatch.Item{slowest.items, work, queued} {
		left -= stopwatch.Fit(items, left)
		b.charge(items)
	}
	rest := []stopwatch.Item{{Key: stopwatch.Key{Kind: stopwatch.Schedule}, Time: left}}
	select {
	case <-b.stopped: // tasks that were cut off have no result
		rest[0].Key = stopwatch.Key{Kind: stopwatch.Other, Name: "interrupted tasks"}
	default:
	}
	b.count(rest)
	b.charge(rest)
	clear(b.hosts)
	b.last, b.ended = "", time.Time{}
}

// lag is how much longer a host worked in the step than any other, if that was at least twice as long.
func (b *breakdown) lag(slowest *hostStep) time.Duration {
	var next time.Duration
	for _, h := range b.hosts {
		if h != slowest {
			next = max(next, h.worked)
		}
	}
	if next == 0 || slowest.worked < 2*next {
		return 0
	}
	return slowest.worked - next
}

// total is the wall time up to the end of the last step.
func (b *breakdown) total() (sum time.Duration) {
	if b.watch == nil {
		return time.Since(began)
	}
	for _, e := range b.entries {
		sum += e.Time
	}
	return sum
}
