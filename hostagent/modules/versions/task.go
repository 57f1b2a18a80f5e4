// Package versions runs the modules apt, dnf and dnf5 for a plan or its apply, as a
// transaction.Request asks.
//
// A preview resolves a task against a private copy of the package lists. An installation first
// downloads the planned packages into a store, and then runs the module with no others available.
// The module makes its usual calls, so the marks of packages and its result are those of any run.
// The restriction is in files that only that module's processes read: nothing has to be reverted.
package versions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
	"volant/internal/transaction"
	"volant/wire"
)

// Host is what a sub-task may use.
type Host struct {
	// Env runs programs that undo does not record.
	Env *native.Env
	// Run runs the module of a sub-task.
	Run func(context.Context, *wire.Task) (*wire.Outcome, error)
}

// installed has the versions of each package, by transaction.Change.Name.
type installed map[string][]string

// has reports whether the host is in the state that a change leads to.
func (i installed) has(c transaction.Change) bool {
	if c.New == "" {
		return !slices.Contains(i[c.Name], c.Old)
	}
	return slices.Contains(i[c.Name], c.New)
}

// manager is apt or dnf.
type manager interface {
	// simulate runs a sub-task in check mode with the preferred versions. It does not change the
	// host's lists if fresh or task.readOnly is set.
	simulate(ctx context.Context, t *wire.Task, fresh bool) (*wire.Outcome, error)
	// canRestrict reports whether restrict supports the task.
	canRestrict() bool
	// restrict downloads packages, and returns a sub-task to which no others are available, and the
	// outcome of its simulation. The error is an *unavailableError if the download fails.
	restrict(ctx context.Context, t *wire.Task, packages []transaction.Change) (*wire.Task, *wire.Outcome, error)
	// install is the step Install.
	install(ctx context.Context, t *wire.Task) (*wire.Outcome, error)
	// changes returns what a result of check mode announces.
	changes(result *value.Dict) []transaction.Change
	installed(ctx context.Context) (installed, error)
	compare(a, b string) int
}

// unavailableError says why packages cannot be downloaded.
type unavailableError struct{ error }

// task is one sub-task with its request.
type task struct {
	Host
	*transaction.Request
	args    transaction.Arguments
	store   *store
	manager manager
	before  installed
	// held names the packages that have a hold of apt-mark.
	held []string
	// readOnly says that the sub-task is in check mode, and so must not change the host's lists.
	readOnly bool
	// skipped names the unavailable repositories that the last simulation has left out.
	skipped []string
	// previewed has the checksums of the packages that a preview would install.
	previewed transaction.Checksums
}

// Requested reports whether a sub-task has a request.
func Requested(t *wire.Task) bool { return t.Options.Dict != nil && t.Options.Has(transaction.Key) }

// Run runs a sub-task that has a request.
func Run(ctx context.Context, host Host, sent *wire.Task) (*wire.Outcome, error) {
	text, _ := sent.Options.Str(transaction.Key)
	request, err := transaction.DecodeRequest(text)
	if err != nil {
		return nil, fmt.Errorf("reading the versions of the packages: %w", err)
	}
	t := without(sent)
	t.Options.Dict = t.Options.Clone()
	t.Options.Delete(transaction.Key)
	x := &task{Host: host, Request: request, args: transaction.Arguments{Dict: t.Args.Dict}, readOnly: t.Check}

	if x.Step != transaction.Install {
		if out := x.converged(ctx, t); out != nil {
			return withAnswer(out, &transaction.Answer{Converged: true}), nil
		}
	}
	out, err := x.run(ctx, t)
	if why := whyUnavailable(err); why != "" && ctx.Err() == nil {
		return withAnswer(failure("No package was changed, because "+why+"."), &transaction.Answer{Unavailable: why}), nil
	}
	if err != nil && ctx.Err() == nil {
		return failure("The versions of the packages cannot be determined: " + err.Error()), nil
	}
	return out, err
}

// whyUnavailable returns the text of transaction.Answer.Unavailable for an error, or "".
func whyUnavailable(err error) string {
	if unavailable, ok := errors.AsType[*unavailableError](err); ok {
		return "the packages cannot be downloaded: " + unavailable.Error()
	}
	if pinned, ok := errors.AsType[*pinnedError](err); ok {
		return pinned.Error()
	}
	return ""
}

