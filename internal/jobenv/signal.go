package jobenv

import "syscall"

// OverLimitSignal precedes the interrupt of a run that has exceeded the timeout or stop_above of
// its job. Runs of earlier releases ignore it.
const OverLimitSignal = syscall.SIGUSR1
