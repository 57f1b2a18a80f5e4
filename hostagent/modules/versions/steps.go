package versions

import (
	"context"
	"slices"
	"strings"

	"volant/internal/py"
	"volant/internal/py/value"
	"volant/internal/transaction"
	"volant/wire"
)

// check is Preview, or Install in check mode.
func (x *task) check(ctx context.Context, t *wire.Task) (out *wire.Outcome, err error) {
	if x.Step == transaction.Install && x.restricts() {
		_, out, err = x.manager.restrict(ctx, t, x.toDownload())
	} else {
		out, err = x.manager.simulate(ctx, t, !x.args.Removes() && (x.Fresh || x.args.Refreshes()))
	}
	if err != nil || !succeeded(out) {
		return out, err
	}
	return withAnswer(out, x.answer(out)), nil
}

// resolve is the step Resolve. Other hosts may have got their versions from newer lists than this
// one has, so it tries fresh lists if its own do not lead to those.
func (x *task) resolve(ctx context.Context, t *wire.Task) (*wire.Outcome, error) {
	out, err := x.manager.simulate(ctx, asCheck(t), false)
	if library := missingLibrary(out); err == nil && library != "" {
		out, err = x.installLibrary(ctx, t, library)
	}
	if err != nil {
		return nil, err
	}
	if len(x.Prefer) > 0 && !x.givesPreferred(out) {
		if fresh, err := x.manager.simulate(ctx, asCheck(t), true); err == nil && succeeded(fresh) {
			out = fresh
		}
	}
	if !succeeded(out) {
		return out, nil
	}
	answer := x.answer(out)
	out.Result.Set("changed", false)
	return withAnswer(out, answer), nil
}

// missingLibrary returns the package without which the module has no check mode, or "".
func missingLibrary(out *wire.Outcome) string {
	if out == nil || out.Result.Dict == nil {
		return ""
	}
	message, _ := out.Result.Str("msg")
	library, _, found := strings.Cut(message, " must be installed to use check mode")
	if !found {
		return ""
	}
	return library
}

// installLibrary has the module install its library, as it does in any run, and then simulates.
func (x *task) installLibrary(ctx context.Context, t *wire.Task, library string) (*wire.Outcome, error) {
	install := without(t)
	install.Args.Dict = value.DictOf("name", library)
	for _, key := range []string{"update_cache", "install_recommends", "auto_install_module_deps", "lock_timeout"} {
		if v, ok := x.args.Get(key); ok {
			install.Args.Set(key, v)
		}
	}
	out, err := x.Run(ctx, install)
	if err != nil || !succeeded(out) {
		return out, err
	}
	return x.manager.simulate(ctx, asCheck(t), false)
}

func (x *task) givesPreferred(out *wire.Outcome) bool {
	if !succeeded(out) {
		return false
	}
	answer := x.answer(out)
	return len(answer.Behind)+len(transaction.Conflicts(answer.Changes, x.Prefer)) == 0
}

// answer describes the outcome of a simulation.
func (x *task) answer(out *wire.Outcome) *transaction.Answer {
	a := &transaction.Answer{Changes: x.manager.changes(out.Result.Dict), Checksums: x.previewed, Skipped: strings.Join(x.skipped, ", ")}
	for _, c := range x.Changes {
		keepsOtherVersion := c.New == "" && len(x.before[c.Name]) > 0
		switch {
		case x.before.has(c) && !keepsOtherVersion:
			a.Made = append(a.Made, c)
		case slices.Contains(x.held, c.Name):
			a.Held = append(a.Held, c)
		}
	}
	if !x.args.Upgrades() {
		return a
	}

	changing := map[string]bool{}
	for _, c := range a.Changes {
		changing[c.Name] = true
	}
	patterns := x.args.Names()
	kept := map[string]string{}
	for name, versions := range x.before {
		if !changing[name] && (len(patterns) == 0 || matchesAny(patterns, name)) {
			kept[name] = slices.MaxFunc(versions, x.manager.compare)
		}
	}
	for _, c := range x.Prefer {
		if have := kept[c.Name]; have != "" && c.Old != c.New && x.manager.compare(have, c.New) < 0 {
			a.Behind = append(a.Behind, transaction.Change{Name: c.Name, Old: have, New: c.New})
		}
	}
	for name, version := range kept {
		c := []transaction.Change{{Name: name, Old: version, New: version}}
		if x.ReportKept && transaction.Validate(c) == nil {
			a.Kept = append(a.Kept, c...)
		}
	}
	return a
}

