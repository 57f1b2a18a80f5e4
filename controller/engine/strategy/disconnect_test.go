package strategy_test

import (
	"context"
	"slices"
	"testing"

	"volant/controller/engine/strategy"
)

// ansible-core closes the connections to network devices after each batch of each play.
func TestDevicesAreDisconnectedAfterEachBatch(t *testing.T) {
	const site = `
- {hosts: all, gather_facts: false, serial: 1, tasks: [ping: ]}
- {hosts: all, gather_facts: false, tasks: [ping: ]}
`
	var closed []string
	code, out, err := run(t.Context(), t, "a\nb\n", site, &scripted{answer: good}, func(o *strategy.Options) {
		o.Disconnect = func(_ context.Context, host string) { closed = append(closed, host) }
	})
	if err != nil || code != 0 {
		t.Fatalf("%d, %v: %s", code, err, out)
	}
	if want := []string{"", "", ""}; !slices.Equal(closed, want) {
		t.Errorf("expected all connections to be closed three times, got %q", closed)
	}
}
