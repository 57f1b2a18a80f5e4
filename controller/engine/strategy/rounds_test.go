package strategy_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"volant/internal/py/value"
	"volant/wire"
)

func TestLateResultsOfManyHostsComeInRounds(t *testing.T) {
	const hosts = 200
	synctest.Test(t, func(t *testing.T) {
		s := &scripted{answer: func(_ context.Context, host string, _ *wire.Task) (*value.Dict, error) {
			n, _ := strconv.Atoi(host[1:])
			time.Sleep(time.Duration(hosts-n) * 15 * time.Millisecond) // fake time: the hosts end in reverse order, within 3 s
			return value.DictOf("changed", false), nil
		}}
		_, out, err := run(t.Context(), t, fmt.Sprintf("h[001:%d]\n", hosts), "- {hosts: all, gather_facts: false, tasks: [ping: {}]}\n", s)
		shown, breaks := lines(out, "ok: "), 0
		for i := 1; i < len(shown); i++ {
			if shown[i] < shown[i-1] {
				breaks++
			}
		}
		if err != nil || len(shown) != hosts || strings.Count(out, "ok=1 ") != hosts || breaks < 4 || breaks > 10 {
			t.Errorf("want %d results in 5 to 11 rounds, got %d in %d, and %v", hosts, len(shown), breaks+1, err)
		}
	})
}
