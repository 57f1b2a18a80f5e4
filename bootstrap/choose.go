package bootstrap

import (
	"cmp"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/bootstrap/sshconfig"
	"volant/internal/py/shlex"
)

// Who logs in over SSH: Options.SSH.
const (
	SSHAuto   = "auto"    // our own client, or the system's ssh where something is asked for that only that has
	SSHNative = "native"  // our own client
	SSHOpen   = "openssh" // the system's ssh
)

// KnownSSH says whether s is a value of Options.SSH.
func KnownSSH(s string) bool {
	return s == "" || s == SSHAuto || s == SSHNative || s == SSHOpen
}

// lacking names what of the answer the built-in client must not go without; "" for nothing.
func lacking(a *sshconfig.Answer, s *settings) string {
	if name, optional := a.Selecting(); !optional {
		return name
	}
	if a.On("bindaddress") && net.ParseIP(s.bind) == nil {
		return "a host name in BindAddress"
	}
	return ""
}

// refusedKeyword returns the error for a keyword with which no task could run, or nil. Another
// program than ssh may give the options another meaning.
func refusedKeyword(o Options, a *sshconfig.Answer) error {
	name := a.Refused(o.jump)
	if name == "" || otherProgram(o) {
		return nil
	}
	return fmt.Errorf("no task can run on %s with the ssh option %s", o.Host, name)
}

// beyond names what of the answer only the ssh program does; "" for nothing.
func beyond(o Options, a *sshconfig.Answer, s *settings) string {
	if otherProgram(o) {
		return "ansible_ssh_executable"
	}
	selecting, _ := a.Selecting()
	if name := cmp.Or(lacking(a, s), selecting); name != "" {
		return name
	}
	if a.On("gssapikeyexchange") && o.Kerberos {
		return "GSSAPIKeyExchange"
	}
	// Distributions turn it on for everybody: it counts for those who have a ticket.
	if a.On("gssapiauthentication") && (o.Kerberos || gssapiArgument(o)) {
		return "GSSAPIAuthentication"
	}
	if a.Asked("updatehostkeys") {
		return "UpdateHostKeys"
	}
	if k := s.offer.missing(); k != "" {
		return k
	}
	if !o.Unshared && s.sharedLive() {
		return "a shared connection (ControlPath)"
	}
	return unsupportedKey(s)
}

// otherProgram reports whether ansible_ssh_executable names something other than the ssh of PATH.
func otherProgram(o Options) bool {
	return o.Executable != "" && filepath.Base(o.Executable) != "ssh" || strings.Contains(o.Executable, "/") && !samePath(o.Executable)
}

// gssapiArgument says whether the login's own arguments ask for GSSAPI.
func gssapiArgument(o Options) bool {
	var c sshconfig.Command
	for _, text := range []string{o.SSHArgs, o.CommonArgs, o.ExtraArgs} {
		words, _ := shlex.Split(text) // arguments has refused what does not parse
		_ = c.Parse(words)
	}
	return slices.Contains(c.Options, [2]string{"gssapiauthentication", "yes"})
}

// sharedLive says whether somebody already holds a connection that ssh would use.
func (s *settings) sharedLive() bool {
	if s.controlPath == "" {
		return false
	}
	c, err := net.DialTimeout("unix", s.controlPath, time.Second)
	if err != nil {
		return false
	}
	_ = c.Close()
	return true
}

// samePath says whether an executable given by its path is the ssh of PATH.
func samePath(file string) bool {
	p, err := exec.LookPath("ssh")
	return err == nil && p == file
}
