package plan

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// Trial is the outcome of an item in the check run of a plan. Package task fills it in.
type Trial struct {
	// The uncertainties about what the loop, the condition, and the arguments and templates have read.
	Loop, When, Args Uncertainty
	// Content is the part of Args that the action has read, such as the variables of a template.
	Content Uncertainty
	// Known is set if Args is uncertain, or if the terms were not rendered.
	Known *Known
	// LoopVariables are the uncertainties about the variables of its loop, and Collector.LocalUncertainties.
	LoopVariables map[string]Uncertainty
	// Rescue says that it is in a rescue section that the plan enters without a failure.
	Rescue bool
	// Postponed says that it is a handler that has run at an earlier flush, which apply may skip.
	Postponed bool
	// StandbyFor is Binding.StandbyFor.
	StandbyFor string
	// Assumed: the condition is false or fails now, and was taken to hold because it is uncertain.
	Assumed bool
	// Guarded: the condition holds only outside check mode.
	Guarded bool
	Step    *compile.Step
	Label   any // of a loop's item
	Notify  []string
	NoLog   bool
	RunOnce bool
	Plugin  bool // the action is a plugin in Python
	Strict  bool // strict_check is set
	Forced  bool // it has `check_mode: false`
	Async   bool
	Ignored bool // it has ignore_errors

	Started bool // its condition held, and its arguments were rendered
	Mode    Mode
	Reached bool // the action asked something of the host
	Stopped bool // its plugin or module would have changed the host, so it has no result
	// Changed and Skipped are what the action said, before changed_when.
	Changed, Skipped bool
	Findings         Findings
	// Packages is set for apt and dnf.
	Packages *PackageTrial
}

// Mode is how a plan runs an action.
type Mode uint8

// The modes.
const (
	InCheckMode Mode = iota
	ForReal          // it only reads, and later tasks need its result
	NotAtAll
)

func (it *Item) short() string { return actions.Short(cmp.Or(it.Module, it.Task.Resolved)) }

// onController reports whether the action needs no host.
func (it *Item) onController() bool {
	spec, _ := actions.Lookup(cmp.Or(it.Module, it.Task.Resolved))
	return spec.Controller
}

// neverChanges reports whether the task cannot change a host, whatever its arguments.
func (it *Item) neverChanges() bool {
	t, kw := it.Task, it.Keywords
	if actions.Question(it.Module) { // also if its name is a template
		return true
	}
	readOnly, _ := compile.ReadOnly(t)
	checked, _ := playbook.ToBool(kw.Value(playbook.CheckMode))
	return readOnly && t.Resolved != "" || checked || t.Meta() != "" || actions.Short(t.Resolved) == "async_status"
}

// MayChange reports whether the item is of a task that can change a host.
func (it *Item) MayChange() bool {
	return it.Task.Include != playbook.NotInclude || (!it.neverChanges() && !it.onController())
}

// readsOnly is Binding.ReadsOnly. A playbook may silence any task with changed_when: false, so that
// counts only for a task whose result is used, or whose command is known to only read.
func (it *Item) readsOnly(t *Trial) bool {
	if it.short() == "uri" && it.Args != nil {
		return it.isRequest()
	}
	if it.onlyRefreshes() {
		return true
	}
	registers := len(it.Task.RegisteredNames()) > 0
	switch {
	case !it.silenced():
		return false
	case commands[it.short()]:
		return it.knownReader() || registers && !writes(it.commandLine())
	}
	return registers && t.Skipped // the module has no check mode
}

// hasEvidenceOfReading reports whether more than changed_when says that an item changes nothing.
// Playbooks also use that keyword for a migration whose output they register.
func (it *Item) hasEvidenceOfReading(t *Trial) bool {
	if !commands[it.short()] {
		return it.short() == "uri" || it.onlyRefreshes()
	}
	runsInCheckMode := t.Forced && !t.Guarded && !t.Strict
	return runsInCheckMode || it.knownReader() || it.onlyChecks()
}

// DeclaredReader reports whether the item may be taken to only read: it asks for a page, or has
// changed_when: false and either is a command that does not evidently write, or has no check mode.
func (it *Item) DeclaredReader(noCheckMode bool) bool {
	if commands[it.short()] {
		return it.silenced() && !writes(it.commandLine())
	}
	return it.short() == "uri" && it.isRequest() || it.silenced() && noCheckMode
}

