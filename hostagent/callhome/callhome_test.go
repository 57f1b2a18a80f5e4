package callhome

import (
	"errors"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"volant/wire/session"
)

// TestReconnectsAreSpreadAndBounded expects agents that lose a server at the same moment to reconnect at evenly spread times, within
// a bound.
func TestReconnectsAreSpreadAndBounded(t *testing.T) {
	const agents = 10_000
	for _, tc := range []struct {
		name string
		try  int
		err  error
		most time.Duration
	}{
		{"a connection that was lost", 0, errors.New("timeout: no recent network activity"), firstPause},
		{"the server ended", 0, &session.ClosedError{Code: session.CodeShutdown}, afterEnd},
		{"the server was killed and started again", 0, &quic.StatelessResetError{}, afterEnd},
		{"no answer for long", 40, errors.New("no answer"), longPause},
		{"a token that is used up", 0, errUnknown, whenUnknown},
	} {
		slots := make([]int, 10)
		for range agents {
			p := pause(tc.try, tc.err)
			if p < 0 || p >= tc.most {
				t.Fatalf("%s: %s", tc.name, p)
			}
			slots[p*10/tc.most]++
		}
		for i, n := range slots {
			if n < agents/20 || n > agents/5 {
				t.Errorf("%s: %d of %d come in the %d. tenth of the time", tc.name, n, agents, i+1)
			}
		}
	}
}
