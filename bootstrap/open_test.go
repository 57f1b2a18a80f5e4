package bootstrap

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/bootstrap/knownhosts"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

// forServer logs in to s, whose key is known.
func forServer(t *testing.T, s *loginServer, key string) Options {
	t.Helper()
	file := filepath.Join(t.TempDir(), "known_hosts")
	if err := os.WriteFile(file, []byte(knownhosts.Name("127.0.0.1", s.port)+" "+public(s.keys["ED"])+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	args := "-F none -o UserKnownHostsFile=" + file + " -o GlobalKnownHostsFile=none"
	if key == "" {
		args += " -o IdentityFile=none" // not the default keys in the real home
	}
	return Options{
		Host: "127.0.0.1", Port: s.port, User: "u", PrivateKeyFile: key, HomeDir: accountHome(), LocalUser: "u", Timeout: time.Minute,
		CommonArgs: args,
	}
}

// serveAgent is an ssh-agent with these keys.
func serveAgent(t *testing.T, keys ...any) (socket string) {
	t.Helper()
	ring := agent.NewKeyring()
	for _, k := range keys {
		if err := ring.Add(agent.AddedKey{PrivateKey: k}); err != nil {
			t.Fatal(err)
		}
	}
	return serveEach(t, func() agent.Agent { return ring })
}

// serveEach answers each connection to a socket by an ssh-agent of its own.
func serveEach(t *testing.T, of func() agent.Agent) (socket string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "agent") //nolint:usetesting // a socket needs a short name
	if err != nil {
		t.Fatal(err)
	}
	socket = filepath.Join(dir, "s")
	ln, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close(); _ = os.RemoveAll(dir) })
	go func() { // ends with the listener
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go func() { _ = agent.ServeAgent(of(), c); _ = c.Close() }()
		}
	}()
	return socket
}

