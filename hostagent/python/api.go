// Package python runs ansible-core's Python modules, each in a new process or in a fork of a warm server. The
// server is used for new-style modules if the shell and the interpreter are known to add nothing. The package
// also finds the interpreter and converts a module's output into its result, as ansible-core does.
package python

import (
	"cmp"
	"time"

	"volant/hostagent/proc"
	"volant/internal/py/value"
)

// Style numbers are those of controller/project/union, as they travel in a Task.
const (
	StylePython   = 1
	StyleJSONArgs = 2
	StyleWantJSON = 3
	StyleBinary   = 4
	StyleOld      = 5
)

// Request is one run of a Python (or other non-native) module.
type Request struct {
	Name        string      // as the task wrote it, for temporary names and messages
	FQN         string      // dotted name it runs under, "ansible.modules.copy"
	File        string      // its path within ExtraDir
	Style       int         // one of the Style constants
	Args        *value.Dict // arguments including the _ansible_* ones, see InternalArgs
	Interpreter string      // "/usr/bin/python3", found or configured; for other shebangs the override, if any
	BaseDir     string      // where the core's module_utils is laid out
	BaseHash    string      // names BaseDir's content: with Interpreter the key of the server
	ExtraDir    string      // where the module's own files are laid out
	Environ     []string    // KEY=VALUE, complete
	Launch      proc.Launch // how a new process gets Environ; zero: /bin/sh has it already
	NewProcess  bool        // use no server
	Cwd         string      // empty: home directory
	Umask       int         // -1: unchanged
	TempDir     string      // the sub-task's staging directory, for arguments files
	MaxOutput   int64       // bytes of stdout and of stderr kept; 0: 64 MiB
	MaxMemory   int64       // bytes of address space a child may have; 0: unlimited
	MaxFiles    int64       // files a warm server's child may have open, as far as the host allows; 0: unchanged
	Logged      bool        // the host's log has the line that a module leaves when it begins
	Secrets     []string    // what a module of StylePython does not write to the host's log, the longest first
	Registered  []string    // what such a module masks with ansible.module_utils.secrets
	Censor      bool        // remove no_log values from the result of such a module, as before ansible-core 2.22
	Core        string      // version of the ansible-core that the module is from; empty: unknown
	Profile     string      // see wire.Python
	Extensions  string      // see wire.Python; they need NewProcess
	Replay      *Replay     // for a module of StylePython; may be nil

	replay *replayRequest // set by Pool.Run
}

func (r *Request) profile() string { return cmp.Or(r.Profile, "legacy") }

// Output is what a module's process left behind.
type Output struct {
	Stdout, Stderr []byte
	RC             int
	Truncated      bool          // one of the streams was longer than MaxOutput
	Work           time.Duration // from fork to end
	Cold           bool          // a server had to be started first
	Why            string        // why a new-style module ran in a new process although Request.NewProcess was false
	NoInterpreter  bool          // the shell or a wrapper found no interpreter, so the module did not run
	Unsupported    string        // why ansible-core's code could not be imported, if that is due to the version of Python

	imports   int  // see event
	preloaded bool // it ran in a server of its own
}
