package main

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"volant/hostagent/sim"
)

// simHost is the inventory name of a simulated agent, by its index.
func simHost(index int) string { return fmt.Sprintf("s%05d", index) }

// followPatterns calls set for each agent that starts or ceases to match a pattern in the file, until ctx ends.
func followPatterns(ctx context.Context, file string, agents []*sim.Agent, first int, set func(*sim.Agent, bool)) {
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	matched, last := make([]bool, len(agents)), ""
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		text, _ := os.ReadFile(file) // a missing file matches nothing
		if string(text) == last {
			continue
		}
		last = string(text)
		patterns := strings.Fields(last)
		for i, a := range agents {
			now := slices.ContainsFunc(patterns, func(pattern string) bool {
				ok, _ := path.Match(pattern, simHost(first+i))
				return ok
			})
			if now != matched[i] {
				matched[i] = now
				set(a, now)
			}
		}
	}
}