func newKey(t *testing.T) ed25519.PrivateKey {
	t.Helper()
	_, k, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// TestAgentKeysAreTriedInOrder: the agent's keys are tried in its order, and a key that is
// given in a variable is the only one.
func TestAgentKeysAreTriedInOrder(t *testing.T) {
	var keys []any
	for range 12 {
		keys = append(keys, newKey(t))
	}
	socket := serveAgent(t, keys...)
	fourth, err := ssh.NewSignerFromKey(keys[3])
	if err != nil {
		t.Fatal(err)
	}
	s := serveLogins(t, fourth.PublicKey(), "ED", nil)
	o := forServer(t, s, "")
	o.AuthSock = socket
	for range 5 {
		s.reset()
		if c, err := Dial(t.Context(), o); err != nil || c.Close() != nil || len(s.offered) != 4 {
			t.Errorf("%v after %d keys", err, len(s.offered))
		}
	}
	file := filepath.Join(t.TempDir(), "key")
	writeKey(t, file, "")
	given := signerOf(t, file)
	s = serveLogins(t, given.PublicKey(), "ED", nil)
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, way := range []string{SSHNative, SSHOpen} {
		if way == SSHOpen {
			testneed.Programs(t, "ssh")
		}
		o = forServer(t, s, "")
		o.AuthSock, o.PrivateKey, o.SSH = socket, string(text), way
		c, err := Dial(t.Context(), o)
		if err != nil || c.Close() != nil || len(s.offered) != 1 {
			t.Errorf("%s: %v after %d keys", way, err, len(s.offered))
		}
	}
}

// TestSharedConnection: a connection that the user shares is used, also where no
// other login works, and it is never ended.
func TestSharedConnection(t *testing.T) {
	testneed.Programs(t, "ssh")
	dir, err := os.MkdirTemp("", "cm") //nolint:usetesting // a socket needs a short name
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	key := filepath.Join(dir, "key")
	writeKey(t, key, "")
	s := serveLogins(t, signerOf(t, key).PublicKey(), "ED", nil)
	o := forServer(t, s, key)
	control := filepath.Join(dir, "%r-%p")
	words := append(strings.Fields(o.CommonArgs), "-i", key, "-l", "u", "-p", fmt.Sprint(s.port), "-o", "ControlPath="+control)
	alive := func() bool { return exec.Command("ssh", append(words, "-O", "check", "127.0.0.1")...).Run() == nil }
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	master := inSession(ctx, append(append([]string{"ssh"}, words...), "-MN", "127.0.0.1"))
	if err := master.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { cancel(); _ = master.Wait() }()
	testwait.Until(t, "the user's shared connection", alive)
	o.PrivateKeyFile, o.ExtraArgs = "", "-o IdentityFile=none"
	for name, args := range map[string]string{
		"as it is":        " -o ControlPath=" + control,
		"with a master":   " -o ControlMaster=auto -o ControlPersist=60s -o ControlPath=" + control,
		"always a master": " -o ControlMaster=yes -S " + control,
	} {
		o := o
		o.SSHArgs = args
		c, err := Dial(t.Context(), o)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if _, err := c.Run(t.Context(), "true", nil); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if err := c.Close(); err != nil || !alive() {
			t.Errorf("%s: the user's connection has ended (%v)", name, err)
		}
	}
	o.SSHArgs, o.PrivateKeyFile, o.SSH = " -o ControlPath="+control+"x", key, SSHOpen // one that is not there
	if c, err := Dial(t.Context(), o); err != nil || c.Close() != nil || !alive() {
		t.Errorf("another path: %v", err)
	}
	if _, err := os.Stat(filepath.Join(dir, fmt.Sprintf("u-%dx", s.port))); err == nil {
		t.Error("a connection was left at the user's path")
	}
}

// TestLongTemporaryDirectory: the names of ssh's sockets stay short.
func TestLongTemporaryDirectory(t *testing.T) {
	testneed.Programs(t, "ssh")
	key := filepath.Join(t.TempDir(), "key")
	writeKey(t, key, "")
	s := serveLogins(t, signerOf(t, key).PublicKey(), "ED", nil)
	o := open(forServer(t, s, key))
	long := filepath.Join(t.TempDir(), strings.Repeat("long", 30))
	if err := os.MkdirAll(long, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", long)
	c := dial(t, o)
	if _, err := c.Run(t.Context(), "true", nil); err != nil {
		t.Error(err)
	}
}

// TestPINIsNotSentToHost: a smart card's PIN is never sent to a host.
func TestPINIsNotSentToHost(t *testing.T) {
	s := serveLogins(t, nil, "ED", nil)
	for _, way := range []string{SSHAuto, SSHNative} {
		o := forServer(t, s, "")
		o.PKCS11Provider, o.Password, o.SSH = "/nosuch/provider.so", "1234", way
		if c, err := Dial(t.Context(), o); err == nil {
			t.Error("logged in", c.Close())
		}
		s.mu.Lock()
		if len(s.passwords) > 0 {
			t.Errorf("%s: the host got %q", way, s.passwords)
		}
		s.mu.Unlock()
	}
	for prompt, want := range map[string]string{
		"Enter PIN for 'card': ": "1234", "u@h's password: ": "", "Password: ": "", "Enter passphrase for key '/k': ": "",
	} {
		q := &secrets{o: Options{Password: "1234", PKCS11Provider: "/p.so"}, answer: map[string]int{}}
		if got, _ := q.of(prompt); got != want {
			t.Errorf("%q: %q", prompt, got)
		}
		q = &secrets{o: Options{Password: "login", Passphrase: "phrase"}, answer: map[string]int{}}
		if got, _ := q.of(prompt); strings.Contains(prompt, "PIN") && got != "" {
			t.Errorf("%q without a card: %q", prompt, got)
		}
	}
}

// TestUnsupportedKeysUseSSH: a key that only the ssh program can use is left to it, after those that the
// built-in client supports.
func TestUnsupportedKeysUseSSH(t *testing.T) {
	dir := t.TempDir()
	plain, fido := filepath.Join(dir, "id_ed25519"), filepath.Join(dir, "id_ed25519_sk")
	writeKey(t, plain, "")
	head := struct {
		Cipher, KDF, Options string
		Count                uint32
		Public               []byte
	}{"none", "none", "", 1, ssh.Marshal(struct{ Type, Key, App string }{ssh.KeyAlgoSKED25519, "x", "ssh:"})}
	writePEM(t, fido, "OPENSSH PRIVATE KEY", append([]byte("openssh-key-v1\x00"), ssh.Marshal(head)...))
	for name, tc := range map[string]struct {
		files, password string
		beyond          bool
		later           bool
	}{
		"plain":              {files: plain},
		"FIDO":               {files: fido, beyond: true},
		"both":               {files: plain + " " + fido, later: true},
		"both, and password": {files: fido + " " + plain, password: "x", beyond: true},
		"absent":             {files: filepath.Join(dir, "none")},
	} {
		args := "-F none"
		for f := range strings.FieldsSeq(tc.files) {
			args += " -i " + f
		}
		r, err := findRoute(t.Context(), Options{Host: "h", HomeDir: dir, Password: tc.password, CommonArgs: args, Shared: new(Shared)}, 0)
		if err != nil || (r.beyond != "") != tc.beyond || (r.s.otherKey != "") != tc.later {
			t.Errorf("%s: %v, %q, %q", name, err, r.beyond, r.s.otherKey)
		}
		if tc.later && r.better(&Error{Kind: KindAuth}) == "" {
			t.Errorf("%s: a refusal is the last word", name)
		}
	}
}

// TestHardenedServerUsesSSH: algorithms that the built-in client lacks are left to the ssh program.
func TestHardenedServerUsesSSH(t *testing.T) {
	r := &route{s: &settings{}}
	if r.better(fmt.Errorf("x: %w", &ssh.AlgorithmNegotiationError{})) == "" || r.better(errors.New("x")) != "" || r.better(nil) != "" {
		t.Error("only a missing algorithm is a reason to ask the ssh program")
	}
}
