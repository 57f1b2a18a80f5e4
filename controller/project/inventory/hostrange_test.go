package inventory

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"volant/internal/hostrange"
)

func TestFoldedRangesExpandToTheSameHosts(t *testing.T) {
	formats := []string{"w%d", "w%02d", "w%03d", "w%d.dc1", "w1.dc%d", "%d"}
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		var hosts, got []string
		for range random.IntN(1500) {
			hosts = append(hosts, fmt.Sprintf(formats[random.IntN(1+int(seed)%len(formats))], random.IntN(110)))
		}
		for _, r := range hostrange.Fold(hosts) {
			if r.Hosts == 1 {
				got = append(got, r.Text)
				continue
			}
			names, err := expandRange(r.Text, nil)
			if err != nil || len(names) != r.Hosts {
				t.Fatalf("seed %d: want %d hosts in %s, got %q, %v", seed, r.Hosts, r.Text, names, err)
			}
			got = append(got, names...)
		}
		slices.Sort(hosts)
		slices.Sort(got)
		if want := slices.Compact(hosts); !slices.Equal(got, want) {
			t.Fatalf("seed %d: want %q, got %q", seed, want, got)
		}
	}
}
