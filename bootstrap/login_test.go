package bootstrap

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"volant/bootstrap/knownhosts"
	"volant/internal/testkit/testneed"

	"golang.org/x/crypto/ssh"
)

// loginServer is an SSH server in this process that records the credentials it receives.
type loginServer struct {
	port int
	keys map[string]ssh.Signer // host keys by type

	keptAlive atomic.Bool // a request of ServerAliveInterval has come

	mu        sync.Mutex // guards what follows
	passwords []string
	users     []string
	offered   []string // fingerprints of the keys that were tried
	agent     bool     // an ssh-agent was offered
}

func (s *loginServer) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.passwords, s.users, s.offered, s.agent = nil, nil, nil, false
}

// hostKeys are generated once, because RSA is slow.
var hostKeys = sync.OnceValue(func() map[string]ssh.Signer {
	r, err1 := rsa.GenerateKey(rand.Reader, 2048)
	_, e, err2 := ed25519.GenerateKey(rand.Reader)
	c, err3 := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err := errors.Join(err1, err2, err3); err != nil {
		panic(err)
	}
	keys := map[string]ssh.Signer{}
	for name, k := range map[string]any{"RSA": r, "ED": e, "EC": c} {
		s, err := ssh.NewSignerFromKey(k)
		if err != nil {
			panic(err)
		}
		keys[name] = s
	}
	return keys
})

// serveLogins starts a server with these host keys. It takes the given user key,
// and the password "right".
func serveLogins(t *testing.T, user ssh.PublicKey, types string, change func(*ssh.ServerConfig)) *loginServer {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &loginServer{port: ln.Addr().(*net.TCPAddr).Port, keys: hostKeys()}
	config := &ssh.ServerConfig{
		MaxAuthTries: 6,
		PasswordCallback: func(c ssh.ConnMetadata, password []byte) (*ssh.Permissions, error) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.passwords = append(s.passwords, string(password))
			if string(password) != "right" {
				return nil, errors.New("wrong")
			}
			return nil, nil
		},
		PublicKeyCallback: func(c ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.users = append(s.users, c.User())
			if f := ssh.FingerprintSHA256(key); !slices.Contains(s.offered, f) {
				s.offered = append(s.offered, f)
			}
			if user == nil || !bytes.Equal(key.Marshal(), user.Marshal()) {
				return nil, errors.New("unknown")
			}
			return nil, nil
		},
	}
	for k := range strings.FieldsSeq(types) {
		config.AddHostKey(s.keys[k])
	}
	if change != nil {
		change(config)
	}
	var open sync.WaitGroup
	t.Cleanup(func() { _ = ln.Close(); open.Wait() })
	open.Go(func() { // ends with the listener
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			open.Go(func() { s.serve(c, config) }) // ends with the connection
		}
	})
	return s
}

func (s *loginServer) serve(c net.Conn, config *ssh.ServerConfig) {
	defer func() { _ = c.Close() }()
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	conn, channels, requests, err := ssh.NewServerConn(c, config)
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	go func() { // ends with the connection
		for r := range requests {
			if r.Type == "keepalive@openssh.com" {
				s.keptAlive.Store(true)
			}
			_ = r.Reply(false, nil)
		}
	}()
	for ch := range channels {
		channel, requests, err := ch.Accept()
		if err != nil {
			return
		}
		for r := range requests {
			if r.Type == "auth-agent-req@openssh.com" {
				s.mu.Lock()
				s.agent = true
				s.mu.Unlock()
			}
			if r.WantReply {
				_ = r.Reply(true, nil)
			}
			if r.Type == "exec" {
				_, _ = channel.SendRequest("exit-status", false, []byte{0, 0, 0, 0})
				_ = channel.Close()
			}
		}
	}
}

// outcome is the result of a login, and the credentials that the host received.
type outcome struct {
	In        bool   `json:"in"`
	Passwords string `json:"passwords,omitempty"`
	Noted     string `json:"noted,omitempty"` // what was added to known_hosts
}

