// Package panics keeps a panic in one task from stopping a long-running program.
package panics

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"volant/internal/wait"
)

// Catch calls f, and returns its panic as an error.
func Catch(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v\n%s", r, debug.Stack())
		}
	}()
	return f()
}

// Log calls f, logs its panic, and reports whether there was one.
func Log(log *slog.Logger, f func()) bool {
	err := Catch(func() error {
		f()
		return nil
	})
	if err != nil {
		log.Error("A background task failed", "error", err)
	}
	return err != nil
}

// restartDelay keeps a loop that always panics from filling the log.
const restartDelay = 5 * time.Second

// Restart calls loop, and calls it again after each panic until ctx is canceled.
func Restart(ctx context.Context, log *slog.Logger, loop func(context.Context)) {
	for Log(log, func() { loop(ctx) }) {
		if !wait.Sleep(ctx, restartDelay) {
			return
		}
	}
}

// Group is a group of goroutines whose panics are logged.
type Group struct {
	Log *slog.Logger
	all sync.WaitGroup
}

// Go calls f in a new goroutine.
func (g *Group) Go(f func()) { g.all.Go(func() { Log(g.Log, f) }) }

// Loop calls Restart in a new goroutine.
func (g *Group) Loop(ctx context.Context, loop func(context.Context)) {
	g.all.Go(func() { Restart(ctx, g.Log, loop) })
}

// Wait waits for all goroutines to end.
func (g *Group) Wait() { g.all.Wait() }
