package actions

import (
	"context"
	"errors"

	"volant/internal/py/value"
)

// ErrAgentless is returned by a Host on which no agent can run. Nothing was sent to it. The action
// then returns so that ansible-core runs the task, or continues through ExecutorHost.
var ErrAgentless = errors.New("no agent can run on this host")

// Elsewhere is a host that no agent serves, such as a switch: ansible-core itself runs tasks
// there, through a connection plugin.
type Elsewhere struct {
	Connection  string      // the plugin
	Host        string      // in the inventory: the delegate of a delegated task
	Delegate    *value.Dict // variables by which a delegate is reached; nil for others
	Environment *value.Dict
	// Keywords are the connection and become options of the task and the command line.
	Keywords *value.Dict
	// SearchPath is where the task's files and templates are looked for.
	SearchPath []string
	// Library and ModuleUtils are the library and module_utils directories of roles and playbooks.
	Library, ModuleUtils []string
	// Direct is set for a local task that the built-in agent would run if this build had one. Like
	// that agent, the executor then passes text of managed hosts to modules.
	Direct bool
	// Call, if set, is one request of a running action to its host. It runs in place of the action.
	Call *value.Dict
	// Async receives the executor's callbacks about a background job, by their names in ansible-core.
	Async func(callback string, res Result)
	// Reset requests a reset of the connection after the task.
	Reset bool
	// Refused is set if the task was stopped because it used text of a managed host on the controller.
	Refused bool
}

// ExecutorHost lets an action continue after ErrAgentless, if its work on the controller must not be repeated.
type ExecutorHost interface {
	// CallExecutor has ansible-core's executor serve the request of an action plugin, or copy a rendered
	// template: then call has copy_args, the file's name, and its content in Base64.
	CallExecutor(ctx context.Context, call *value.Dict) (Result, error)
}
