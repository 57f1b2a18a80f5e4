// Package idle stops Volant's idle processes before a command that they would make fail. userdel and usermod
// refuse to change a user who has a process, umount fails for a file system with an open file, and pgrep
// finds every process. ansible-core leaves no process behind, so with it these commands succeed.
//
// Three kinds of processes wait for work: workers of other users, their Python servers, and the resident
// agents of users who once logged in. Signal ends an idle worker. An idle agent is uninstalled; the next
// login of its user installs it again. Its home stays if it has undo data and the user stays.
package idle

import (
	"context"
	"syscall"
	"time"
)

// Signal ends a worker that was started with WorkerFlag, once it has nothing to do.
const Signal = syscall.SIGUSR1

// WorkerFlag is the argument of workers that understand Signal.
const WorkerFlag = "--ends-on-usr1"

// How long a command waits at most: for workers to end, for agents to be
// uninstalled, and for the last processes of their login.
const (
	workersEnd = 3 * time.Second
	agentsEnd  = 30 * time.Second
	sessionEnd = time.Second
)

// Before ends idle processes that would make the command fail. dir is its working
// directory. For most commands it does nothing, within a microsecond.
func Before(ctx context.Context, argv []string, dir string) { free(ctx, needOf(argv, dir)) }

// BeforeUndo is Before for a command of an undo. It keeps the undo store of a user who is removed,
// because that has what the undo saved as that user.
func BeforeUndo(ctx context.Context, argv []string) {
	n := needOf(argv, "/")
	n.keepsUndo = true
	free(ctx, n)
}

func free(ctx context.Context, n need) {
	if !n.any() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, agentsEnd)
	defer cancel()
	list := processes("/proc")
	if n.users {
		freeUsers(ctx, n, list)
	}
	if n.mounts {
		freeMounts(ctx, n, list)
	}
}
