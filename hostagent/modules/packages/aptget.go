package packages

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
)

// aptNothing is in what apt-get says when an upgrade has nothing to do.
const aptNothing = "\n0 upgraded, 0 newly installed, 0 to remove"

// install is the module for the states other than absent.
func (m *aptTask) install() (native.Result, error) {
	a := m.a
	plan, err := m.plan()
	if err != nil {
		return nil, err
	}
	if plan.refused != "" {
		return nil, native.Fail(plan.refused, m.cache...)
	}
	res, err := value.DictOf("changed", false), error(nil)
	if len(plan.words) > 0 {
		line := fmt.Sprintf("%s -y %s %s %s %s %s %s %s install %s", m.aptGet, m.options, optional("--only-upgrade", a.OnlyUpgrade),
			optional("--fix-broken", a.State == "fixed"), optional("--force-yes", a.Force), optional("--auto-remove", a.Autoremove),
			optional("--no-remove", a.FailOnAutoremove), optional("--simulate", m.Check), strings.Join(plan.words, " "))
		if a.State == "build-dep" {
			line = fmt.Sprintf("%s -y %s %s %s %s %s %s build-dep %s", m.aptGet, m.options, optional("--only-upgrade", a.OnlyUpgrade), "",
				optional("--force-yes", a.Force), optional("--no-remove", a.FailOnAutoremove), optional("--simulate", m.Check), strings.Join(plan.words, " "))
		}
		if r := native.Deref(a.DefaultRelease); r != "" {
			line += " -t '" + r + "'"
		}
		if a.InstallRecommends != nil {
			line += " -o APT::Install-Recommends=" + map[bool]string{true: "yes", false: "no"}[*a.InstallRecommends]
		}
		for _, o := range []struct {
			name string
			on   bool
		}{{" --allow-unauthenticated", a.AllowUnauthenticated}, {" --allow-downgrades", a.AllowDowngrade}, {" --allow-change-held-packages", a.AllowChangeHeld}} {
			line += optional(o.name, o.on)
		}
		r, err2 := m.get(line)
		if err2 != nil {
			return nil, err2
		}
		out := string(r.Stdout)
		if r.RC != 0 {
			err = native.Fail("'"+line+"' failed: "+string(r.Stderr), append([]any{"stdout", out, "stderr", string(r.Stderr), "rc", int64(r.RC)}, m.cache...)...)
		} else {
			res = value.DictOf("changed", a.State != "build-dep" || !strings.Contains(out, aptNothing), "stdout", out, "stderr", string(r.Stderr), "diff", m.diff(out))
		}
	}
	if a.State != "build-dep" && !m.Check {
		if err := m.mark(plan.names); err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, err
	}
	for i := 0; i < len(m.cache); i += 2 {
		res.Set(m.cache[i], m.cache[i+1])
	}
	return res, nil
}

// optional is an option where it is on.
func optional(option string, on bool) string {
	if on {
		return option
	}
	return ""
}

// get runs an apt-get command line as the Python module does: split into words, and with
// policy_rc_d deciding whether services start.
func (m *aptTask) get(line string) (*native.Ran, error) {
	argv, err := shlex.Split(line)
	if err != nil {
		return nil, native.HandBack("the command line cannot be split")
	}
	restore, err := m.policy()
	if err != nil {
		return nil, err
	}
	var r *native.Ran
	cmd := &native.Command{Argv: argv, Env: m.env, Changes: []resource.Change{resource.Packages()}}
	if m.NoChange && m.doesNothing(argv) {
		cmd.Changes = m.unreported()
	}
	if m.Check && !slices.Contains(argv, "autoclean") && !aptSettings(m.Call).hooks { // autoclean reads the archives
		r, err = runApt(m.ctx, m.Call, cmd)
	} else {
		r, err = m.Run(m.ctx, cmd)
	}
	if err2 := restore(); err2 != nil && err == nil {
		err = err2
	}
	if err != nil {
		return nil, native.CommandFailed(err, argv)
	}
	if unreadableApt(r) {
		return nil, native.HandBack("apt-get failed: %s", firstLine(r.Stderr))
	}
	return r, nil
}

// unreadableApt reports whether apt-get gave up before it did anything, for
// its sources or lists cannot be read; the module fails, or mends them, in its own way.
func unreadableApt(r *native.Ran) bool {
	text := string(r.Stderr)
	return r.RC != 0 && (strings.Contains(text, "The list of sources could not be read") || strings.Contains(text, "status file could not be parsed or opened"))
}

