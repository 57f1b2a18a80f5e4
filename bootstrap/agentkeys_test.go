package bootstrap

import (
	"cmp"
	"crypto/rand"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"

	"volant/internal/testkit/testneed"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

// boundAgent signs only for clients that identify the destination host, as ssh does. Keys added
// with "ssh-add -h" require that.
type boundAgent struct {
	agent.ExtendedAgent
	bound bool
}

func (b *boundAgent) Extension(kind string, _ []byte) ([]byte, error) {
	b.bound = b.bound || kind == "session-bind@openssh.com"
	return []byte{6}, nil // success
}

func (b *boundAgent) SignWithFlags(key ssh.PublicKey, data []byte, flags agent.SignatureFlags) (*ssh.Signature, error) {
	if !b.bound {
		return nil, errors.New("refused")
	}
	return b.ExtendedAgent.SignWithFlags(key, data, flags)
}

// TestAgentKeysLogInAsWithSSH expects keys of an ssh-agent to log in wherever they do with ssh. If a key cannot
// sign, the others are tried.
func TestAgentKeysLogInAsWithSSH(t *testing.T) {
	testneed.Programs(t, "ssh")
	dir := t.TempDir()
	file, locked := filepath.Join(dir, "key"), filepath.Join(dir, "locked")
	writeKey(t, file, "")
	writeKey(t, locked, "secret")
	held := newKey(t)
	signer, err := ssh.NewSignerFromKey(held)
	if err != nil {
		t.Fatal(err)
	}
	cert := &ssh.Certificate{Key: signer.PublicKey(), CertType: ssh.UserCert, ValidPrincipals: []string{"u"}, ValidBefore: ssh.CertTimeInfinity}
	if err := cert.SignCert(rand.Reader, hostKeys()["EC"]); err != nil {
		t.Fatal(err)
	}
	certificate := filepath.Join(dir, "certificate.pub")
	if err := os.WriteFile(certificate, ssh.MarshalAuthorizedKey(cert), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		user  ssh.PublicKey
		args  string
		key   string
		bound bool // the agent signs only for ssh
	}{
		"certificate of a key that only the agent has": {user: cert, args: " -o CertificateFile=" + certificate},
		"key for ssh alone":                            {user: signer.PublicKey(), bound: true},
		"passphrase not known, then another key":       {user: signerOf(t, file).PublicKey(), key: locked, args: " -o IdentityFile=" + file},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := serveLogins(t, tc.user, "ED", nil)
			ring, ok := agent.NewKeyring().(agent.ExtendedAgent)
			if !ok {
				t.Fatal("no agent")
			}
			if err := ring.Add(agent.AddedKey{PrivateKey: held}); err != nil {
				t.Fatal(err)
			}
			o := forServer(t, s, tc.key)
			o.AuthSock = serveEach(t, func() agent.Agent { return &boundAgent{ring, !tc.bound} })
			o.CommonArgs += tc.args + " -o IdentityAgent=" + o.AuthSock
			if err := sshLogin(t, s.port, cmp.Or(tc.key, "none"), "", o.CommonArgs); err != nil {
				t.Fatalf("ssh does not get in: %v", err)
			}
			c := dial(t, o)
			if c.loginKey != ssh.FingerprintSHA256(tc.user) && tc.user != ssh.PublicKey(cert) {
				t.Errorf("logged in with %s", c.loginKey)
			}
		})
	}
}

// TestAddKeysToAgent: the key that logged in goes to the ssh-agent only if ssh_config says so.
func TestAddKeysToAgent(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key")
	writeKey(t, file, "")
	s := serveLogins(t, signerOf(t, file).PublicKey(), "ED", nil)
	for value, want := range map[string]int{"yes": 1, "no": 0, "1h": 1} {
		ring := agent.NewKeyring()
		o := forServer(t, s, file)
		o.AuthSock = serveEach(t, func() agent.Agent { return ring })
		o.CommonArgs += " -o AddKeysToAgent=" + value
		dial(t, o)
		if keys, err := ring.List(); err != nil || len(keys) != want {
			t.Errorf("%s: the agent has %v, %v", value, keys, err)
		}
	}
}

// TestAddressIsNoted: with CheckHostIP, a host's address is added with its name, or alone if the
// name is known, as ssh does.
func TestAddressIsNoted(t *testing.T) {
	key := hostKeys()["ED"].PublicKey()
	line := " " + public(hostKeys()["ED"]) + "\n"
	for before, want := range map[string]string{
		"":                           "h1,192.0.2.1" + line,
		"h1" + line:                  "h1" + line + "192.0.2.1" + line,
		"h1,192.0.2.1" + line:        "h1,192.0.2.1" + line,
		"h1" + line + "192.*" + line: "h1" + line + "192.*" + line,
	} {
		file := filepath.Join(t.TempDir(), "known_hosts")
		if err := os.WriteFile(file, []byte(before), 0o600); err != nil {
			t.Fatal(err)
		}
		c := &hostKeyCheck{s: &settings{hostName: "h1", port: 22, strict: strictNew, checkIP: true, knownHosts: []string{file}}, shared: new(Shared)}
		if err := c.callback("", &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 22}, key); err != nil {
			t.Fatal(err)
		}
		if after, err := os.ReadFile(file); err != nil || string(after) != want {
			t.Errorf("%q became %q, %v", before, after, err)
		}
	}
}
