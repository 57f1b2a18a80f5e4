package lock

import (
	"fmt"
	"io"
	"sync"
	"time"

	"volant/internal/lazyregexp"
)

// quietLimit is the longest time that locking prints nothing.
const quietLimit = 10 * time.Second

// activityLine matches what pip and ansible-galaxy print as they work. It ends before any URL.
var activityLine = lazyregexp.New(`(?m)^(?:- )?(Collecting [\w.-]+|Hashing [\w.-]+|Installing '[\w.:+-]+'|downloading role '[\w.-]+')`)

// progress reports what a slow step does. The programs of the step write their output to it.
type progress struct {
	out               io.Writer
	started, reported time.Time

	mu       sync.Mutex
	activity string
}

// begin starts a step, which has printed its own line.
func (p *progress) begin() {
	p.started = time.Now()
	p.reported = p.started
}

// Write notes the latest activity in a program's output.
func (p *progress) Write(output []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range activityLine.Regexp().FindAllSubmatch(output, -1) {
		p.activity = ": " + string(m[1])
	}
	return len(output), nil
}

// during calls work, and prints a line whenever there was none for quietLimit.
func (p *progress) during(work func() error) error {
	p.activity = ""
	done := make(chan error, 1)
	go func() { done <- work() }()
	for {
		select {
		case err := <-done:
			return err
		case <-time.After(time.Until(p.reported.Add(quietLimit))):
		}
		p.reported = time.Now()
		p.mu.Lock()
		activity := p.activity
		p.mu.Unlock()
		fmt.Fprintf(p.out, "  Still working after %.0fs%s\n", p.reported.Sub(p.started).Seconds(), activity)
	}
}
