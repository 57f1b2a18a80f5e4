package multiserver_test

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"volant/internal/testwait"
)

var figures = flag.Int("servers.figures", 0, "of how many servers TestFigures measures")

// TestFigures prints what docs/reference/performance.md says of several servers.
func TestFigures(t *testing.T) {
	if *figures == 0 {
		t.Skip("make bench-servers measures this")
	}
	const burst = 60
	jobs := retried
	for i := range burst {
		jobs += fmt.Sprintf("  j%d: {parallel: true, vars: {pause: 1}}\n", i)
	}
	s := newSite(t, 1, jobs)
	for range *figures {
		s.ends(s.add().ask("site"), "changed")
	}
	a, last := s.nodes[0], s.nodes[*figures-1]
	fmt.Printf("%d servers\n  idle: %s\n  click to first task: %s\n", *figures, last.idle(), a.clickTime())
	begun, owners := time.Now(), map[string]int{}
	var ids []int64
	for i := range burst {
		ids = append(ids, a.ask(fmt.Sprint("j", i)))
	}
	for _, id := range ids {
		owners[s.ends(id, "changed").server]++
	}
	fmt.Printf("  %d runs of 3 s, asked of one server: %.1f s, %v\n", burst, time.Since(begun).Seconds(), owners)
	if a == last {
		return
	}
	a.serve("drain")
	fmt.Printf("  click to first task, run by another server: %s\n", a.clickTime())
	a.serve("undrain")
	id, _ := a.askHeld("site")
	a.kill(true)
	begun = time.Now()
	testwait.Until(s.t, "the retry to start", func() bool { return s.done("h1", s.request(id).retry) != "" })
	again := time.Since(begun)
	s.ends(id, "interrupted")
	fmt.Printf("  server killed: first task of the retry after %.1f s, run shown as interrupted after %.1f s\n", again.Seconds(), time.Since(begun).Seconds())
	if time.Since(begun) > 10*time.Second {
		t.Error("the take-over took more than 10 s")
	}
}

// clickTime is the median time from a request until its first task has written on the host.
func (n *node) clickTime() time.Duration {
	var times []time.Duration
	for range 11 {
		begun := time.Now()
		id := n.ask("site")
		for n.done("h1", id) == "" && time.Since(begun) < time.Minute {
			time.Sleep(time.Millisecond) // the resolution of the measurement
		}
		times = append(times, time.Since(begun))
		n.ends(id, "changed")
	}
	slices.Sort(times)
	return times[len(times)/2].Round(time.Millisecond)
}

// idle is the memory and processor time of a server without work.
func (n *node) idle() string {
	const seconds = 10
	n.kill(false) // without the memory that hashing the administrator's password took
	n.start()
	time.Sleep(2 * time.Second) // the measurement excludes the start
	before, _ := n.server.CPUTime()
	time.Sleep(seconds * time.Second) // the measured interval
	after, _ := n.server.CPUTime()
	return fmt.Sprintf("%d MB, %.1f %% of a processor", n.server.Memory()>>20, 100*(after-before).Seconds()/seconds)
}