// policyFile tells Debian's scripts whether a service may be started.
const policyFile = "/usr/sbin/policy-rc.d"

// policy makes policyFile return policy_rc_d until restore is called. An existing file is
// moved aside meanwhile. A simulation starts nothing, so it leaves root's file alone.
func (m *aptTask) policy() (restore func() error, err error) {
	none := func() error { return nil }
	if m.a.PolicyRcD == nil || m.Check && os.Geteuid() == 0 {
		return none, nil
	}
	if err := m.Act(resource.Scratch()); err != nil {
		return nil, err
	}
	kept := ""
	if native.Exists(policyFile) {
		f, err := os.CreateTemp("/usr/sbin", ".policy-rc.d-")
		if err != nil {
			return nil, native.Fail("Fail to move " + policyFile + ": " + err.Error())
		}
		kept = f.Name()
		f.Close()
		if err := os.Rename(policyFile, kept); err != nil {
			_ = os.Remove(kept)
			return nil, native.Fail("Fail to move " + policyFile + " to " + kept)
		}
	}
	err = os.WriteFile(policyFile, fmt.Appendf(nil, "#!/bin/sh\nexit %d\n", *m.a.PolicyRcD), 0o666)
	if err == nil {
		err = os.Chmod(policyFile, 0o755)
	}
	restore = func() error {
		if kept != "" {
			if err := os.Rename(kept, policyFile); err != nil {
				return native.Fail("Fail to move back " + kept + " to " + policyFile)
			}
		} else if err := os.Remove(policyFile); err != nil {
			return native.Fail("Fail to remove " + policyFile + " (after package manipulation)")
		}
		return nil
	}
	if err != nil {
		if kept != "" {
			_ = restore()
		}
		return nil, native.Fail("Failed to create or chmod " + policyFile)
	}
	return restore, nil
}

// mark counts packages as installed by hand, which nearly always they are.
func (m *aptTask) mark(names []string) error {
	if len(names) == 0 {
		return nil
	}
	packages, err := Dpkg.Installed()
	if err == nil && !slices.ContainsFunc(names, func(n string) bool { return !packages.native(n) }) {
		if auto, err := autoInstalled(names); err == nil && !auto {
			return nil
		}
	}
	bin, ok := m.BinPath("apt-mark")
	if !ok {
		m.Warn("Could not find apt-mark binary, not marking package(s) as manually installed.")
		return nil
	}
	argv := append([]string{bin, "manual"}, names...)
	r, err := runApt(m.ctx, m.Call, &native.Command{Argv: argv, Env: m.env, Changes: m.unreported()})
	if err != nil {
		return native.CommandFailed(err, argv)
	}
	if r.RC != 0 {
		msg := "'" + strings.Join(argv, " ") + "' failed: " + string(r.Stderr)
		if m.Has(compat.AptMarkMessage) {
			for i, word := range argv {
				argv[i] = shlex.Quote(word)
			}
			msg = "Command " + value.Repr(strings.Join(argv, " ")) + " failed."
		}
		return native.Fail(msg, "stdout", string(r.Stdout), "stderr", string(r.Stderr), "rc", int64(r.RC))
	}
	return nil
}

// remove is the module for the state absent.
func (m *aptTask) remove() (native.Result, error) {
	plan, err := m.plan()
	if err != nil {
		return nil, err
	}
	if len(plan.words) == 0 {
		return value.DictOf("changed", false), nil
	}
	a, words := m.a, strings.Join(plan.words, " ")
	r, err := m.get(fmt.Sprintf("%s -q -y %s %s %s %s %s %s remove %s", m.aptGet, m.options, optional("--purge", a.Purge), optional("--force-yes", a.Force),
		optional("--auto-remove", a.Autoremove), optional("--simulate", m.Check), optional("--allow-change-held-packages", a.AllowChangeHeld), words))
	if err != nil {
		return nil, err
	}
	if r.RC != 0 {
		return nil, native.Fail("'apt-get remove "+words+"' failed: "+string(r.Stderr), "stdout", string(r.Stdout), "stderr", string(r.Stderr), "rc", int64(r.RC))
	}
	return value.DictOf("changed", true, "stdout", string(r.Stdout), "stderr", string(r.Stderr), "diff", m.diff(string(r.Stdout))), nil
}

