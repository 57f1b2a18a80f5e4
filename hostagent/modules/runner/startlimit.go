package runner

import (
	"context"
	"strings"

	"volant/hostagent/modules/native"
	"volant/hostagent/modules/services"
	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/wire"
)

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
	bin, ok := env.BinPath("systemctl")
	if !ok {
		return run()
	}
	scope, _ := args.Str("scope")
	var out *wire.Outcome
	err := services.WhenAllowed(ctx, env, unit, func(words ...string) (*native.Ran, error) {
		if scope == "user" {
			words = append([]string{"--user"}, words...)
		}
		return env.Run(ctx, &native.Command{Argv: append([]string{bin}, words...), Changes: native.NoLastingChange})
	}, func() (failed bool, err error) {
		out, err = run()
		return err == nil && out.Result.Dict != nil && out.Result.Bool("failed"), err
	})
	if err == nil && len(env.Warnings) > 0 {
		list, ok := out.Result.Lookup("warnings").(*value.List)
		if !ok {
			list = value.ListOf()
			out.Result.Set("warnings", list)
		}
		for _, w := range env.Warnings {
			list.Items = append(list.Items, w)
		}
	}
	return out, err
}
