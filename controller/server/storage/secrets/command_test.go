package secrets

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/testwait"
)

func TestCancelEndsTheChildrenOfAProgram(t *testing.T) {
	s := newCommandStore(t)
	ctx, cancel := context.WithCancel(t.Context())
	var call sync.WaitGroup
	call.Go(func() {
		if text, err := s.command(ctx, "db", []string{"sh", "-c", "sleep 600 & echo $! >pid; wait"}); err == nil {
			t.Errorf("expected an error, got %q", text)
		}
	})
	var pid []byte
	testwait.Until(t, "the child to start", func() bool {
		pid, _ = os.ReadFile(filepath.Join(s.dir, "pid"))
		return len(pid) > 0
	})
	cancel()
	call.Wait()
	testwait.Until(t, "the child to end", func() bool {
		line, _ := os.ReadFile("/proc/" + strings.TrimSpace(string(pid)) + "/cmdline") // empty for a zombie
		return len(line) == 0
	})
}

func TestFailureOfAProgramIsNotRemembered(t *testing.T) {
	s, words := newCommandStore(t), []string{"sh", "-c", "cat ready || { echo yes >ready; false; }"}
	_, first := s.command(t.Context(), "db", words)
	if text, err := s.command(t.Context(), "db", words); first == nil || err != nil || text != "yes\n" {
		t.Errorf("expected an error and then the secret, got %v, then %q and %v", first, text, err)
	}
}

func newCommandStore(t *testing.T) *Store {
	return New(t.TempDir(), settings.Defaults(), []string{"PATH=" + os.Getenv("PATH")})
}
