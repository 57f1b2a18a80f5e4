package executor

import (
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
)

// Recovered calls f, and returns its panic as an error.
func Recovered(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v\n%s", r, debug.Stack())
		}
	}()
	return f()
}

// tasks is a group of goroutines whose panics are logged, and do not stop the server.
type tasks struct {
	sync.WaitGroup
	log *slog.Logger
}

// Go calls f in a new goroutine.
func (t *tasks) Go(f func()) {
	t.WaitGroup.Go(func() {
		err := Recovered(func() error { f(); return nil })
		if err != nil {
			t.log.Error("A background task failed", "error", err)
		}
	})
}
