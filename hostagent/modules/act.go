package modules

import (
	"errors"

	"volant/hostagent/subtask"
)

// errWouldAct ends a module that is to read only, before it changes anything.
var errWouldAct = errors.New("the module would change the host")

// Act is called before a module changes anything on the host, and before it runs a
// command that is not known to only read. A module of readsFirst that does not call it
// breaks reading ahead: its answer would count for one that changed nothing. The error
// ends the module; a module that goes on all the same gives no result. Call it again
// after reading that may have blocked: it also stops a module that was abandoned meanwhile.
func (e *Env) Act() error {
	if e.abandoned != nil && e.abandoned() {
		return subtask.ErrAbandoned
	}
	if e.ReadOnly {
		e.refused = true
		return errWouldAct
	}
	e.acted = true
	return nil
}

// readsFirst are the native modules that decide by reading and call Env.Act before they
// change anything. Only these are run ahead of their turn.
var readsFirst = map[string]bool{
	"ansible.posix.authorized_key": true, "ansible.posix.mount": true, "ansible.posix.sysctl": true,

	"apt": true, "apt_repository": true, "blockinfile": true, "command": true, "copy": true, "cron": true, "debconf": true,
	"dnf": true, "dnf5": true, "file": true, "find": true, "get_url": true, "getent": true, "group": true, "hostname": true,
	"known_hosts": true, "lineinfile": true, "package_facts": true, "pip": true, "ping": true, "replace": true, "service": true,
	"service_facts": true, "setup": true, "shell": true, "slurp": true, "stat": true, "systemd": true, "systemd_service": true,
	"sysvinit": true, "unarchive": true, "user": true,
}

// systemctlReads are the verbs of systemctl that change nothing.
var systemctlReads = map[string]bool{
	"is-active": true, "is-enabled": true, "list-unit-files": true, "list-units": true, "show": true,
}
