package watch

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"volant/internal/testkit/storetest"
)

func TestPassLooksOnlyAtHostsThatHaveChanged(t *testing.T) {
	for _, size := range []int{10, 100} {
		var names []string
		for i := range size {
			names = append(names, fmt.Sprint("web", i))
		}
		f := newFixture(t, names...)
		for _, name := range names {
			f.hint(name, 0)
		}
		f.after(time.Second)
		f.after(time.Second)

		ctx, reads := storetest.RecordReads(t.Context(), f.DB)
		if err := f.refresh(ctx, f.jobs[site], f.now); err != nil {
			t.Fatal(err)
		}
		if queries, active := reads.Take(), len(f.jobs[site].active); len(queries) != 1 || active != 0 {
			t.Errorf("%d hosts: expected only the query for changes and no active host, got %q and %d", size, queries, active)
		}

		f.hint("web1", 1)
		f.hint("web2", 1)
		f.supervise(ctx, f.jobs[site], f.now)
		if active := len(f.jobs[site].active); active != 2 {
			t.Errorf("%d hosts: expected 2 active ones, got %d", size, active)
		}
		f.after(time.Second)
		f.expect("after two hints", "web1 web2")
	}
}

func TestHostsThatAPassLeavesOutNeedNothing(t *testing.T) {
	lines := []string{
		`"hint": {"registered": true, "serial": 0}`, `"hint": {"registered": true, "serial": 1}`, `"hint": {"registered": true, "serial": 2}`,
		`"hint": {"registered": false}`, `"problem": "Down.", "unreachable": true`, `"problem": "No agent.", "no_agent": true`,
	}
	for seed := range uint64(5) {
		random := rand.New(rand.NewPCG(seed, 0))
		f := newFixture(t, "a", "b", "c", "d")
		j := f.jobs[site]
		for step := range 100 {
			switch n := random.IntN(20); {
			case n < 6:
				f.print(`{"host": "%c", %s}`, 'a'+random.IntN(5), lines[random.IntN(len(lines))])
			case n < 12:
				f.finish()
			case n == 12:
				f.content += "."
			}
			if step == 50 {
				f.ranOn("e")
			}
			f.after([]time.Duration{time.Second, 6 * time.Second, 61 * time.Second}[random.IntN(3)])

			var counts [hostKinds]int
			for name, h := range j.hosts {
				status := j.status(name, f.Budget, f.now)
				counts[kindOf(h, status)]++
				if !sameStatus(status, h.stored) || (j.active[name] == nil && h.wantsCheck(f.now)) {
					t.Fatalf("seed %d, step %d: expected %s to need nothing, got %+v with the status %+v", seed, step, name, h, status)
				}
			}
			if counts[listenedTo] != j.counts[listenedTo] || counts[withProblem] != j.counts[withProblem] {
				t.Fatalf("seed %d, step %d: expected the counts %v, got %v", seed, step, counts, j.counts)
			}
		}
	}
}