var record = flag.Bool("record", false, "log in with the installed ssh and rewrite "+outcomesFile)

// outcomesFile holds what OpenSSH 10.5 did in the cases of TestLogin. It is recorded so that the
// test does not depend on the version or the build options of the installed ssh.
const outcomesFile = "testdata/logins.json"

// recordedOutcomes reads outcomesFile. With -record, the map is written back when t ends.
func recordedOutcomes(t *testing.T) map[string]outcome {
	t.Helper()
	outcomes := map[string]outcome{}
	if *record {
		t.Cleanup(func() {
			text, err := json.MarshalIndent(outcomes, "", "  ")
			if err := errors.Join(err, os.WriteFile(outcomesFile, append(text, '\n'), 0o600)); err != nil {
				t.Error(err)
			}
		})
		return outcomes
	}
	text, err := os.ReadFile(outcomesFile)
	if err := errors.Join(err, json.Unmarshal(text, &outcomes)); err != nil {
		t.Fatal(err)
	}
	return outcomes
}

// TestLogin: the built-in client logs in, sends credentials and adds host keys exactly when ssh does.
//
// In known_hosts NAME is the host's name and port, and RSA, ED and EC are its keys; OTHER is another key.
func TestLogin(t *testing.T) {
	testneed.Programs(t, "ssh")
	outcomes := recordedOutcomes(t)
	dir := t.TempDir()
	key := filepath.Join(dir, "key")
	writeKey(t, key, "")
	signer := signerOf(t, key)
	authority := hostKeys()["RSA"]
	_, stranger, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	other, err := ssh.NewSignerFromKey(stranger)
	if err != nil {
		t.Fatal(err)
	}
	certify := func(principal string, kind uint32) func(*ssh.ServerConfig) {
		return func(c *ssh.ServerConfig) {
			cert := &ssh.Certificate{Key: hostKeys()["ED"].PublicKey(), CertType: kind, ValidPrincipals: []string{principal}, ValidBefore: ssh.CertTimeInfinity}
			if err := cert.SignCert(rand.Reader, authority); err != nil {
				t.Fatal(err)
			}
			s, err := ssh.NewCertSigner(cert, hostKeys()["ED"])
			if err != nil {
				t.Fatal(err)
			}
			c.AddHostKey(s)
		}
	}
	const yes, no, anew = "-o StrictHostKeyChecking=yes", "-o StrictHostKeyChecking=no", "-o StrictHostKeyChecking=accept-new"
	const byAddress = " -o HostName=localhost -o AddressFamily=inet -o CheckHostIP=yes"
	for name, tc := range map[string]struct {
		types  string // host keys of the server; "": ED
		known  string
		args   string
		noKey  bool // the server takes the password alone
		server func(*ssh.ServerConfig)
	}{
		"known":                             {known: "NAME ED", args: yes},
		"unknown":                           {args: yes},
		"unknown, asked":                    {},
		"unknown, accepted":                 {args: anew},
		"unknown, accepted and hashed":      {args: anew + " -o HashKnownHosts=yes"},
		"unknown, not checked":              {args: no, noKey: true},
		"changed":                           {known: "NAME OTHER", args: anew},
		"changed, not checked":              {known: "NAME OTHER", args: no},
		"changed, not checked, by password": {known: "NAME OTHER", args: no, noKey: true},
		"revoked":                           {known: "NAME ED\n@revoked * ED", args: yes},
		"revoked, not checked":              {known: "NAME ED\n@revoked * ED", args: no},
		"revoked, not checked, by password": {known: "NAME ED\n@revoked NAME ED", args: no, noKey: true},
		"known by password":                 {known: "NAME ED", args: yes, noKey: true},
		"another type is known":             {known: "NAME RSA", args: anew},
		"another type is known, unchecked":  {known: "NAME RSA", args: no},
		"the known type of several":         {types: "RSA ED EC", known: "NAME EC", args: yes},
		"RSA of several":                    {types: "RSA ED EC", known: "NAME RSA", args: yes},
		"one of two known":                  {known: "NAME OTHER\nNAME ED", args: yes},
		"by the name without port":          {known: "127.0.0.1 ED", args: yes},
		"other key without port":            {known: "127.0.0.1 OTHER", args: yes},
		"other key without port, accepted":  {known: "127.0.0.1 OTHER", args: anew},
		"alias":                             {known: "Some-Name ED", args: yes + " -o HostKeyAlias=some-NAME"},
		"pattern":                           {known: "[127.*]:* ED", args: yes},
		"pattern, negated":                  {known: "*,!NAME,!127.0.0.1 ED", args: yes},
		"no entries between":                {known: "# x\n\nnonsense\nNAME ssh-ed25519 AAAA\n@nothing NAME ED\n  NAME\tED comment", args: yes},
		"last line without end":             {known: "other ED", args: anew},
		"loopback is trusted":               {args: yes + " -o NoHostAuthenticationForLocalhost=yes"},
		"loopback is trusted, changed":      {known: "NAME OTHER", args: yes + " -o NoHostAuthenticationForLocalhost=yes", noKey: true},
		"address of a new host":             {args: anew + byAddress},
		"address of a known host":           {known: "[localhost]:* ED", args: yes + byAddress},
		"address of another host":           {known: "[localhost]:* ED\nNAME OTHER", args: yes + byAddress},
		"certificate":                       {known: "@cert-authority * RSA", args: yes, server: certify("127.0.0.1", ssh.HostCert)},
		"certificate of another host":       {known: "@cert-authority * RSA", args: yes, server: certify("elsewhere", ssh.HostCert)},
		"certificate for users":             {known: "@cert-authority * RSA", args: yes, server: certify("127.0.0.1", ssh.UserCert)},
		"certificate of nobody":             {known: "NAME ED", args: yes, server: certify("127.0.0.1", ssh.HostCert)},
		"authority, but no certificate":     {known: "@cert-authority * RSA", args: anew},
		"authority is revoked":              {known: "@cert-authority * RSA\n@revoked * RSA", args: yes, server: certify("127.0.0.1", ssh.HostCert)},
		"only RSA is wanted":                {types: "ED EC", known: "NAME ED", args: yes + " -o HostKeyAlgorithms=rsa-sha2-256"},
		"RSA is too short":                  {types: "RSA", known: "NAME RSA", args: yes + " -o RequiredRSASize=3072"},
		"no keys":                           {known: "NAME ED", args: yes + " -o PubkeyAuthentication=no"},
		"keys of another type":              {known: "NAME ED", args: yes + " -o PubkeyAcceptedAlgorithms=rsa-sha2-512"},
		"batch mode":                        {known: "NAME ED", args: yes + " -o BatchMode=yes", noKey: true},
		"no passwords":                      {known: "NAME ED", args: yes + " -o PasswordAuthentication=no", noKey: true},
		"no such key exchange":              {known: "NAME ED", args: yes + " -o KexAlgorithms=diffie-hellman-group14-sha1", server: func(c *ssh.ServerConfig) { c.KeyExchanges = []string{ssh.KeyExchangeCurve25519} }},
		"passwords first":                   {known: "NAME ED", args: yes + " -o PreferredAuthentications=password,publickey"},
		"only passwords, changed":           {known: "NAME OTHER", args: no + " -o PreferredAuthentications=password"},
		"passwords first, changed":          {known: "NAME OTHER", args: no + " -o PreferredAuthentications=password,publickey"},
		"group exchange": {known: "NAME ED", args: yes, server: func(c *ssh.ServerConfig) {
			c.KeyExchanges = []string{ssh.KeyExchangeDH16SHA512}
		}},
		"weak exchange": {known: "NAME ED", args: yes, server: func(c *ssh.ServerConfig) {
			c.KeyExchanges = []string{ssh.InsecureKeyExchangeDH1SHA1}
		}},
		"weak exchange, asked for": {known: "NAME ED", args: yes + " -o KexAlgorithms=+diffie-hellman-group1-sha1", server: func(c *ssh.ServerConfig) {
			c.KeyExchanges = []string{ssh.InsecureKeyExchangeDH1SHA1}
		}},
		"old cipher, asked for": {known: "NAME ED", args: yes + " -c aes128-cbc", server: func(c *ssh.ServerConfig) {
			c.Ciphers = []string{ssh.InsecureCipherAES128CBC}
		}},
		"no MAC in common": {known: "NAME ED", args: yes + " -c aes128-ctr -m hmac-sha2-256", server: func(c *ssh.ServerConfig) {
			c.MACs = []string{ssh.HMACSHA512}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if !*record {
				t.Parallel()
			}
			user := signer.PublicKey()
			if tc.noKey {
				user = nil
			}
			if tc.types == "" {
				tc.types = "ED"
			}
			s := serveLogins(t, user, tc.types, tc.server)
			at := knownhosts.Name("127.0.0.1", s.port)
			// One pass, because the Base64 of a random key can contain a placeholder.
			placeholders := []string{"NAME", at, "OTHER", public(other)}
			for k, v := range s.keys {
				placeholders = append(placeholders, k, public(v))
			}
			text := strings.NewReplacer(placeholders...).Replace(tc.known)
			file := filepath.Join(t.TempDir(), "known_hosts")
			args := fmt.Sprintf("-F none -o UserKnownHostsFile=%s -o GlobalKnownHostsFile=none %s", file, tc.args)
			attempt := func(login func() error) outcome {
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				s.reset()
				err := login()
				after, rerr := os.ReadFile(file)
				if rerr != nil {
					t.Fatal(rerr)
				}
				noted := strings.TrimSpace(strings.TrimPrefix(string(after), text))
				if strings.Contains(noted, "|1|") { // the salt differs
					noted = "hashed"
				}
				noted = strings.NewReplacer(public(s.keys["ED"]), "ED", fmt.Sprintf("]:%d", s.port), "]:PORT").Replace(noted)
				s.mu.Lock()
				defer s.mu.Unlock()
				return outcome{err == nil, strings.Join(s.passwords, " "), noted}
			}
			if *record {
				outcomes[name] = attempt(func() error { return sshLogin(t, s.port, key, "right", args) })
			}
			want, ok := outcomes[name]
			if !ok {
				t.Fatalf("expected an entry in %s; run the test with -record", outcomesFile)
			}
			// Options are read by sshconfig for a foreign home, and by ssh -G for the account's.
			homes := map[string]string{"sshconfig": t.TempDir()}
			if !strings.Contains(name, "exchange") { // which ones ssh -G knows depends on its build
				homes["ssh -G"] = accountHome()
			}
			for reader, home := range homes {
				got := attempt(func() error {
					c, err := Dial(t.Context(), Options{
						Host: "127.0.0.1", Port: s.port, User: "u", PrivateKeyFile: key, Password: "right", HomeDir: home,
						LocalUser: "u", CommonArgs: args, SSH: SSHNative,
					})
					if err != nil {
						t.Log(err)
						return err
					}
					return c.Close()
				})
				if got != want {
					t.Errorf("options read by %s: got %+v, expected %+v", reader, got, want)
				}
			}
		})
	}
}

