package health

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"volant/actions"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
	"volant/wire"
)

// ignoreVariable names the units of a host that may fail.
const ignoreVariable = "patch_ignore_failed"

// Take returns the action that takes a host's baseline. Its result has that under "baseline".
// It includes the answers to GET /, except on the hosts that a verify playbook judges.
func Take(verified map[string]bool) actions.Action {
	return func(ctx context.Context, r *actions.Run) (actions.Result, error) {
		return call(ctx, r, value.DictOf("sites", !verified[r.Hostname]))
	}
}

// Check returns the action that fails on a host on which something no longer works. since has the
// baseline of each host. The result says under "restarted" whether a service was restarted.
func Check(since map[string]string, stopped Stopped) actions.Action {
	return func(ctx context.Context, r *actions.Run) (actions.Result, error) {
		res, err := call(ctx, r, value.DictOf("since", since[r.Hostname], "stopped", value.Strings(stopped.On(r.Hostname)...)))
		if err != nil || res.Bool("failed") || res.Bool("skipped") {
			return res, err
		}

		out := value.DictOf("changed", false, "restarted", res.Bool("restarted"))
		if problems := playbook.TextList(res.Lookup("problems")); len(problems) > 0 {
			out.Set("failed", true)
			out.Set("msg", strings.Join(problems, " "))
		}
		return out, nil
	}
}

// call runs the module. It skips the controller, whose services are not those of the host, and a
// host without an agent.
func call(ctx context.Context, r *actions.Run, args *value.Dict) (actions.Result, error) {
	skipped := value.DictOf("changed", false, "skipped", true)
	if r.Local {
		return skipped, nil
	}
	ignore, _, err := r.Controller.VarOrError(ignoreVariable)
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", ignoreVariable, err)
	}
	args.Set("ignore", value.Strings(playbook.TextList(ignore)...))

	res, err := r.Host.Module(ctx, wire.BaselineModule, args)
	if errors.Is(err, actions.ErrAgentless) {
		return skipped, nil
	}
	return res, err
}
