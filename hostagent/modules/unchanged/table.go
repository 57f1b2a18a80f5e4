// Package unchanged holds native modules for one case only: the host is already as the task wants
// it. Each reads the state, and returns the Python module's result if that module would certainly
// change nothing. In every other case, and in doubt, it hands the task back. None of them writes or
// fails, so all may be read ahead, and none is of use without its Python module.
//
// A module does not know the version of its collection. It answers only where all the versions in
// controller/project/union/natives.go agree.
package unchanged

import (
	"context"
	"sync"

	"volant/hostagent/modules/native"
)

// oldestPython is the minor version of Python 3 that all those versions of the collections support.
const oldestPython = 9

var table struct {
	once    sync.Once
	modules map[string]native.Module
}

// Table returns the modules, by names as in modules.Table. The caller must not modify it.
func Table() map[string]native.Module {
	table.once.Do(func() {
		table.modules = map[string]native.Module{
			"assemble":                         define(assemble, native.UnsafeWritesRule),
			"community.crypto.openssh_keypair": define(opensshKeypair, native.UnsafeWritesRule),
			"community.general.alternatives":   define(alternatives),
			"community.general.dpkg_divert":    define(dpkgDivert),
			"community.general.ini_file":       define(iniFile, native.Exclusive("value", "values"), native.UnsafeWritesRule),
			"community.general.locale_gen":     define(localeGen),
			"community.general.modprobe":       define(modprobe),
			"community.general.pam_limits":     define(pamLimits),
			"community.general.pamd":           define(pamd),
			"community.general.timezone":       define(timezone, native.OneOf("hwclock", "name")),
		}
	})
	return table.modules
}

// errChange hands back a task that has work to do. It has no reason, because a profile would advise
// avoiding that case.
var errChange error = &native.HandBackError{}

// define is native.Define for a module whose every error is a hand-back.
func define[A any](run func(context.Context, *native.Call, *A) (native.Result, error), rules ...native.Rule) native.Module {
	return native.Define(func(ctx context.Context, c *native.Call, a *A) (native.Result, error) {
		if c.PythonMinor != 0 && c.PythonMinor < oldestPython {
			return nil, native.HandBack("Python is older than 3.%d", oldestPython)
		}
		res, err := run(ctx, c, a)
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err != nil && !native.IsHandBack(err):
			return nil, native.HandBack("%v", err)
		}
		return res, err
	}, rules...)
}
