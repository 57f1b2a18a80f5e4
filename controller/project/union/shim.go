package union

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/internal/pyshim"
)

// shimTarget is what the shim of one of ansible-core's commands starts.
type shimTarget struct {
	program string   // "" if no selected version has it
	environ []string // see Core.Environ
}

// shimTargets has a shimTarget for each shim, working directory and environment. A command looks
// for ansible-core several times, and version managers are slow.
var shimTargets sync.Map

// coreOfShim returns the ansible-core behind a shim of pyenv, asdf or mise. It returns nil for
// another file, and if the version that dir selects has no ansible-core.
func coreOfShim(path, dir, from string) *Core {
	shim := pyshim.At(path)
	if shim == nil {
		return nil
	}

	key := strings.Join(append(os.Environ(), path, dir), "\x00")
	cached, ok := shimTargets.Load(key)
	if !ok {
		cached = resolveShim(context.Background(), shim, path, dir)
		shimTargets.Store(key, cached)
	}
	target := cached.(shimTarget)

	var core *Core
	if python := scriptPython(target.program); python != "" {
		core = coreOfPython(python, from)
	} else {
		core = coreOfWrapper(target.program, from)
	}
	if core != nil {
		core.Environ = target.environ
	}
	return core
}

// resolveShim starts the manager's python3, which shows the variables that the manager sets and is
// usually next to the program. Otherwise it also asks the manager.
func resolveShim(ctx context.Context, shim *pyshim.Shim, path, dir string) shimTarget {
	var target shimTarget
	shims, name := filepath.Split(path)

	if sibling := pyshim.At(filepath.Join(shims, "python3")); sibling != nil {
		if python, err := sibling.Probe(ctx, dir, os.Environ()); err == nil {
			target.program = filepath.Join(filepath.Dir(python.Path), name)
			target.environ = slices.DeleteFunc(python.Set, setByShell)
		}
	}

	if scriptPython(target.program) == "" || !shim.SelectsOneTool() {
		target.program, _ = shim.Which(ctx, dir, os.Environ()) // it fails if no version has it
	}
	return target
}

// setByShell reports whether NAME=VALUE describes the shim's own process.
func setByShell(variable string) bool {
	name, _, _ := strings.Cut(variable, "=")
	return slices.Contains([]string{"_", "OLDPWD", "PWD", "SHLVL"}, name)
}
