package actions

import (
	"context"
	"errors"
	"fmt"
	"time"

	"volant/internal/py/value"
	"volant/internal/stopwatch"
	"volant/internal/throttle"
)

// waitForConnection tries the whole path to the host until it answers.
func waitForConnection(ctx context.Context, r *Run) (Result, error) {
	opt := map[string]int{"connect_timeout": 5, "delay": 0, "sleep": 1, "timeout": 600}
	for name := range opt {
		if v, ok := r.Args.Get(name); ok {
			n, err := integer(v)
			if err != nil {
				return nil, err
			}
			opt[name] = n
		}
	}
	if r.Check {
		return r.skippedInCheckMode("`wait_for_connection` did not execute due to check mode")
	}
	start := time.Now()
	if err := sleep(ctx, "wait_for_connection", seconds(opt["delay"])); err != nil {
		return nil, err
	}
	ctx, budget := throttle.WithBudget(ctx, seconds(opt["timeout"]), func() {}) // the last attempt may finish
	defer budget.Stop()
	var last error
	for budget.Left() > 0 {
		if last = pingAnew(ctx, r); last == nil {
			break
		}
		if errors.Is(last, ErrAgentless) {
			return nil, last
		}
		if err := sleep(ctx, "wait_for_connection", seconds(opt["sleep"])); err != nil {
			return nil, err
		}
	}
	res := value.NewDict(3)
	if last != nil {
		res.Set("failed", true)
		res.Set("msg", fmt.Sprintf("timed out waiting for ping module test: %v", last))
	}
	res.Set("elapsed", int64(time.Since(start)/time.Second))
	return res, nil
}

// pingAnew runs the ping module after a new login. As in ansible-core, the timeout of the
// connection applies to that, and connect_timeout does not.
func pingAnew(ctx context.Context, r *Run) error {
	if !r.Local {
		if err := r.Host.Reset(ctx, 0); err != nil {
			return err
		}
	}
	res, err := r.Host.Module(ctx, "ansible.legacy.ping", value.NewDict(0))
	if err != nil {
		return err
	}
	if pong, _ := res.Str("ping"); pong != "pong" {
		return fmt.Errorf("ping test failed")
	}
	return nil
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

// sleep waits for d or until ctx ends.
func sleep(ctx context.Context, why string, d time.Duration) error {
	defer stopwatch.Begin(ctx, stopwatch.Pause, why).End()
	if d <= 0 {
		return ctx.Err()
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
