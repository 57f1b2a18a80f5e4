package converge

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"
)

func TestDecisionStaysTheSameUntilNext(t *testing.T) {
	times := []time.Duration{time.Second, 10 * time.Second, time.Minute, time.Hour, 25 * time.Hour}
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		j := newJob(t)
		for step := range 30 {
			host := fmt.Sprint("w", random.IntN(4))
			switch random.IntN(7) {
			case 0:
				j.enroll(host)
			case 1:
				j.enroll(host)
				delete(j.Listing.Hosts, host)
			case 2:
				delete(j.Enrolled, host)
				delete(j.Listing.Hosts, host)
			case 3:
				j.end()
			case 4:
				j.end(host)
			case 5:
				delete(j.Connected, host)
			}
			j.after(times[random.IntN(2)])

			d := Decide(j.state, j.Facts)
			if len(d.Batches) > 0 || !maps.Equal(d.State, j.state) { // its own write repeats it
				continue
			}
			for _, wait := range times {
				later := j.Facts
				later.Now = j.Now.Add(wait)
				if !d.Next.IsZero() && !later.Now.Before(d.Next) {
					later.Now = d.Next.Add(-time.Nanosecond)
				}
				if got := Decide(j.state, later); len(got.Batches) > 0 || !maps.Equal(got.State, j.state) {
					t.Fatalf("seed %d, step %d: expected no change at %s, before %s, got %+v", seed, step, later.Now, d.Next, got)
				}
			}
		}
	}
}
