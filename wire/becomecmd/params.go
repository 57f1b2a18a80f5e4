// Package becomecmd builds the command lines of become methods, as ansible-core does. Agents
// start their workers with them, and controllers use them where only root can install the agent.
package becomecmd

import (
	"time"

	"volant/wire"
)

// Params are the task's become keywords and variables. For empty fields the method's
// defaults in ansible-core apply.
type Params struct {
	Method   string   // "sudo", "su", "doas", ...; "": sudo
	User     string   // "": root
	Exe      string   // become_exe
	Flags    *string  // become_flags; nil: the method's default
	Password string   // never logged, never in argv or environment; "": none
	Chdir    string   // ansible_sudo_chdir
	Prompts  []string // localized_prompts of su, doas and ksu
	// Wrap is wrap_execution of pbrun and pfexec, alternative_method of sudosu.
	Wrap bool
	// Timeout is for a prompt or success; 0: the caller's default.
	Timeout time.Duration
	// Plugin is the command line of a method that is not built in; else nil.
	Plugin *wire.BecomePlugin
}

// ParamsOf converts the become options of a sub-task.
func ParamsOf(b *wire.Become) Params {
	return Params{
		Method: b.Method, User: b.User, Exe: b.Exe, Flags: b.Flags, Password: b.Password, Chdir: b.Chdir, Prompts: b.Prompts,
		Wrap: b.Wrap, Timeout: time.Duration(b.Timeout) * time.Second, Plugin: b.Plugin,
	}
}

// DefaultFlags are the flags of a built-in method where become_flags is not set.
func DefaultFlags(method string) string { return methods[method].flags }
