package modules

import (
	"context"
	"strings"
	"time"

	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/wire"
)

const (
	startRetry   = time.Second     // between two attempts to start a unit
	maxStartWait = 2 * time.Minute // units with a longer limit fail, as with ansible-core
)

// whenAllowed calls start, which reports whether it failed, again for as long as
// systemd refuses it because the unit was started too often. ansible-core is slow
// enough not to meet that limit, systemd.unit(5), with five restarts in a play.
// systemctl runs systemctl with further words.
func (e *Env) whenAllowed(ctx context.Context, unit string, systemctl func(words ...string) (*ran, error), start func() (failed bool, err error)) error {
	failed, err := start()
	if err != nil || !failed {
		return err
	}
	for begin := time.Now(); ; {
		r, err := systemctl("show", "--property=Result,StartLimitIntervalUSec,StartLimitBurst", unit)
		if err != nil {
			return err
		}
		limit := parseShow(string(r.stdout))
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

// startsUnits are the modules whose failure may be a start that systemd refused.
var startsUnits = map[string]bool{"service": true, "systemd": true, "systemd_service": true}

// pythonWhenAllowed runs a Python module; where it could not start a unit that was
// started too often, it runs again when systemd allows it.
func (r *runner) pythonWhenAllowed(ctx context.Context, henv *subtask.Env, t *wire.Task, args *value.Dict, environ []string, run func() (*wire.Outcome, error)) (*wire.Outcome, error) {
	unit := ""
	for _, name := range []string{"name", "service", "unit"} {
		if s, ok := args.Str(name); ok {
			unit = s
		}
	}
	if !startsUnits[builtin(t.Module)] || t.Check || unit == "" || strings.HasPrefix(unit, "-") {
		return run()
	}
	env := r.env(henv, t, environ)
	bin, ok := env.binPath("systemctl")
	if !ok {
		return run()
	}
	scope, _ := args.Str("scope")
	var out *wire.Outcome
	err := env.whenAllowed(ctx, unit, func(words ...string) (*ran, error) {
		if scope == "user" {
			words = append([]string{"--user"}, words...)
		}
		return env.run(ctx, &command{argv: append([]string{bin}, words...)})
	}, func() (failed bool, err error) {
		out, err = run()
		return err == nil && out.Result.Dict != nil && out.Result.Bool("failed"), err
	})
	if err == nil && len(env.warnings) > 0 {
		list, ok := out.Result.Lookup("warnings").(*value.List)
		if !ok {
			list = value.ListOf()
			out.Result.Set("warnings", list)
		}
		for _, w := range env.warnings {
			list.Items = append(list.Items, w)
		}
	}
	return out, err
}