// public is a key as it stands in known_hosts.
func public(s ssh.Signer) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(s.PublicKey())))
}

func signerOf(t *testing.T, file string) ssh.Signer {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	s, err := ssh.ParsePrivateKey(b)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// sshLogin logs in with the ssh program, as ansible-core calls it.
func sshLogin(t *testing.T, port int, key, password, args string, more ...string) error {
	t.Helper()
	dir := t.TempDir()
	askpass := filepath.Join(dir, "askpass")
	script := "#!/bin/sh\ncase \"$1\" in *assword*) echo '" + password + "';; *) exit 1;; esac\n"
	if err := os.WriteFile(askpass, []byte(script), 0o700); err != nil { //nolint:gosec // a program
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	words := append([]string{"ssh", "-o", fmt.Sprintf("Port=%d", port), "-o", "IdentityFile=" + key, "-o", "User=u", "-o", "NumberOfPasswordPrompts=1"}, strings.Fields(args)...)
	cmd := inSession(ctx, append(append(words, more...), "127.0.0.1", ":"))
	cmd.Env = append(os.Environ(), "SSH_ASKPASS="+askpass, "SSH_ASKPASS_REQUIRE=force", "DISPLAY=:0", "SSH_AUTH_SOCK=")
	out, err := cmd.CombinedOutput()
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		t.Logf("ssh: %v\n%s", err, out)
		return err
	}
	return nil
}

// TestAgentOfChangedHost: a host whose key has changed gets no ssh-agent, with either client.
func TestAgentOfChangedHost(t *testing.T) {
	testneed.Programs(t, "ssh")
	key := filepath.Join(t.TempDir(), "key")
	writeKey(t, key, "")
	s := serveLogins(t, signerOf(t, key).PublicKey(), "ED", nil)
	socket := serveAgent(t)
	for _, way := range []string{SSHNative, SSHOpen} {
		for _, changed := range []bool{false, true} {
			o := forServer(t, s, key)
			o.AuthSock, o.SSH = socket, way
			o.CommonArgs += " -o ForwardAgent=" + socket + " -o StrictHostKeyChecking=no"
			if changed {
				file := filepath.Join(t.TempDir(), "known_hosts")
				if err := os.WriteFile(file, []byte(knownhosts.Name("127.0.0.1", s.port)+" "+public(signerOf(t, key))+"\n"), 0o600); err != nil {
					t.Fatal(err)
				}
				o.CommonArgs = "-o UserKnownHostsFile=" + file + " " + o.CommonArgs
			}
			s.reset()
			c := dial(t, o)
			_, _, _ = c.Forward(t.Context()) // the server only notes that it was offered one
			s.mu.Lock()
			if s.agent == changed {
				t.Errorf("%s, changed %v: an agent was offered: %v", way, changed, s.agent)
			}
			s.mu.Unlock()
		}
	}
}

// relay joins its standard input and output to a port of this machine.
func relay(port string) int {
	c, err := net.Dial("tcp", "127.0.0.1:"+port)
	if err != nil {
		return 1
	}
	go func() { _, _ = io.Copy(c, os.Stdin); _ = c.Close() }() // ends with the login
	_, _ = io.Copy(os.Stdout, c)
	return 0
}

// TestProxyCommandRunsInShell: the user's shell runs the rest of the line, including quotes, and its output is
// in the error message.
func TestProxyCommandRunsInShell(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key")
	writeKey(t, key, "")
	s := serveLogins(t, signerOf(t, key).PublicKey(), "ED", nil)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	shell := filepath.Join(t.TempDir(), "shell")
	if err := os.WriteFile(shell, []byte("#!/bin/sh\nMINE=1 exec /bin/sh \"$@\"\n"), 0o700); err != nil { //nolint:gosec // a program
		t.Fatal(err)
	}
	for name, tc := range map[string]struct{ command, want string }{
		"ends in a quote": {`sh -c "test -n \"$MINE\" && ` + fmt.Sprintf("%s relay %d", self, s.port) + `"`, ""},
		"fails":           {`sh -c "echo 'no such instance %n' >&2; exit 1"`, "no such instance 127.0.0.1"},
	} {
		t.Run(name, func(t *testing.T) {
			o := forServer(t, s, key)
			o.Getenv = func(name string) (string, bool) { return shell, name == "SHELL" }
			file := filepath.Join(t.TempDir(), "config")
			if err := os.WriteFile(file, []byte("Host *\n ProxyCommand "+tc.command+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			o.CommonArgs = strings.Replace(o.CommonArgs, "-F none", "-F "+file, 1)
			c, err := Dial(t.Context(), o)
			if err == nil {
				err = c.Close()
			}
			if tc.want == "" && err != nil || tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)) {
				t.Errorf("%v, want %q", err, tc.want)
			}
		})
	}
}
