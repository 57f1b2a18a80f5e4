package link

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

	"volant/controller/link/fleet"
	"volant/internal/testkit/testwait"
)

// fleetLog collects the log of a fleet, which tells why it reconnected.
type fleetLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *fleetLog) attach(c *fleet.Config) { c.Log = slog.New(slog.NewTextHandler(l, nil)) }

func (l *fleetLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *fleetLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// want waits until the log has one of the messages.
func (l *fleetLog) want(t *testing.T, messages ...string) {
	t.Helper()
	logged := func(message string) bool { return strings.Contains(l.String(), message) }
	if !testwait.Poll(testwait.Timeout, func() bool { return slices.ContainsFunc(messages, logged) }) {
		t.Errorf("expected one of %q in the log:\n%s", messages, l)
	}
}
