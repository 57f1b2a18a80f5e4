package stopwatch

import "volant/internal/route"

// Kind is what time was spent on.
type Kind uint8

// Kinds of work on a managed host. Their numbers are part of the protocol.
const (
	Agent        Kind = 1 // the agent's work around a module
	Transfer     Kind = 2 // receiving files and Python code
	Module       Kind = 3 // a native module, without its programs
	HostPython   Kind = 4 // checking and starting the interpreter
	PythonModule Kind = 5 // a module that is not native, without its programs
	Program      Kind = 6 // a program that a module waits for
	Undo         Kind = 7 // recording changes
)

// Kinds of work that the controller measures.
const (
	Other Kind = iota + 32
	Load
	Compile
	Include
	Task // variables, arguments and built-in actions
	Template
	Filter
	Test
	Lookup
	Union
	PythonStart
	PythonFilter
	PythonTest
	PythonLookup
	PythonAction
	PythonCallback
	PythonVars
	PythonInventory
	PythonOther
	Connect
	Install
	Network
	ReadAhead
	Become
	Facts
	Agentless
	Pause
	Forks
	Wait // the strategy waits for hosts
	Schedule
	Output
	Finish
)

// OnHost reports whether an agent may report the kind.
func (k Kind) OnHost() bool { return k >= Agent && k <= Undo }

// mayBlock reports whether work of the kind may wait for what Watch.BeginShared measures.
func (k Kind) mayBlock() bool { return k >= Load && k <= Lookup || k == Schedule }

// RootPassword is the reason of a Become item whose worker for root needed a password.
const RootPassword = "password"

// InterpreterCheck is the name of a HostPython item that starts no module.
const InterpreterCheck = "interpreter check"

// ReadsManyHosts is the name of a Template item without a duration. It says that a task has read
// the variables of at least ManyHosts other hosts.
const (
	ReadsManyHosts = "hostvars of many hosts"
	ManyHosts      = 16
)

// Key identifies an item of a profile.
type Key struct {
	Kind   Kind
	Name   string // of the plugin, module or program; may be empty
	Reason string // why a fast path was not taken; may be empty
	// Detour classifies the Reason of a Python module, or of the start of its interpreter.
	Detour route.Detour
}

// FullReason returns Reason as it is shown.
func (k Key) FullReason() string { return k.Detour.Describe(k.Reason) }
