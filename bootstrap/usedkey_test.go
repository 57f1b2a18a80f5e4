package bootstrap

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// TestLoginKey: the agent is told the key that the host accepted, with either client and however
// many keys were offered first.
func TestLoginKey(t *testing.T) {
	testneed.Programs(t, "ssh")
	l := newLab(t, "process", 2)
	pub, err := os.ReadFile(l.path("keys", "id.pub"))
	if err != nil {
		t.Fatal(err)
	}
	key, _, _, _, err := ssh.ParseAuthorizedKey(pub)
	if err != nil {
		t.Fatal(err)
	}
	stranger := filepath.Join(t.TempDir(), "stranger")
	writeKey(t, stranger, "")
	direct := l.options("h1")
	direct.CommonArgs += " -o IdentityFile=" + stranger
	jump := Options{Host: "h2", CommonArgs: "-F " + l.path("ssh_config") + " -J h1", HomeDir: t.TempDir(), LocalUser: "x"}
	agent := l.options("h1")
	agent.PrivateKeyFile, agent.CommonArgs = "", strings.Replace(agent.CommonArgs, "IdentitiesOnly=yes", "IdentitiesOnly=no -o IdentityFile=none", 1)
	agent.AuthSock = filepath.Join(t.TempDir(), "agent")
	cmd := exec.Command("ssh-agent", "-D", "-a", agent.AuthSock)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	testwait.Until(t, "ssh-add to reach the ssh-agent", func() bool {
		add := exec.Command("ssh-add", "-q", stranger, l.path("keys", "id"))
		add.Env = append(os.Environ(), "SSH_AUTH_SOCK="+agent.AuthSock)
		return add.Run() == nil
	})
	for name, o := range map[string]Options{"a file": direct, "a jump host": jump, "ssh-agent": agent} {
		for _, who := range []string{SSHNative, SSHOpen} {
			t.Run(name+", "+who, func(t *testing.T) {
				o := o
				o.SSH = who
				if who == SSHOpen && o.AuthSock != "" {
					t.Setenv("SSH_AUTH_SOCK", o.AuthSock)
				}
				if got := dial(t, o).loginKey; got != ssh.FingerprintSHA256(key) {
					t.Errorf("got %q, want %s", got, ssh.FingerprintSHA256(key))
				}
			})
		}
	}
}

func TestFingerprintIsReadFromSSHOutput(t *testing.T) {
	const accepts = "debug1: Server accepts key: /home/me/.ssh/id ED25519 SHA256:abc+/1 explicit\r\n"
	for name, c := range map[string]struct{ said, want string }{
		"a key":                       {accepts + "Authenticated to h ([127.0.0.1]:22) using \"publickey\".\r\n", "SHA256:abc+/1"},
		"a password":                  {"Authenticated to h ([127.0.0.1]:22) using \"password\".\r\n", ""},
		"a key, then a password":      {accepts + "Authenticated to h ([127.0.0.1]:22) using \"keyboard-interactive\".\r\n", ""},
		"a jump host alone has a key": {accepts + "Authenticated to j ([127.0.0.1]:22) using \"publickey\".\r\nAuthenticated to h (via proxy) using \"password\".\r\n", ""},
		"a shared connection":         {"debug1: mux_client_request_session: master session id: 2\r\n", ""},
	} {
		if got := usedFingerprint(c.said); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
