package watch

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"volant/controller/engine/watch/listen"
)

const (
	maxHosts    = 100_000 // of one job
	maxHostName = 1000    // bytes
	// retryBatch is how many hosts one listen.Request names.
	retryBatch = listen.MaxLine / (8 * maxHostName)
)

// listener is a running listen command.
type listener struct {
	version Version
	started time.Time
	stop    context.CancelFunc
	retry   chan []string // hosts to try again
	done    chan struct{} // closed when it has ended, after err is set
	err     error

	mu    sync.Mutex
	lines map[string]listen.Line // the latest of each host, so that a flood takes no memory
}

// startListener starts the listener of a job. It ends with ctx, with stop or by itself.
func (s *Service) startListener(ctx context.Context, j *job, now time.Time) *listener {
	ctx, stop := context.WithCancel(ctx)
	l := &listener{version: j.version, started: now, stop: stop, retry: make(chan []string, 1), done: make(chan struct{})}
	s.work.Go(func() {
		defer s.wake()
		defer close(l.done)
		defer stop()
		l.err = s.Jobs.Listen(ctx, j.Project, j.Job, func(requests io.Writer, lines io.Reader) error {
			s.work.Go(func() { l.write(ctx, requests) })
			return l.read(lines, s.wake)
		})
	})
	return l
}

func (l *listener) read(r io.Reader, wake func()) error {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, listen.MaxLine)
	for lines.Scan() {
		var line listen.Line
		if json.Unmarshal(lines.Bytes(), &line) != nil || line.Host == "" || len(line.Host) > maxHostName || line.Hint == nil && line.Problem == "" {
			continue // an inventory plugin may print
		}
		l.mu.Lock()
		if l.lines == nil {
			l.lines = map[string]listen.Line{}
		}
		l.lines[line.Host] = line
		n := len(l.lines)
		l.mu.Unlock()
		wake()
		if n > maxHosts {
			return errors.New("the job has too many hosts")
		}
	}
	return lines.Err()
}

func (l *listener) write(ctx context.Context, w io.Writer) {
	for {
		select {
		case <-ctx.Done():
			return
		case hosts := <-l.retry:
			for batch := range slices.Chunk(hosts, retryBatch) {
				_ = json.NewEncoder(w).Encode(listen.Request{Retry: batch}) // it fails if the listener has ended
			}
		}
	}
}

// take returns the lines that have arrived since the last call.
func (l *listener) take() (lines map[string]listen.Line) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines, l.lines = l.lines, nil
	return lines
}

func (l *listener) ended() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}
