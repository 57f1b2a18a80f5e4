package reach

import (
	"context"
	"maps"
	"slices"

	"volant/controller/project/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// shellWords are variables that ansible-core's executor may put into a command line without quotes.
var shellWords = []string{"ansible_async_dir", "ansible_system_tmpdirs", "ansible_common_remote_group", "ansible_shell_type"}

var shellSafe = lazyregexp.New(`^[\pL\pN_.@#/~+-]*$`)

// checkLocalShell fails if a managed host chose a part of the command line by which ansible-core's
// executor starts modules on the controller.
func (h *Host) checkLocalShell(ctx context.Context) error {
	before := h.untrusted
	defer func() { h.untrusted = before }()
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(runLocally)), shellWords) {
		h.untrusted = false
		v, _, err := h.get(ctx, name)
		switch {
		case !h.untrusted:
		case err != nil:
			return err
		case !runLocally[name] && v != nil && !shellSafe.MatchString(value.Str(v)):
			return refused(name)
		}
	}
	if on, _ := h.Becoming(ctx); !on { // the executor reports errors
		return nil
	}
	if h.keywords.BecomeChosen {
		return refused("become_exe or become_flags")
	}
	if user, _ := h.BecomeUser(ctx); !shellSafe.MatchString(user) {
		return usererr.New(usererr.Generic, value.Pos{}, "become_user of a local task must be a plain user name, got %q", user)
	}
	return nil
}
