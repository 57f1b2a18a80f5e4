package services

import (
	"context"
	"strings"
	"time"

	"volant/hostagent/modules/native"
)

const (
	startRetry   = time.Second     // between two attempts to start a unit
	maxStartWait = 2 * time.Minute // units with a longer limit fail, as with ansible-core
)

// WhenAllowed calls start, which reports whether it failed, and retries while systemd refuses because of the
// start limit (systemd.unit(5)). ansible-core is slow enough not to reach that limit with five restarts in a
// play. systemctl runs systemctl with further arguments.
func WhenAllowed(ctx context.Context, e *native.Env, unit string, systemctl func(words ...string) (*native.Ran, error), start func() (failed bool, err error)) error {
	failed, err := start()
	if err != nil || !failed {
		return err
	}
	for begin := time.Now(); ; {
		r, err := systemctl("show", "--property=Result,StartLimitIntervalUSec,StartLimitBurst", unit)
		if err != nil {
			return err
		}
		limit := parseShow(string(r.Stdout))
		result, _ := limit.Str("Result")
		text, _ := limit.Str("StartLimitIntervalUSec")
		interval, ok := timeSpan(text)
		if result != "start-limit-hit" || !ok || interval > maxStartWait || time.Since(begin) > interval+startRetry {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(startRetry):
		}
		if failed, err = start(); err != nil {
			return err
		}
		if !failed {
			burst, _ := limit.Str("StartLimitBurst")
			e.Warn("systemd refused to start %s more than %s times in %s. It was started after a wait of %d seconds.",
				unit, burst, text, int(time.Since(begin).Round(time.Second).Seconds()))
			return nil
		}
	}
}

// timeSpan reads a time as systemctl shows it: "1min 30s".
func timeSpan(text string) (time.Duration, bool) {
	d, err := time.ParseDuration(strings.NewReplacer("min", "m", " ", "").Replace(text))
	return d, err == nil // not so for days and "infinity"
}
