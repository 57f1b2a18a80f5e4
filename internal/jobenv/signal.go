package jobenv

import "syscall"

// One of these signals precedes the interrupt of a run that has exceeded a limit of its job. Runs
// of earlier releases ignore them.
const (
	TimeoutSignal     = syscall.SIGUSR1
	MaxFailuresSignal = syscall.SIGUSR2
)
