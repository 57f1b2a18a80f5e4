package runner

import (
	"cmp"
	"slices"
	"strings"

	"volant/hostagent/modules/native"
	"volant/hostagent/subtask"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
	"volant/wire"
)

// qualifiedName returns the collection and name of the module that a sub-task runs, whatever the
// task calls it. It is empty for a project's own module, which may do anything under any name.
func qualifiedName(t *wire.Task) string {
	if t.Python == nil || t.Python.FQN == "" {
		if !t.Native || strings.Contains(builtin(t.Module), ".") {
			return ""
		}
		return "ansible.builtin." + builtin(t.Module)
	}
	if name, ok := strings.CutPrefix(t.Python.FQN, "ansible.modules."); ok {
		return "ansible.builtin." + name
	}
	if parts := strings.Split(t.Python.FQN, "."); len(parts) >= 6 && parts[0] == "ansible_collections" {
		return parts[1] + "." + parts[2] + "." + parts[len(parts)-1]
	}
	return ""
}

// readingModules are those of ansible.builtin that change nothing, besides *_facts and *_info.
var readingModules = []string{"async_status", "find", "getent", "ping", "setup", "slurp", "stat", "wait_for"}

// mayChange reports whether a sub-task that is not native may change the host.
func mayChange(t *wire.Task) bool {
	name := qualifiedName(t)
	return !t.Check && !strings.HasSuffix(name, "_facts") && !strings.HasSuffix(name, "_info") && !slices.Contains(readingModules, builtin(name))
}

// describeModule tells undo what a module that is not native is about to change. code is its file.
func describeModule(env *native.Env, t *wire.Task, args *value.Dict, code string) error {
	if env.Describe == nil || !mayChange(t) {
		return nil
	}
	var changes []resource.Change
	program := resource.Program(builtin(t.Module))
	program.Code = code
	name := qualifiedName(t)
	if module, ok := fileModules[name]; ok {
		changes, program.Described = module.expected(env, args, t.Undo)
	} else if name == "community.general.deploy_helper" {
		changes, program.Described = deployChanges(env, args)
	} else if name != "" {
		changes, program.Described = system.Expected(name, args)
	}
	for i := range changes {
		changes[i].Tentative = true
	}
	return env.ActAll(append(changes, program))
}

// describeJob tells undo that a background job starts. Its changes come after the sub-task, so none is known.
func describeJob(henv *subtask.Env, t *wire.Task) {
	if henv.Describe != nil && mayChange(t) {
		henv.Describe(resource.Program(builtin(t.Module) + " (background job)"))
	}
}

// homeQuery matches the line with which actions ask for a user's home directory.
var homeQuery = lazyregexp.New(`^echo ~(?:[\w.@-]|\\\$)*$`)

// rawDescriber returns the function with which a raw line describes itself: by its module instead of its shell.
func rawDescriber(describe func(resource.Change), t *wire.Task, args *value.Dict) func(resource.Change) {
	if line, _ := args.Str("_raw_params"); describe == nil || t.Check || homeQuery.MatchString(line) {
		return nil
	}
	name := "raw"
	if len(t.Files) > 0 {
		name = "script"
	}
	return func(c resource.Change) {
		if c.Kind == wire.ChangeProgram {
			c.Name = name
		}
		describe(c)
	}
}

// trackedBy returns the directories in which a sub-task must not be mistaken for another.
func trackedBy(t *wire.Task) []string {
	return cmp.Or(t.Undo, &wire.UndoScope{Tracked: []string{"/etc"}}).Tracked
}

// withDescriptions adds what a module's native and Python forms have in common to the changes that
// they describe. The caller passes the outcome to end.
func (r *runner) withDescriptions(henv *subtask.Env, t *wire.Task, args *value.Dict, environ []string) (_ *subtask.Env, end func(*wire.Outcome), err error) {
	end = func(*wire.Outcome) {}
	if henv.Describe == nil || t.Check || t.Mode != wire.ModeRun {
		return henv, end, nil
	}

	var describe func(resource.Change)
	switch name := builtin(t.Module); {
	case name == "git" && qualifiedName(t) == "ansible.builtin.git":
		describe, end, err = describeGit(r.env(henv, t, environ), args)
	case name == "copy" && args.Has("remote_src") && enabled(args, "remote_src"):
		describe = copyDescriber(r.env(henv, t, environ), args)
	default:
		return henv, end, nil
	}

	described := *henv
	described.Describe = describe
	return &described, end, err
}

// copyDescriber returns a function that adds the source to the destination of a copy on the host.
func copyDescriber(env *native.Env, args *value.Dict) func(resource.Change) {
	return func(c resource.Change) {
		if c.Kind == wire.ChangeFile && !c.Metadata {
			source := fileModule{keys: "src"}.path(env, args)
			dest := fileModules["ansible.builtin.copy"].path(env, args)
			if source != "" && dest != "" && native.Realpath(dest) == native.Realpath(c.Name) {
				c.CopyOf = native.Realpath(source)
			}
		}
		env.Describe(c)
	}
}
