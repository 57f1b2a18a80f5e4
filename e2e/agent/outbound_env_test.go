package agent

import (
	"path/filepath"
	"testing"
	"time"

	"volant/e2e/harness"
)

// An outbound agent's tasks see /etc/environment as a login over SSH does, also after a change.
func TestOutboundAgentEnvironment(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.ProfileLab(t, "ubuntu", 1) // it has curl
	data, command := startRelay(l)
	l.MustExec("h1", "echo T_GONE=1 > /etc/environment; export T_GONE=1; "+command)
	show := []string{"-m", "shell", "-a", `echo "[$T_GONE|$T_A|$T_B|$T_C|$T_D]"`, "all"}
	out, code := throughRelay(l, data, append([]string{"adhoc"}, show...)...)
	l.Want(out, code, 0, "[1||||]")

	l.MustExec("h1", `cat > /etc/environment << 'END'
T_A="a b"
  export T_B='$HOME'
T_C=c#comment
T_D=one\
two
END`)
	const want = "[|a b|$HOME|c|onetwo]"
	out, code = throughRelay(l, data, append([]string{"adhoc"}, show...)...)
	l.Want(out, code, 0, want)
	ansible := filepath.Join(harness.Reference(t), "bin", "ansible")
	out, code = l.Run(time.Minute, ansible, append(show, "-i", l.Inventory(), "-e", "ansible_ssh_args=-C")...)
	l.Want(out, code, 0, want)
}
