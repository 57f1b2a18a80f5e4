package plan

import (
	"cmp"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/lang/compile"
	"volant/controller/lang/playbook"
	"volant/internal/py/value"
)

// Trial is how an item fared in the check run of a plan. Package task fills it in.
type Trial struct {
	// The doubts about what the loop, the condition, and the arguments and templates have read.
	Loop, When, Args Doubt
	// Assumed: the condition is false or fails now, and was taken to hold because it is in doubt.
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
	// Changed and Skipped are what the action said, before changed_when.
	Changed, Skipped bool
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
func neverChanges(t *playbook.Task, kw playbook.Keywords) bool {
	readOnly, _ := compile.ReadOnly(t)
	checked, _ := playbook.ToBool(kw.Value(playbook.CheckMode))
	return readOnly && t.Resolved != "" || checked || t.Meta() != "" || actions.Short(t.Resolved) == "async_status"
}

// readsOnly is Entry.ReadsOnly.
func (it *Item) readsOnly() bool {
	if it.short() == "uri" && it.Args != nil {
		return it.isRequest()
	}
	list := it.Task.Keywords.List(playbook.ChangedWhen)
	if len(list) != 1 {
		return false
	}
	changed, ok := playbook.ToBool(list[0])
	return ok && !changed && (!commands[it.short()] || !writes(it.commandLine()))
}

// isRequest reports whether the arguments of uri only ask for a page.
func (it *Item) isRequest() bool {
	method := strings.ToUpper(value.Str(cmp.Or(it.Args.Lookup("method"), "GET")))
	return (method == "GET" || method == "HEAD") && !it.Args.Has("dest")
}

// Decide returns how to run an item whose arguments are rendered.
//
// `check_mode: false` alone never makes a plan change a host. A command runs only if it is declared
// to change nothing, its result is registered, and it has that keyword or is known to only read.
func Decide(it *Item, t *Trial) Mode {
	module := it.short()
	switch {
	case it.Task.Include != playbook.NotInclude:
		recursive := slices.ContainsFunc(it.Task.Includes(), func(outer *playbook.Task) bool { return outer.Pos == it.Task.Pos })
		if t.Args.Level >= Predicted && t.Loop.Level < Predicted || t.When.Or(t.Loop).Level >= Predicted && recursive {
			return NotAtAll
		}
	case module == "pause", t.Async, t.Guarded && t.Plugin:
		return NotAtAll
	case it.onController():
		if t.Assumed && module != "include_vars" {
			return NotAtAll
		}
	case t.Assumed || t.Loop.Or(t.Args).Level >= Predicted:
	case neverChanges(it.Task, it.Keywords):
		if _, certain := compile.ReadOnly(it.Task); certain && t.Forced {
			return ForReal
		}
	case t.Strict || !it.readsOnly() || len(it.Task.RegisteredNames()) == 0:
	case t.Forced && !t.Guarded && (commands[module] || module == "uri"), commands[module] && module != "script" && module != "expect" && onlyReads(it.commandLine()):
		return ForReal
	}
	return InCheckMode
}
