package modules

import (
	"context"
	"os"
	"slices"

	"volant/hostagent/baseline"
	"volant/hostagent/modules/native"
	"volant/hostagent/undo/system"
	"volant/internal/py/value"
)

type baselineArgs struct {
	Since   *string  `arg:"since"`
	Stopped []string `arg:"stopped,elements=str"`
	Ignore  []string `arg:"ignore,elements=str"`
	Sites   bool     `arg:"sites,default=yes"`
	Watch   bool     `arg:"watch,default=yes"`
}

// fleetBaseline is the module volant.fleet.baseline. It changes nothing and keeps nothing on the
// host, so its two calls may be on both sides of a boot.
func fleetBaseline(ctx context.Context, _ *native.Call, a *baselineArgs) (native.Result, error) {
	if a.Since == nil {
		return takeBaseline(ctx, a.Sites)
	}

	before, err := baseline.Parse(*a.Since)
	if err != nil {
		return nil, native.Fail("since is invalid: " + err.Error())
	}
	verdict, err := before.Compare(ctx, baseline.Options{Stopped: a.Stopped, Ignored: a.Ignore, Sites: a.Sites, Watch: a.Watch})
	if err != nil {
		return nil, native.Fail(err.Error())
	}
	return value.DictOf("changed", false, "problems", value.Strings(verdict.Problems...), "restarted", verdict.Restarted), nil
}

func takeBaseline(ctx context.Context, withSites bool) (native.Result, error) {
	snapshot, err := baseline.Take(ctx, withSites)
	if err != nil {
		return nil, native.Fail(err.Error())
	}
	text, err := snapshot.Text()
	if err != nil {
		return nil, native.Fail(err.Error())
	}
	failed, err := system.FailedUnits(ctx)
	if err != nil && os.Geteuid() == 0 { // another user may have no access to systemd
		return nil, native.Fail("listing the failed units: " + err.Error())
	}

	failed = slices.Sorted(slices.Values(append(failed, snapshot.Crashing...)))
	disabled := slices.Sorted(slices.Values(snapshot.Disabled))
	return value.DictOf("changed", false, "baseline", text, "failed_units", value.Strings(failed...), "disabled_units", value.Strings(disabled...)), nil
}
