package listen

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"volant/bootstrap"
	"volant/controller/link/fleet"
	"volant/internal/wait"
	"volant/wire"
)

// Options are what Run needs.
type Options struct {
	Fleet   fleet.Config
	Scope   string
	Targets []fleet.Target
	// Problems are the lines of the hosts that have no target.
	Problems []Line
}

// Run listens until in or ctx ends. It reads Requests from in and writes Lines to out.
func Run(ctx context.Context, opt Options, in io.Reader, out io.Writer) error {
	opt.Fleet.Listener = true
	if opt.Fleet.Dial == nil {
		opt.Fleet.Dial = new(logins).dial
	}
	f, err := fleet.New(opt.Fleet)
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // it has no sessions
	var links sync.WaitGroup
	defer links.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	lines := newOutput()
	for _, line := range opt.Problems {
		lines.put(line)
	}
	byHost := map[string]*link{}
	for _, group := range f.SharedLinks(ctx, opt.Targets) {
		for targets := range slices.Chunk(group, wire.MaxWatchSets) {
			l := &link{fleet: f, target: targets[0], lines: lines, retry: make(chan struct{}, 1)}
			for _, t := range targets {
				l.hosts, l.keys, byHost[t.Name] = append(l.hosts, t.Name), append(l.keys, wire.WatchKey(opt.Scope, t.Name)), l
			}
			links.Go(func() { l.hold(ctx) }) // ends with ctx
		}
	}
	ended := make(chan error, 2)
	go func() { ended <- readRequests(in, byHost) }() // ends with in
	go func() { ended <- lines.write(ctx, out) }()    // ends with ctx, once out accepts a write
	select {
	case err = <-ended:
	case <-ctx.Done():
	}
	return err
}

func readRequests(in io.Reader, byHost map[string]*link) error {
	scanner := bufio.NewScanner(in)
	scanner.Buffer(nil, MaxLine)
	for scanner.Scan() {
		if len(scanner.Bytes()) == 0 {
			continue
		}
		var r Request
		if err := json.Unmarshal(scanner.Bytes(), &r); err != nil {
			return fmt.Errorf("invalid request on standard input: %w", err)
		}
		for _, host := range r.Retry {
			if l := byHost[host]; l != nil {
				wait.Signal(l.retry)
			}
		}
	}
	if err := scanner.Err(); err != nil {
		return fmt.Errorf("reading standard input: %w", err)
	}
	return nil
}

// sshFilesAge is how long logins share what they read from known_hosts and ssh_config. Runs add to those files.
const sshFilesAge = 2 * time.Second

type logins struct {
	mu     sync.Mutex // guards what follows
	shared *bootstrap.Shared
	since  time.Time
}

func (l *logins) dial(ctx context.Context, o bootstrap.Options) (bootstrap.Session, error) {
	l.mu.Lock()
	if time.Since(l.since) > sshFilesAge {
		l.shared, l.since = new(bootstrap.Shared), time.Now()
	}
	o.Shared = l.shared
	l.mu.Unlock()
	return bootstrap.Dial(ctx, o)
}