// silenced reports whether the task has changed_when: false.
func (it *Item) silenced() bool { return Silences(it.Task.Keywords.List(playbook.ChangedWhen)) }

// Silences reports whether the conditions of changed_when are the constant false.
func Silences(changedWhen []any) bool {
	if len(changedWhen) != 1 {
		return false
	}
	changed, ok := playbook.ToBool(changedWhen[0])
	return ok && !changed
}

// knownReader reports whether the item is a command that is known to change nothing.
func (it *Item) knownReader() bool {
	return KnownReader(it.short(), it.Args, it.Environment, len(it.Task.RegisteredNames()) > 0)
}

// KnownReader reports whether a module, by its short name, runs a command that is known to change
// nothing. registers says that the task registers its result.
func KnownReader(module string, args, environment *value.Dict, registers bool) bool {
	line := commandLine(args)
	if shell := args.Lookup("executable"); shell != nil && !shells[path.Base(value.Str(shell))] {
		return false // the line is in another language
	}
	// Nothing uses the output, so it is unlikely to be the usual program or option.
	if !registers && (environment.Has("PATH") || strings.HasSuffix(line, " -V")) {
		return false
	}
	return commands[module] && module != "script" && module != "expect" && line != "" && !hasUnknown(line) && onlyReads(line)
}

// confined reports whether the item is a command that can change only the paths that it names.
func (it *Item) confined() bool {
	module := it.short()
	return commands[module] && module != "script" && module != "expect" && it.Args != nil && !hasUnknown(it.Args) && changesOnlyItsPaths(it.commandLine())
}

// isRequest reports whether the arguments of uri only ask for a page.
func (it *Item) isRequest() bool {
	method := strings.ToUpper(value.Str(cmp.Or(it.Args.Lookup("method"), "GET")))
	return (method == "GET" || method == "HEAD") && !it.Args.Has("dest")
}

// namesUnknownHost reports whether running the item would make the plan connect to an unknown host or account.
func (it *Item) namesUnknownHost() bool {
	module := it.short()
	for name, v := range it.Args.All() {
		if (module == "add_host" || module == "group_by" || module == "set_fact" && strings.HasPrefix(value.Str(name), "ansible_")) && hasUnknown(v) {
			return true
		}
	}
	return hasUnknown(it.Delegate) || hasUnknown(it.BecomeUser)
}

// MarkOutput puts UnknownValue into the result of a command that did not run, so that diffs show
// where its output goes.
func MarkOutput(it *Item, t *Trial, result *value.Dict) {
	if commands[it.short()] && t.Mode != ForReal && (t.Skipped || t.Changed) && result.Has("stdout") && !alreadyDone(it, result) {
		result.Set("stdout", UnknownValue)
		result.Set("stdout_lines", value.ListOf(UnknownValue))
	}
}

// Decide returns how to run an item whose arguments are rendered.
//
// `check_mode: false` alone never makes a plan change a host. A command runs only if it is declared
// to change nothing, its result is registered, and it has that keyword or is known to only read.
func Decide(it *Item, t *Trial) Mode {
	module := it.short()
	switch {
	case it.namesUnknownHost():
		return NotAtAll
	case it.Task.Include != playbook.NotInclude:
		recursive := slices.ContainsFunc(it.Task.Includes(), func(outer *playbook.Task) bool { return outer.Pos == it.Task.Pos })
		if t.Args.Level >= Predicted && (t.Loop.Level < Predicted || hasUnknown(it.Args)) || t.When.Or(t.Loop).Level >= Predicted && recursive {
			return NotAtAll
		}
	case module == "pause", t.Async, t.Guarded && t.Plugin:
		return NotAtAll
	case t.When.False && strings.Contains(module, ".") && !strings.HasPrefix(module, "ansible.") && !slices.Contains(editors, it.base()):
		return NotAtAll // some modules send their message even in check mode
	case it.onController():
		if t.Assumed && module != "include_vars" {
			return NotAtAll
		}
	case t.Assumed || t.Plugin || t.Loop.Or(t.Args).Level >= Predicted:
	case it.neverChanges():
		if _, certain := compile.ReadOnly(it.Task); certain && t.Forced {
			return ForReal
		}
	case t.Strict || !it.readsOnly(t) || len(it.Task.RegisteredNames()) == 0:
	case t.Forced && !t.Guarded && (commands[module] || module == "uri"), it.knownReader():
		return ForReal
	}
	return InCheckMode
}