// cleanup runs autoclean or autoremove; changed is in its output where it did something.
func (m *aptTask) cleanup(operation, changed string) (native.Result, error) {
	r, err := m.get(fmt.Sprintf("%s -y %s %s %s %s %s", m.aptGet, m.options, optional("--purge", m.a.Purge), optional("--force-yes", m.a.Force), operation,
		optional("--simulate", m.Check)))
	if err != nil {
		return nil, err
	}
	out := string(r.Stdout)
	if r.RC != 0 {
		return nil, native.Fail("'apt-get "+operation+"' failed: "+string(r.Stderr), "stdout", out, "stderr", string(r.Stderr), "rc", int64(r.RC))
	}
	return value.DictOf("changed", strings.Contains(out, changed), "stdout", out, "stderr", string(r.Stderr), "diff", m.diff(out)), nil
}

// cacheChanges describes updating or cleaning apt's cache. Undo reports that only if it is all that the task does.
func (m *aptTask) cacheChanges() []resource.Change {
	if m.nothingMore() {
		return nil
	}
	return m.unreported()
}

// unreported describes a change of the package manager's state that the module does not report as a
// change. A plan allows those.
func (m *aptTask) unreported() []resource.Change {
	change := resource.Packages()
	change.Tentative = m.NoChange
	return []resource.Change{change}
}

// doesNothing reports whether a simulation of an apt-get command finds no package to install, configure or remove.
func (m *aptTask) doesNothing(argv []string) bool {
	r, err := m.Run(m.ctx, &native.Command{Argv: slices.Concat(argv, []string{"--simulate"}), Env: m.env, Reads: true})
	return err == nil && r.RC == 0 && !simulatedChange.MatchString(string(r.Stdout))
}

var simulatedChange = lazyregexp.New(`(?m)^(Inst|Conf|Remv|Purg) `)

// clean empties the archive of packages, in check mode too, as the module does.
func (m *aptTask) clean() (native.Result, error) {
	argv := []string{"apt-get", "clean"}
	r, err := m.Run(m.ctx, &native.Command{Argv: argv, Env: m.env, Changes: m.cacheChanges()})
	if err != nil {
		return nil, native.CommandFailed(err, argv)
	}
	out, text := string(r.Stdout), string(r.Stderr)
	switch {
	case r.RC != 0:
		return nil, native.Fail("apt-get clean failed", "stdout", out, "rc", int64(r.RC))
	case text != "":
		return nil, native.Fail("apt-get clean failed: "+text, "stdout", out, "rc", int64(r.RC))
	}
	return value.DictOf("changed", true, "msg", out, "stdout", out, "stderr", text, "diff", m.diff(out)), nil
}

// upgrade upgrades what is installed.
func (m *aptTask) upgrade(mode string) (native.Result, error) {
	a := m.a
	what := "upgrade --with-new-pkgs " + optional("--auto-remove", a.Autoremove)
	if mode == "dist" || mode == "full" {
		what = "dist-upgrade " + optional("--auto-remove", a.Autoremove)
	}
	r, err := m.get(fmt.Sprintf("%s -y %s %s %s %s %s %s %s", m.aptGet, m.options, optional("--force-yes", a.Force), optional("--no-remove", a.FailOnAutoremove),
		optional("--allow-unauthenticated", a.AllowUnauthenticated), optional("--allow-downgrades", a.AllowDowngrade), optional("--simulate", m.Check), what))
	if err != nil {
		return nil, err
	}
	out := string(r.Stdout)
	switch {
	case r.RC != 0:
		return nil, native.Fail("'"+m.aptGet+" "+what+"' failed: "+string(r.Stderr), "stdout", out, "rc", int64(r.RC))
	case strings.Contains(out, aptNothing):
		return value.DictOf("changed", false, "msg", out, "stdout", out, "stderr", string(r.Stderr)), nil
	}
	return value.DictOf("changed", true, "msg", out, "stdout", out, "stderr", string(r.Stderr), "diff", m.diff(out)), nil
}

var aptSummary = lazyregexp.New(`^[0-9]+ (packages )?upgraded`)

// diff is what of apt-get's output the module shows as the difference.
func (m *aptTask) diff(out string) *value.Dict {
	if !m.Diff {
		return value.DictOf()
	}
	lines := py.SplitLines(out, false)
	start := slices.Index(lines, "Resolving dependencies...")
	if start < 0 {
		start = slices.Index(lines, "Reading state information...")
	}
	start++
	end := slices.IndexFunc(lines, aptSummary.MatchString)
	if end < 0 {
		end = len(lines)
	} else {
		end++
	}
	return value.DictOf("prepared", strings.Join(lines[min(start, end):end], "\n"))
}
