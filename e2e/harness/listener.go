package harness

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/engine/watch/listen"
	"volant/internal/testkit/testwait"
	"volant/wire"
)

// Listener is a running listener. It must end without an error when the test closes its input.
type Listener struct {
	t  *testing.T
	in io.Writer

	mu    sync.Mutex // guards lines
	lines map[string][]listen.Line
}

// Listen runs a listener in this process.
func Listen(t *testing.T, opt listen.Options) *Listener {
	t.Helper()
	return startListener(t, func(in *os.File, out io.Writer) error { return listen.Run(context.Background(), opt, in, out) })
}

// Listen runs volant agent listen.
func (l *Lab) Listen(args ...string) *Listener {
	l.T.Helper()
	return startListener(l.T, func(in *os.File, out io.Writer) error {
		cmd := exec.CommandContext(context.Background(), filepath.Join(l.Bin, "volant"), append([]string{"agent", "listen"}, args...)...)
		cmd.Env, cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = l.Env, l.Home, in, out, os.Stderr
		return cmd.Run()
	})
}

func startListener(t *testing.T, run func(in *os.File, out io.Writer) error) *Listener {
	t.Helper()
	stdin, requests, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	lines, stdout := io.Pipe()
	l := &Listener{t: t, in: requests, lines: map[string][]listen.Line{}}
	var running sync.WaitGroup
	running.Go(func() {
		if err := run(stdin, stdout); err != nil {
			t.Errorf("the listener failed: %v", err)
		}
		_, _ = stdin.Close(), stdout.Close()
	})
	running.Go(func() {
		for scanner := bufio.NewScanner(lines); scanner.Scan(); {
			var line listen.Line
			if err := json.Unmarshal(scanner.Bytes(), &line); err != nil {
				t.Errorf("expected JSON, got %q", scanner.Text())
			}
			l.mu.Lock()
			l.lines[line.Host] = append(l.lines[line.Host], line)
			l.mu.Unlock()
		}
	})
	t.Cleanup(func() {
		_ = requests.Close()
		running.Wait()
	})
	return l
}

// Retry asks the listener to connect to the hosts again.
func (l *Listener) Retry(hosts ...string) {
	l.t.Helper()
	if err := json.NewEncoder(l.in).Encode(listen.Request{Retry: hosts}); err != nil {
		l.t.Fatal(err)
	}
}

// Lines returns the lines of a host so far.
func (l *Listener) Lines(host string) []listen.Line {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lines[host]
}

func (l *Listener) await(host, expected string, ok func(listen.Line) bool) (last listen.Line) {
	l.t.Helper()
	if !testwait.Poll(Patience*30*time.Second, func() bool {
		if lines := l.Lines(host); len(lines) > 0 {
			last = lines[len(lines)-1]
		}
		return ok(last)
	}) {
		l.t.Fatalf("expected %s for %s, got %+v with %+v", expected, host, last, last.Hint)
	}
	return last
}

// Clean waits until the host's last line is a registered set without a change.
func (l *Listener) Clean(host string) wire.Hint {
	l.t.Helper()
	return *l.await(host, "no drift", func(n listen.Line) bool { return n.Hint != nil && n.Hint.Registered && n.Hint.Serial == 0 }).Hint
}

// Drifted waits until the host's last line reports a change.
func (l *Listener) Drifted(host string) wire.Hint {
	l.t.Helper()
	return *l.await(host, "drift", func(n listen.Line) bool { return n.Hint != nil && n.Hint.Serial != 0 }).Hint
}

// Problem waits until the host's last line is a problem that contains text.
func (l *Listener) Problem(host, text string) {
	l.t.Helper()
	l.await(host, "the problem "+text, func(n listen.Line) bool { return strings.Contains(n.Problem, text) })
}
