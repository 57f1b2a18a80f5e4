//go:build linux && !portable

package plugins

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// inheritedState describes what children inherit and /proc does not show: the session keyring, in
// which Kerberos and keyctl keep credentials, and the I/O priority. An error is a state, too.
func inheritedState() (state string, supported bool) {
	const whoProcess = 1
	keyring, err := unix.KeyctlGetKeyringID(unix.KEY_SPEC_SESSION_KEYRING, false)
	priority, _, errno := unix.Syscall(unix.SYS_IOPRIO_GET, whoProcess, 0, 0)
	return fmt.Sprintln(keyring, err, priority, errno), true
}
