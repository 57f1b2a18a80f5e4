package listen

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"sync"

	"volant/internal/wait"
)

// output queues the latest line of each host, so that a slow reader blocks no link.
type output struct {
	wake chan struct{}

	mu      sync.Mutex // guards what follows
	order   []string
	pending map[string]Line
}

func newOutput() *output {
	return &output{wake: make(chan struct{}, 1), pending: map[string]Line{}}
}

func (o *output) put(line Line) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, waits := o.pending[line.Host]; !waits {
		o.order = append(o.order, line.Host)
	}
	o.pending[line.Host] = line
	wait.Signal(o.wake)
}

func (o *output) take() (line Line, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.order) == 0 {
		return line, false
	}
	line, o.order = o.pending[o.order[0]], o.order[1:]
	delete(o.pending, line.Host)
	return line, true
}

// write writes the lines that differ from their host's last one, until ctx ends.
func (o *output) write(ctx context.Context, out io.Writer) error {
	written := map[string][sha256.Size]byte{}
	for {
		line, ok := o.take()
		if !ok {
			select {
			case <-o.wake:
				continue
			case <-ctx.Done():
				return nil
			}
		}
		text, err := json.Marshal(line)
		if sum := sha256.Sum256(text); err == nil && sum != written[line.Host] {
			written[line.Host] = sum
			_, err = out.Write(append(text, '\n'))
		}
		if err != nil {
			return fmt.Errorf("writing to standard output: %w", err)
		}
	}
}
