package versions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/modules/native"
	"volant/hostagent/modules/packages"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/value"
	"volant/internal/transaction"
	"volant/wire"
)

// apt configures the module's processes through APT_CONFIG.
type apt struct {
	*task
	architecture string    // of dpkg
	unconfigured installed // unpacked, but their scripts have failed or not run
}

// aptitudeVersions has aptitude print the same lines as apt-get in a simulation.
const aptitudeVersions = "Aptitude::CmdLine::Verbose \"1\";\n"

// configure writes a configuration that overrides the host's, and returns its path. apt reads
// APT_CONFIG first and Dir::Etc::main last, so the former only names the latter.
func (a *apt) configure(settings string) (string, error) {
	dir, err := os.MkdirTemp(a.Env.StagingDir(), "apt")
	if err != nil {
		return "", err
	}
	first, last := filepath.Join(dir, packages.PrivateAptConfig), filepath.Join(dir, "main.conf")
	own := a.Env.Getenv("APT_CONFIG")
	if own != "" { // it may move anything, so the native module must not run
		first = filepath.Join(dir, "first.conf")
	}
	return first, errors.Join(
		os.WriteFile(first, []byte(include(own)+setting("Dir::Etc::main", last)), 0o600),
		os.WriteFile(last, []byte(include("/etc/apt/apt.conf")+settings), 0o600))
}

func setting(name, text string) string { return name + ` "` + text + "\";\n" }

func include(path string) string {
	if !native.Exists(path) {
		return ""
	}
	return setting("#include", path)
}

// configured returns a copy of a sub-task with further settings.
func (a *apt) configured(t *wire.Task, settings string) (*wire.Task, error) {
	path, err := a.configure(settings)
	t = without(t)
	t.Environment = append(slices.Clip(t.Environment), wire.EnvVar{Name: "APT_CONFIG", Value: path})
	t.NoFastPaths = true // cached answers and a warm Python have the host's configuration
	return t, err
}

// pins writes preferences, and returns the setting that selects them.
func (a *apt) pins(changes []transaction.Change, priority int, rest []byte) (string, error) {
	var text []byte
	for _, c := range changes {
		text = fmt.Appendf(text, "Package: %s\nPin: version %s\nPin-Priority: %d\n\n", c.Name, c.New, priority)
	}
	path := filepath.Join(a.Env.StagingDir(), "preferences")
	return setting("Dir::Etc::preferences", path), os.WriteFile(path, append(text, rest...), 0o600)
}

func (a *apt) simulate(ctx context.Context, t *wire.Task, fresh bool) (*wire.Outcome, error) {
	settings := aptitudeVersions
	if fresh {
		lists, err := a.freshLists(ctx)
		if err != nil {
			return nil, err
		}
		settings += lists
	}
	if len(a.Prefer) > 0 {
		own, _ := os.ReadFile("/etc/apt/preferences") // most hosts have none
		pins, err := a.pins(a.Prefer, 999, own)       // a higher priority would downgrade
		if err != nil {
			return nil, err
		}
		settings += pins + setting("APT::Get::Always-Include-Phased-Updates", "true")
	}

	t, err := a.configured(t, settings)
	if err != nil {
		return nil, err
	}
	out, err := a.Run(ctx, t)
	if err == nil && succeeded(out) && a.Step == transaction.Preview {
		a.noteChecksums(ctx, settings, a.changes(out.Result.Dict))
	}
	return out, err
}

func (a *apt) canRestrict() bool { return a.args.State() != "build-dep" } // that needs the sources

func (a *apt) restrict(ctx context.Context, t *wire.Task, changes []transaction.Change) (*wire.Task, *wire.Outcome, error) {
	if err := a.download(ctx, changes); err != nil {
		return nil, nil, &unavailableError{err}
	}

	downgrades := slices.DeleteFunc(slices.Clone(changes), func(c transaction.Change) bool { return c.Old == "" || a.compare(c.Old, c.New) <= 0 })
	pins, pinsErr := a.pins(downgrades, 1001, nil)
	empty, err := os.MkdirTemp(a.Env.StagingDir(), "empty")
	if err := cmp.Or(pinsErr, err); err != nil {
		return nil, nil, err
	}
	settings := []string{
		setting("Dir::Etc::sourcelist", os.DevNull), setting("Dir::Etc::sourceparts", empty),
		setting("Dir::Cache::pkgcache", ""), setting("Dir::Cache::srcpkgcache", ""), setting("APT::Default-Release", ""),
	}
	for _, c := range changes {
		settings = append(settings, setting("APT::Sources::With::", a.file(c)))
	}
	if err := a.checkPins(ctx, changes, strings.Join(settings, "")); err != nil {
		return nil, nil, err
	}
	settings = append(settings, pins, setting("Dir::Etc::preferencesparts", empty))

	t = without(t, "default_release", "default-release")
	a.dropUninstalled(t)
	check, checkErr := a.configured(asCheck(t), strings.Join(settings, "")+aptitudeVersions)
	t, err = a.configured(t, strings.Join(settings, ""))
	if err := cmp.Or(checkErr, err); err != nil {
		return nil, nil, err
	}
	out, err := a.Run(ctx, check)
	return t, out, err
}

