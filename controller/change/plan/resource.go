package plan

import "cmp"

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

// Resource is one thing on a host that an entry acts on.
type Resource struct {
	Action Action `json:"action"`
	Kind   string `json:"kind"` // such as file, package or command
	Name   string `json:"name"` // a path, a name or a command line
	// Attributes follow the name on its line, as in "0644 root:root".
	Attributes string `json:"attributes,omitempty"`
	// Notes are short remarks, such as "expected; follows a command" or "cannot be undone".
	Notes []string `json:"notes,omitempty"`
	// Details are the lines below it: other arguments, and the diff with its + and - prefixes.
	Details []string `json:"details,omitempty"`
}

// Resources returns what the entry acts on. There is at least one.
func (e *Entry) Resources() []Resource {
	return []Resource{{Action: ActionChange, Kind: e.Task.Module, Name: cmp.Or(e.Item, e.Task.Name)}}
}
