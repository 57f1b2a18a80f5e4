package bootstrap

import "errors"

// ErrNotResident is the cause of a KindStart error if the agent's program runs on the host, but
// could not be started as a resident agent.
var ErrNotResident = errors.New("the agent cannot remain installed on this host")

// ErrNoShell is the cause of an error if Options.Command did not start a shell at the target, for
// example because a container is missing or stopped.
var ErrNoShell = errors.New("the connection program started no shell")

// Lasting returns the error in err's chain that says why no agent can run on a host that accepted
// the login, or nil if the failure may be temporary or has another cause.
func Lasting(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok && (e.Kind == KindArch || e.Kind == KindHome || e.Kind == KindDiskFull || e.Kind == KindExec) {
		return e
	}
	return nil
}
