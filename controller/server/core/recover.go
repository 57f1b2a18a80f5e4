package core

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

// Group is a group of goroutines whose panics are logged, and do not stop the server.
type Group struct {
	sync.WaitGroup
	Log *slog.Logger
	// Stopped is closed when the server stops. It is for tasks that outlive the context of their caller.
	Stopped chan struct{}
}

// Go calls f in a new goroutine.
func (g *Group) Go(f func()) {
	g.WaitGroup.Go(func() {
		err := Recovered(func() error { f(); return nil })
		if err != nil {
			g.Log.Error("A background task failed", "error", err)
		}
	})
}
