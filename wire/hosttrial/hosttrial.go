// Package hosttrial has the messages that `volant agent doctor` exchanges over SSH with
// `volant-agent trial`, which finds out what an agent could do on a host.
package hosttrial

import "volant/wire"

// Mark begins the line that carries a Result.
const Mark = "VOLANT-TRIAL "

// MaxLine bounds a Request or a Root, in bytes.
const MaxLine = 64 << 10

// Request is the line of JSON that `volant-agent trial` reads. The program answers with a
// Result, and then listens until its standard input ends.
type Request struct {
	Port   int          `json:"port,omitempty"`   // as in enrol.Request
	Listen string       `json:"listen,omitempty"` // as in enrol.Request
	Become *wire.Become `json:"become,omitempty"` // how to become root; nil: it is not tried
}

// Result is what the agent's program found out about a host without installing itself. It is part
// of the output of `volant agent doctor --json`, except for Key and Address.
type Result struct {
	// Key, Address and Port tell where the program, or the running agent, accepts handshakes.
	Key     []byte `json:"key,omitempty"`
	Address string `json:"address,omitempty"`
	Port    int    `json:"port,omitempty"`

	Running    string `json:"running,omitempty"`     // the release of the agent that is running
	HomeError  string `json:"home_error,omitempty"`  // why no agent could use the home
	StartError string `json:"start_error,omitempty"` // why a resident agent could not start
	OtherUser  bool   `json:"other_user,omitempty"`  // the running agent has another UID

	Systemd bool   `json:"systemd"`
	Unit    string `json:"unit,omitempty"`    // as in enrol.Reply
	NoUnit  string `json:"no_unit,omitempty"` // one of the NoUnit constants
	Session bool   `json:"session"`           // as in enrol.Reply
	// UnitDisabled says that the unit is installed, but would not start at boot.
	UnitDisabled bool `json:"unit_disabled,omitempty"`
	// OtherLimits says how the resource limits of tasks differ from those of a login.
	OtherLimits string `json:"other_limits,omitempty"`

	VolatileHome bool `json:"volatile_home"` // the home is in memory
	DiskFull     bool `json:"disk_full"`     // as in wire.Hello
	Inotify      bool `json:"inotify"`       // the login user can watch files

	Root        *Root  `json:"root,omitempty"` // nil if the program did not run as root
	BecomeError string `json:"become_error,omitempty"`
	// BecomeWaited says that the become method asked for a password that was not given, or
	// timed out.
	BecomeWaited bool `json:"become_waited,omitempty"`
}

// Root is what the program found out as root.
type Root struct {
	Terminal bool `json:"terminal"` // the become method required one
	Fanotify bool `json:"fanotify"` // the kernel tells who changes /etc
	// ServiceDir is where root could install the program of a lockout guard; "" for nowhere.
	ServiceDir string `json:"service_dir,omitempty"`
}

// Why an agent would have no systemd unit.
const (
	NoUnitSystemd = "no_systemd"
	NoUnitHome    = "unusual_home"
	NoUnitLinger  = "no_lingering"
	NoUnitGroups  = "outdated_groups" // the user's service manager lacks groups of the login
	NoUnitRunning = "running_without" // an agent is running, and has none
	NoUnitPending = "pending"         // it gets one at the next enrollment
)