// matchesAny reports whether a task's patterns match a package, with or without its architecture.
func matchesAny(patterns []string, name string) bool {
	short := name[:max(0, strings.LastIndexAny(name, ".:"))]
	return slices.ContainsFunc(patterns, func(pattern string) bool { return py.Fnmatch(pattern, name) || py.Fnmatch(pattern, short) })
}

// toDownload returns the allowed installations that the host still needs.
func (x *task) toDownload() []transaction.Change {
	return slices.DeleteFunc(slices.Clone(x.Changes), func(c transaction.Change) bool { return c.New == "" || x.before.has(c) })
}

// restricts reports whether the task runs with only the allowed packages available. Other tasks are
// simulated first, and run only if they would make the allowed changes.
func (x *task) restricts() bool {
	onlyRemoves := x.args.Removes() && !x.args.DependsOnLists() && len(x.toDownload()) == 0
	return !onlyRemoves && x.manager.canRestrict()
}

// install is the step Install.
func (x *task) install(ctx context.Context, t *wire.Task) (out *wire.Outcome, err error) {
	if x.restricts() {
		t, out, err = x.manager.restrict(ctx, t, x.toDownload())
		if err == nil && out.Result.Dict != nil && !succeeded(out) {
			warn(out, "Only the packages of the plan were available to this task. If it needs others, make a new plan.")
		}
	} else {
		out, err = x.manager.simulate(ctx, asCheck(t), false)
	}
	if err != nil || !succeeded(out) {
		return out, err
	}

	changes := x.manager.changes(out.Result.Dict)
	unplanned, omitted := x.differences(changes)
	if len(unplanned) > 0 {
		return failure("No package was changed, because the task needs changes that are not in the plan: " + transaction.List(unplanned) + "."), nil
	}
	if len(omitted) > 0 && !x.Follows {
		return failure("No package was changed, because the task would omit changes of the plan: " + transaction.List(omitted) + "."), nil
	}

	if out, err = x.Run(ctx, t); err != nil || !succeeded(out) {
		return out, err
	}
	if len(omitted) > 0 {
		warn(out, "After the earlier tasks, these changes of the plan were not needed: "+transaction.List(omitted)+".")
	}
	return out, x.verify(ctx, out, changes)
}

// warn adds a warning to the result of a task.
func warn(out *wire.Outcome, message string) {
	warnings, _ := out.Result.Lookup("warnings").(*value.List)
	if warnings == nil {
		warnings = value.ListOf()
	}
	warnings.Items = append(warnings.Items, message)
	out.Result.Set("warnings", warnings)
}

// differences compares the changes of a simulation with those that are allowed.
func (x *task) differences(changes []transaction.Change) (unplanned, omitted []transaction.Change) {
	type target struct{ name, version string }
	allowed, made := map[target]bool{}, map[target]bool{}
	for _, c := range x.Changes {
		allowed[target{c.Name, c.New}] = true
	}

	mayRemoveMore := x.Follows && (x.args.Removes() || x.args.Enabled("autoremove"))
	for _, c := range changes {
		made[target{c.Name, c.New}] = true
		if !allowed[target{c.Name, c.New}] && (c.New != "" || !mayRemoveMore) {
			unplanned = append(unplanned, c)
		}
	}
	for _, c := range x.Changes {
		if !made[target{c.Name, c.New}] && !x.before.has(c) {
			omitted = append(omitted, c)
		}
	}
	return unplanned, omitted
}

// verify fails an outcome unless the package database shows the changes.
func (x *task) verify(ctx context.Context, out *wire.Outcome, changes []transaction.Change) error {
	after, err := x.manager.installed(ctx)
	if err != nil {
		return err
	}
	if missing := slices.DeleteFunc(changes, after.has); len(missing) > 0 {
		out.Result.Set("failed", true)
		out.Result.Set("msg", "The task has run, but the host lacks these changes of the plan: "+transaction.List(missing)+".")
	}
	return nil
}
