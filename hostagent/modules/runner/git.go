package runner

import (
	"slices"
	"strings"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/internal/py/value"
	"volant/wire"
)

// gitHooks are the hooks that an update runs.
var gitHooks = []string{"post-checkout", "post-merge"}

// gitChanges returns what the git module may change, natively or in Python, and whether that is
// all. updated is the working copy, unless the task clones it.
func gitChanges(env *native.Env, args *value.Dict) (changes []resource.Change, updated string, all bool) {
	dest := fileModule{keys: "dest"}.path(env, args)
	if dest == "" || enabled(args, "bare") || args.Lookup("separate_git_dir") != nil {
		return nil, "", false
	}
	dest = native.Realpath(dest)

	switch {
	case system.IsCheckout(dest):
		updated = dest
		// The configuration has the URL of the remote.
		changes = []resource.Change{resource.File(dest + "/.git/config"), resource.Named(wire.ChangeCheckout, dest)}
	case native.Exists(dest+"/.git") || disabled(args, "clone"):
		return nil, "", false
	default:
		changes = append(env.NewParents(dest), resource.Tree(dest))
	}

	if enabled(args, "accept_hostkey", "accept_newhostkey") {
		hosts := env.ArgEnv().ExpandPath("~/.ssh/known_hosts")
		changes = append(append(changes, env.NewParents(hosts)...), resource.File(hosts))
	}
	for i := range changes {
		changes[i].Tentative = updated != ""
	}

	hooked := slices.ContainsFunc(gitHooks, func(name string) bool { return native.Exists(dest + "/.git/hooks/" + name) })
	return changes, updated, !hooked && args.Lookup("archive") == nil
}

// describeGit describes a git task. The module describes its programs through the first result, and
// the caller passes its outcome, which may be nil, to the second.
func describeGit(env *native.Env, args *value.Dict) (describe func(resource.Change), end func(*wire.Outcome), err error) {
	changes, updated, all := gitChanges(env, args)
	describe = func(c resource.Change) {
		if c.Kind == wire.ChangeProgram {
			c.Described = all
		}
		if c.Kind != wire.ChangeCheckout || updated != "" {
			env.Describe(c)
		}
	}
	end = func(out *wire.Outcome) {
		if why := gitObstacle(args, out); why != "" {
			describe(resource.Change{Kind: wire.ChangeCheckout, Name: updated, Irreversible: why})
		}
	}
	return describe, end, env.ActAll(changes)
}

// gitObstacle returns why the old commit is not all that an update has replaced, or "".
func gitObstacle(args *value.Dict, out *wire.Outcome) string {
	if out == nil || out.Result.Dict == nil {
		return "the update did not finish"
	}

	msg, _ := out.Result.Str("msg")
	forced := enabled(args, "force")
	switch {
	case forced && strings.HasPrefix(msg, "Local modifications exist"):
		return "force discarded local modifications, which were not saved"
	case forced && value.Truth(out.Result.Lookup("failed")):
		return "the update failed, and force may have discarded local modifications"
	case value.Truth(out.Result.Lookup("submodules_changed")):
		return "the update changed submodules"
	}
	return ""
}