func (x *task) run(ctx context.Context, t *wire.Task) (_ *wire.Outcome, err error) {
	if x.store, err = openStore(ctx, storesOf(x.Env.Cache), x.Request); err != nil {
		return nil, &unavailableError{err}
	}
	defer x.store.close()
	x.manager = &dnf{task: x, isDNF5: strings.HasSuffix(t.Module, "dnf5")}
	if isApt(t) {
		x.manager = &apt{task: x}
	}
	if x.before, err = x.manager.installed(ctx); err != nil {
		return nil, err
	}

	if t.Check {
		return x.check(ctx, t)
	}
	refreshed, err := x.refresh(ctx, t)
	if err != nil || !succeeded(refreshed) {
		return refreshed, err
	}
	t = without(t, transaction.RefreshArguments...)
	step := x.manager.install
	if x.Step == transaction.Resolve {
		step = x.resolve
	}
	out, err := step(ctx, t)
	if err == nil && out.Result.Dict != nil {
		transaction.CopyRefresh(out.Result.Dict, refreshed.Result.Dict)
	}
	return out, err
}

// converged returns the outcome of a task for which the installed packages show that it has
// nothing to do, or nil. That needs no lists.
func (x *task) converged(ctx context.Context, t *wire.Task) *wire.Outcome {
	if x.args.DependsOnLists() {
		return nil
	}
	reading := asCheck(t)
	reading.Mode = wire.ModeRead
	out, err := x.Run(ctx, reading)
	if err != nil || !succeeded(out) || out.Result.Bool("changed") {
		return nil
	}
	return out
}

// refresh has the module refresh the host's own lists, if the task does.
func (x *task) refresh(ctx context.Context, t *wire.Task) (*wire.Outcome, error) {
	if x.Refreshed || !x.args.Refreshes() {
		return &wire.Outcome{Result: wire.Dict{Dict: value.NewDict(0)}}, nil
	}
	refresh := without(t, slices.Concat(transaction.NameArguments, []string{"upgrade", "deb", "clean", "default_release", "default-release"})...)
	refresh.NoChange = false // a plan allows every refresh
	return x.Run(ctx, refresh)
}

// read runs a program, and returns its output.
func (x *task) read(ctx context.Context, c *native.Command) (string, error) {
	c.Reads = true
	c.Env = append(c.Env, "LC_ALL=C")
	r, err := x.Env.Run(ctx, c)
	if err != nil {
		return "", err
	}
	if r.RC != 0 {
		err = fmt.Errorf("%s: %.500s", c.Argv[0], strings.Join(strings.Fields(string(r.Stderr)), " "))
	}
	return string(r.Stdout), err
}

// listInstalled returns the packages from the lines "NAME VERSION" that parse makes of the output
// of a program. It skips lines for which parse returns no name.
func (x *task) listInstalled(ctx context.Context, parse func(words []string) (name, version string), argv ...string) (installed, error) {
	out, err := x.read(ctx, &native.Command{Argv: argv})
	packages := installed{}
	for line := range strings.Lines(out) {
		if name, version := parse(strings.Fields(line)); name != "" {
			packages[name] = append(packages[name], version)
		}
	}
	return packages, err
}

func isApt(t *wire.Task) bool { return strings.HasSuffix(t.Module, "apt") }

// without returns a copy of a sub-task that lacks some arguments.
func without(t *wire.Task, names ...string) *wire.Task {
	other := *t
	other.Args.Dict = value.NewDict(0)
	if t.Args.Dict != nil {
		other.Args.Dict = t.Args.Clone()
	}
	for _, name := range names {
		other.Args.Delete(name)
	}
	return &other
}

// replaced returns a copy of a sub-task with other arguments, to which it adds some of its own.
func replaced(t *wire.Task, args *value.Dict, kept ...string) *wire.Task {
	for _, key := range kept {
		if v, ok := t.Args.Get(key); ok {
			args.Set(key, v)
		}
	}
	other := *t
	other.Args.Dict = args
	return &other
}

// asCheck returns a copy of a sub-task in check mode.
func asCheck(t *wire.Task) *wire.Task {
	if t.Check {
		return without(t)
	}
	check := without(t, "clean") // apt cleans in check mode too
	check.Check = true
	return check
}

func succeeded(out *wire.Outcome) bool {
	return out.Fault == nil && out.Result.Dict != nil && !value.Truth(out.Result.Lookup("failed"))
}

func failure(message string) *wire.Outcome {
	result := value.DictOf("failed", true, "changed", false, "msg", message, "_ansible_parsed", true)
	return &wire.Outcome{Result: wire.Dict{Dict: result}, Path: "native"}
}

func withAnswer(out *wire.Outcome, a *transaction.Answer) *wire.Outcome {
	out.Result.Set(transaction.Key, transaction.Encode(a))
	return out
}
