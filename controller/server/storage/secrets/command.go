package secrets

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"volant/internal/capped"
)

const (
	commandWithin = 30 * time.Second
	// keepFor is how long the output of a successful command is cached. Webhooks, which anyone may send, thus
	// start it at most once a minute. A failure is not cached.
	keepFor  = time.Minute
	maxError = 300
)

// command runs a program that prints a secret, one at a time for each secret.
func (s *Store) command(ctx context.Context, name string, words []string) (string, error) {
	s.mu.Lock()
	last := s.cachedOutput[name]
	if last == nil || !slices.Equal(last.words, words) {
		last = &cachedOutput{words: words, turn: make(chan struct{}, 1)}
		s.cachedOutput[name] = last
	}
	s.mu.Unlock()
	asked := time.Now()
	select {
	case last.turn <- struct{}{}:
		defer func() { <-last.turn }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	// Callers that have waited for a command share its failure too.
	if last.at.After(asked) || last.err == nil && time.Since(last.at) < keepFor {
		return last.text, last.err
	}
	text, err := s.run(ctx, words)
	if ctx.Err() != nil {
		return "", fmt.Errorf("%s was stopped: %w", words[0], ctx.Err())
	}
	if text != last.text {
		s.mu.Lock()
		last.changed = time.Now()
		s.mu.Unlock()
	}
	last.text, last.err, last.at = text, err, time.Now()
	return text, err
}

// OutputChanged returns when the command of a secret last printed something else than before, or
// zero. It does not run the command.
func (s *Store) OutputChanged(name string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if last := s.cachedOutput[name]; last != nil {
		return last.changed
	}
	return time.Time{}
}

// run returns the output of a program. Canceling it also ends the programs that it has started.
func (s *Store) run(ctx context.Context, words []string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Dir, cmd.Env, cmd.WaitDelay = s.dir, s.Environ(), time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, errs := &capped.Head{Max: Max, Err: io.ErrShortWrite}, &capped.Head{Max: maxError}
	cmd.Stdout, cmd.Stderr = out, errs
	err := cmd.Run()
	switch {
	case ctx.Err() != nil:
		return "", fmt.Errorf("%s timed out after %s", words[0], commandWithin)
	case out.Over:
		return "", fmt.Errorf("%s printed more than %d bytes", words[0], Max)
	case err != nil:
		text, _, _ := strings.Cut(strings.TrimSpace(errs.Buf.String()), "\n")
		return "", fmt.Errorf("%s: %s (%w)", words[0], text, err)
	}
	return out.Buf.String(), nil
}
