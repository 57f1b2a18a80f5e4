package fleetquery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/hostagent/baseline"
	"volant/hostagent/modules/native"
	"volant/hostagent/modules/pending"
	"volant/hostagent/undo/system"
	"volant/internal/py/value"
)

// These modules answer the questions of contrib/patch.yml, whose variables their messages name.
// They change nothing.

type updatesArgs struct {
	Packages     []string `arg:"packages"`
	SecurityOnly bool     `arg:"security_only,default=no"`
}

// Updates is the module volant.fleet.updates. It returns the names of the packages to update.
func Updates(ctx context.Context, c *native.Call, a *updatesArgs) (_ native.Result, err error) {
	host := pending.NewHost(c)
	defer func() { err = asFailure(errors.Join(err, host.Close())) }()
	if c.Check {
		if err := host.UseFreshLists(ctx); err != nil {
			return nil, err
		}
	}
	names, err := host.Selected(ctx, pending.Selection{Names: a.Packages, SecurityOnly: a.SecurityOnly})
	if err != nil {
		return nil, err
	}
	return value.DictOf("changed", false, "selected", value.Strings(names...)), nil
}

type restartsArgs struct {
	NoRestart []string `arg:"no_restart"`
}

// Restarts is the module volant.fleet.restarts. It returns the units to restart, the service
// managers to execute again, and the reasons to reboot as one text.
func Restarts(ctx context.Context, c *native.Call, a *restartsArgs) (native.Result, error) {
	found := pending.NewHost(c).Restarts(ctx, a.NoRestart)
	managers := value.ListOf()
	if found.Systemd {
		managers.Items = append(managers.Items, value.DictOf("scope", "system", "user", "root"))
	}
	for _, uid := range found.UserManagers {
		managers.Items = append(managers.Items, value.DictOf("scope", "user", "user", native.UserName(uid)))
	}
	reasons := strings.Join(found.Reboot, "; ")
	return value.DictOf("changed", false, "units", value.Strings(found.Units...), "managers", managers, "reboot", reasons), nil
}

type patchedArgs struct {
	// Since is the result of volant.fleet.baseline before the updates.
	Since         string   `arg:"since,required"`
	IgnoreFailed  []string `arg:"ignore_failed,elements=str"`
	Packages      []string `arg:"packages"`
	SecurityOnly  bool     `arg:"security_only,default=no"`
	Reboot        bool     `arg:"reboot,default=yes"`
	NoRestart     []string `arg:"no_restart"`
	IgnoreHeld    []string `arg:"ignore_held"`
	IgnoreUnknown []string `arg:"ignore_unknown,choices=frozen|unsigned|kernel|processes"`
}

// Patched is the module volant.fleet.patched. It fails if patching has broken a service or left
// something to do, or if that cannot be verified. Check mode has installed nothing, so it fails
// only in the last case.
func Patched(ctx context.Context, c *native.Call, a *patchedArgs) (_ native.Result, err error) {
	host := pending.NewHost(c)
	defer func() { err = asFailure(errors.Join(err, host.Close())) }()
	goal := pending.Goal{
		Selection: pending.Selection{Names: a.Packages, SecurityOnly: a.SecurityOnly},
		MayReboot: a.Reboot, NoRestart: a.NoRestart, IgnoreHeld: a.IgnoreHeld, IgnoreDoubts: a.IgnoreUnknown,
	}
	var left pending.Remaining
	var problems []string
	if c.Check {
		left.Doubts, err = doubtsAfterRefresh(ctx, host, goal)
	} else if problems, err = brokenServices(ctx, a); err == nil {
		left, err = host.Remaining(ctx, goal)
	}
	if err != nil {
		problems = append(problems, "It is unknown whether the host is up to date: "+err.Error())
	}

	if len(left.Blocked) > 0 {
		c.Warn("Held, pinned, excluded or kept back: %s.", strings.Join(left.Blocked, ", "))
	}
	if len(left.Leftovers) > 0 {
		c.Warn("Units that are left on old code: %s.", strings.Join(left.Leftovers, ", "))
	}
	if problems = append(problems, describeRemaining(left)...); len(problems) > 0 {
		return nil, errors.New(strings.Join(problems, " "))
	}
	return value.DictOf("changed", false), nil
}

// brokenServices returns the sentences about what worked before and no longer does. A unit that had
// failed already counts too, since an earlier attempt may have broken it.
func brokenServices(ctx context.Context, a *patchedArgs) ([]string, error) {
	before, err := baseline.Parse(a.Since)
	if err != nil {
		return nil, fmt.Errorf("since is invalid: %w", err)
	}
	verdict, err := before.Compare(ctx, baseline.Options{Ignored: a.IgnoreFailed, Sites: true, Watch: true})
	if err != nil {
		return nil, err
	}
	now, err := baseline.Take(ctx, false)
	if err != nil {
		return verdict.Problems, err
	}
	failed, err := system.FailedUnits(ctx)
	if err != nil {
		return verdict.Problems, fmt.Errorf("listing the failed units: %w", err)
	}

	failed = slices.DeleteFunc(append(failed, now.Crashing...), func(unit string) bool {
		return slices.Contains(a.IgnoreFailed, unit) || slices.Contains(a.IgnoreFailed, strings.TrimSuffix(unit, ".service"))
	})
	problems := verdict.Problems
	if len(failed) > 0 {
		problems = append(problems, "Failed or restarting: "+strings.Join(slices.Compact(slices.Sorted(slices.Values(failed))), ", ")+".")
	}
	if len(problems) > 0 {
		problems = append(problems, "Repair these units, or add them to patch_ignore_failed.")
	}
	return problems, nil
}

// doubtsAfterRefresh judges the sources, and not the host's old copy of them. It downloads their
// lists only if that copy does not suffice.
func doubtsAfterRefresh(ctx context.Context, host *pending.Host, goal pending.Goal) ([]pending.Doubt, error) {
	if doubts, err := host.Doubts(ctx, goal); err == nil && len(doubts) == 0 {
		return nil, nil
	}
	if err := host.UseFreshLists(ctx); err != nil {
		return nil, err
	}
	return host.Doubts(ctx, goal)
}

// describeRemaining returns the sentences about what misses the goal.
func describeRemaining(left pending.Remaining) (sentences []string) {
	add := func(format string, names []string, separator string) {
		if len(names) > 0 {
			sentences = append(sentences, fmt.Sprintf(format, strings.Join(names, separator)))
		}
	}
	add("Blocked, and not in patch_ignore_held: %s.", left.Withheld, ", ")
	add("Partly installed: %s. Repair the cause, and install these packages again.", left.Unfinished, ", ")
	add("Still running old code: %s. Restart these units or reboot, or add them to patch_no_restart.", left.Outdated, ", ")
	add("A reboot is still required: %s.", left.Reboot, "; ")

	var reasons, kinds []string
	for _, doubt := range left.Doubts {
		reasons, kinds = append(reasons, doubt.Reason), append(kinds, doubt.Kind)
	}
	add("It is unknown whether the host is up to date: %s.", reasons, "; ")
	add("Repair the cause, or add %s to patch_ignore_unknown.", slices.Compact(slices.Sorted(slices.Values(kinds))), " and ")
	return sentences
}

// asFailure makes an error the message of a failed task.
func asFailure(err error) error {
	if err == nil {
		return nil
	}
	return native.Fail(err.Error())
}