// install first configures the allowed packages that an earlier attempt has left unconfigured. The
// task itself may skip them, or not report them as a change.
func (a *apt) install(ctx context.Context, t *wire.Task) (*wire.Outcome, error) {
	unfinished := slices.DeleteFunc(a.toDownload(), func(c transaction.Change) bool { return !a.unconfigured.has(c) })
	if len(unfinished) == 0 {
		return a.task.install(ctx, t)
	}

	out, err := a.configurePending(ctx, t)
	if err == nil && succeeded(out) {
		err = a.verify(ctx, out, unfinished)
	}
	if err != nil || !succeeded(out) {
		return out, err
	}
	if a.before, err = a.installed(ctx); err != nil {
		return nil, err
	}
	if out, err = a.task.install(ctx, t); err == nil && succeeded(out) {
		out.Result.Set("changed", true)
	}
	return out, err
}

// configurePending runs an upgrade to which no package is available, with the task's options.
func (a *apt) configurePending(ctx context.Context, t *wire.Task) (*wire.Outcome, error) {
	upgrade := replaced(t, value.DictOf("upgrade", "safe", "force_apt_get", true), "dpkg_options", "policy_rc_d", "lock_timeout")
	upgrade, out, err := a.restrict(ctx, upgrade, nil)
	if err != nil || !succeeded(out) {
		return out, err
	}
	return a.Run(ctx, upgrade)
}

// dropUninstalled removes the names that only_upgrade skips. Without the lists, the module would
// not know them and fail.
func (a *apt) dropUninstalled(t *wire.Task) {
	if args := (transaction.Arguments{Dict: t.Args.Dict}); !args.Enabled("only_upgrade") || len(args.Names()) == 0 {
		return
	}
	names := value.ListOf()
	for _, spec := range a.args.Names() {
		pattern, _, _ := strings.Cut(strings.Replace(spec, ">=", "=", 1), "=")
		pattern = strings.TrimSuffix(pattern, ":"+a.architecture)
		for name := range a.before {
			if py.Fnmatch(pattern, name) {
				names.Items = append(names.Items, spec)
				break
			}
		}
	}
	for _, key := range transaction.NameArguments {
		t.Args.Delete(key)
	}
	t.Args.Set("name", names)
	if len(names.Items) == 0 { // without names, these would be tasks of their own
		t.Args.Delete("autoremove")
		t.Args.Delete("autoclean")
	}
}

// simulatedAction matches the lines of a simulation, such as "Inst demo [1] (2 stable [all])".
var simulatedAction = lazyregexp.New(`(?m)^(?:Inst (\S+) (?:\[(\S+)\] )?\((\S+) |(?:Remv|Purg) (\S+)(?: \[(\S+)\])?)`)

// configuredPackage matches a line such as "Conf demo (2 stable [all])".
var configuredPackage = lazyregexp.New(`(?m)^Conf (\S+) \((\S+) `)

func (a *apt) changes(result *value.Dict) (changes []transaction.Change) {
	out, _ := result.Str("stdout")
	places := map[string]int{}
	for _, m := range simulatedAction.FindAllStringSubmatch(out, -1) {
		c := transaction.Change{Name: m[1] + m[4], Old: m[2] + m[5], New: m[3]}
		if i, seen := places[c.Name]; seen { // apt may remove a package to install it again
			changes[i].New = c.New
			continue
		}
		places[c.Name] = len(changes)
		changes = append(changes, c)
	}

	// apt also completes what an interrupted run has left, and runs those packages' scripts.
	for _, m := range configuredPackage.FindAllStringSubmatch(out, -1) {
		c := transaction.Change{Name: m[1], New: m[2]}
		if _, seen := places[c.Name]; !seen && a.unconfigured.has(c) && !a.allowsVersion(c) {
			changes = append(changes, c)
		}
	}
	return changes
}

// allowsVersion reports whether the plan replaces a package with the new version of a change. An
// earlier attempt has then unpacked it.
func (a *apt) allowsVersion(c transaction.Change) bool {
	return slices.ContainsFunc(a.Changes, func(planned transaction.Change) bool {
		return planned.Name == c.Name && planned.New == c.New && planned.Old != ""
	})
}

func (a *apt) installed(ctx context.Context) (installed, error) {
	out, err := a.read(ctx, &native.Command{Argv: []string{"dpkg", "--print-architecture"}})
	if err != nil {
		return nil, err
	}
	a.architecture = strings.TrimSpace(out)
	a.unconfigured, a.held = installed{}, nil
	return a.listInstalled(ctx, func(words []string) (name, version string) {
		if len(words) != 5 {
			return "", ""
		}
		name, version = words[1], words[3]
		if words[2] != a.architecture && words[2] != "all" {
			name += ":" + words[2]
		}
		if words[4] == "hold" {
			a.held = append(a.held, name)
		}
		switch words[0] {
		case "installed", "triggers-awaited", "triggers-pending":
			return name, version
		case "unpacked", "half-configured":
			a.unconfigured[name] = []string{version}
		}
		return "", ""
	}, "dpkg-query", "--show", `--showformat=${db:Status-Status} ${Package} ${Architecture} ${Version} ${db:Status-Want}\n`)
}

func (*apt) compare(a, b string) int { return packages.CompareDeb(a, b) }
