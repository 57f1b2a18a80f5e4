package plan

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"volant/actions"
	"volant/controller/report/record"
	"volant/internal/plural"
)

// Action is what apply does to a resource.
type Action string

// The actions.
const (
	ActionAdd     Action = "add"
	ActionChange  Action = "change"
	ActionRemove  Action = "remove"
	ActionRun     Action = "run"     // a command, a request or a module without check mode
	ActionRestart Action = "restart" // also a reload
	ActionMaybe   Action = "may_change"
	ActionRead    Action = "read"
)

var signs = map[Action]string{
	ActionAdd: "+", ActionChange: "~", ActionRemove: "-", ActionRun: "!", ActionRestart: ">", ActionMaybe: "?", ActionRead: "=", actionFail: "x",
}

// Sign returns the character that stands for the action in a list.
func (a Action) Sign() string { return signs[a] }

// Resource is one thing on a host that an entry acts on. Each of its texts is one printable line.
type Resource struct {
	Action Action `json:"action"`
	Kind   string `json:"kind"` // such as file, package or command
	Name   string `json:"name"` // a path, a name or a command line
	// Attributes follow the name on its line, as in "0644 root:root".
	Attributes string `json:"attributes,omitempty"`
	// OldVersion and NewVersion are those of a package, if the plan fixes them.
	OldVersion string `json:"old_version,omitempty"`
	NewVersion string `json:"new_version,omitempty"`
	// Notes are short remarks, such as "expected; follows a command" or "cannot be undone".
	Notes []string `json:"notes,omitempty"`
	// Details are the lines below it: other arguments, and the diff with its + and - prefixes.
	// The lines of a script or of another text start with "|".
	Details []string `json:"details,omitempty"`
}

// TaskResource is a resource with the task and the hosts of its entry.
type TaskResource struct {
	Resource
	Task  Task     `json:"task"`
	Hosts []string `json:"hosts"`

	hidesPrivate bool // see Entry.HidesPrivate
}

// Resources returns the resources of all entries, in the order of the tasks.
func (r *Report) Resources() []TaskResource {
	list := make([]TaskResource, 0, len(r.Entries))
	for i := range r.Entries {
		e := &r.Entries[i]
		for _, resource := range e.Resources() {
			list = append(list, TaskResource{resource, e.Task, e.Hosts, e.HidesPrivate()})
		}
	}
	return list
}

// AllowsAny reports whether apply allows the task with any arguments. In a plan of 0.3.0, it does
// so for every entry of ClassAtApply.
func (e *Entry) AllowsAny() bool {
	return e.AnyArguments || e.Class == ClassAtApply && e.Check == "" && e.Args == ""
}

// certain reports whether apply makes exactly the change that the diff shows.
func (e *Entry) certain() bool { return e.Class != ClassAtApply && e.Caveat == "" }

// draft is the resource of an entry while it is being described.
type draft struct {
	Resource
	entry      *Entry
	args       arguments // those that the resource does not express yet
	diff       parsedDiff
	attributes []string
	others     []Resource // further resources of the entry
}

// Resources returns what the entry acts on. There is at least one.
func (e *Entry) Resources() []Resource {
	module := actions.Short(e.Task.Module)
	form, written := formOf(module), parseArguments(e.Args)
	d := &draft{Resource: Resource{Action: ActionChange, Kind: form.kind}, entry: e, args: slices.Clone(written), diff: parseDiff(e.Diff)}
	form.describe(d, form.names)
	if d.Name == "" {
		d.Name = strings.TrimSpace("task " + quote(cmp.Or(e.Task.Name, module)))
		d.args.add("item", e.Item)
	}
	d.addKeywords(written)
	d.Notes = append(d.Notes, replacementNote(module, written))
	for _, c := range d.diff.changes {
		d.attributes = append(d.attributes, c.String())
	}
	inline, below := d.args.format()
	d.Attributes = strings.TrimSpace(strings.Join(d.attributes, ", ") + "  " + inline)
	d.Details = slices.Concat(d.Details, below, d.diff.lines)
	list := append([]Resource{d.Resource}, d.others...)
	for i := range list {
		e.qualify(&list[i], form)
	}
	return list
}

// withoutRestarts is an environment that only keeps apt from doing what a plan would not list.
const withoutRestarts = `{"NEEDRESTART_SUSPEND":"1"}`

// addKeywords adds what alters the effect of a task besides its arguments.
func (d *draft) addKeywords(written arguments) {
	e := d.entry
	for _, name := range e.Unknown {
		if written.find(name) < 0 && !slices.Contains([]string{"become_user", "delegate_to", "environment"}, name) {
			d.args.add(name, UnknownValue)
		}
	}
	if e.BecomeUser != "root" {
		d.args.add("become_user", e.BecomeUser)
	}
	d.args.add("delegate_to", e.Delegate)
	if e.Environment != "" && e.Environment != "{}" && e.Environment != withoutRestarts {
		d.args = append(d.args, argument{name: "environment", text: e.Environment, structured: true})
	}
}

// qualify adjusts a resource to how certain the entry is, adds the notes, and makes the texts printable.
func (e *Entry) qualify(r *Resource, f form) {
	found := e.Check == CheckChanged || e.Class == ClassChange || e.Caveat == caveatProvided || e.Caveat == caveatPackage
	intended, caveat := r.Action, e.Caveat
	switch {
	case e.ReadsOnly:
		r.Action = ActionRead
	case e.Check == CheckUnchanged, e.Precaution:
		r.Action = ActionMaybe
	case r.Action == ActionRun:
	case e.Unexpected:
		r.Action = ActionMaybe
	case found:
		if caveat != "" {
			caveat = "expected; " + caveat
		}
	case r.Action == ActionRestart:
	case e.Class == ClassUnevaluated && f.generic:
		r.Action, caveat = ActionRun, cmp.Or(caveat, "not evaluated")
	case e.Class == ClassUnevaluated:
		r.Action, caveat = ActionMaybe, cmp.Or(caveat, "not evaluated")
	default:
		r.Action = ActionMaybe
	}
	if intended == ActionRemove && r.Action != ActionRemove {
		r.Attributes = strings.TrimSpace("absent  " + r.Attributes)
	}
	if e.Times > 1 {
		r.Notes = append(r.Notes, plural.Count(e.Times, "time"))
	}
	if e.AllowsAny() {
		r.Notes = append(r.Notes, "any arguments")
	}
	r.Notes = slices.Concat(r.Notes, []string{caveat}, e.reasons(), e.withheldNotes(), []string{e.versionsNote(), e.removalsNote(), e.undoNote(intended)})
	r.Notes = slices.DeleteFunc(r.Notes, func(note string) bool { return note == "" })
	r.Kind, r.Name, r.Attributes = record.Cell(r.Kind), record.Cell(r.Name), record.Cell(r.Attributes)
	for i, note := range r.Notes {
		r.Notes[i] = record.Cell(note)
	}
}

// reasons returns the sentences of Reason as notes, except one that repeats the caveat.
func (e *Entry) reasons() (notes []string) {
	for sentence := range strings.SplitAfterSeq(strings.TrimPrefix(e.Reason, caveatSentence(e.Caveat)), ". ") {
		sentence = strings.TrimSpace(sentence)
		if sentence == "" {
			continue
		}
		first, size := utf8.DecodeRuneInString(sentence)
		notes = append(notes, strings.TrimSuffix(string(unicode.ToLower(first))+sentence[size:], "."))
	}
	return notes
}
