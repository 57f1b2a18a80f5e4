package daemon

import (
	"net/netip"
	"strings"

	"volant/hostagent/proc"
	"volant/wire"
)

// withConnection returns a task's environment with the SSH_CONNECTION of its link, if the
// recorded login came to another address or port of the host. The task's own value wins.
func withConnection(env []wire.EnvVar, login []string, sshConnection string) []wire.EnvVar {
	const name = "SSH_CONNECTION"
	recorded, _ := proc.Getenv(login, name)
	if sshConnection == recorded {
		return env
	}
	if server := serverOf(sshConnection); !server.IsValid() || server == serverOf(recorded) {
		return env
	}
	for _, v := range env {
		if v.Name == name {
			return env
		}
	}
	return append([]wire.EnvVar{{Name: name, Value: sshConnection}}, env...)
}

// serverOf returns the host's end of an SSH_CONNECTION, or the zero value if it is malformed.
func serverOf(sshConnection string) netip.AddrPort {
	f := strings.Fields(sshConnection)
	if len(f) != 4 {
		return netip.AddrPort{}
	}
	if strings.Contains(f[2], ":") {
		f[2] = "[" + f[2] + "]"
	}
	server, _ := netip.ParseAddrPort(f[2] + ":" + f[3])
	return server
}
