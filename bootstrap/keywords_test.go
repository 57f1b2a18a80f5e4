package bootstrap

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"golang.org/x/crypto/ssh"

	"volant/bootstrap/knownhosts"
	"volant/bootstrap/sshconfig"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// rowOf names the keyword or option with which a setting begins.
func rowOf(set string) string {
	if keyword, ok := strings.CutPrefix(set, "-o "); ok && !strings.HasPrefix(keyword, "User=") {
		set = strings.Replace(keyword, "=", " ", 1)
	}
	return strings.Fields(set)[0]
}

// TestEveryKeywordIsTested fails for a row that has an effect, but neither a case nor a test.
// sshconfig's TestOptionsStandForTheirKeywords covers the options that stand for a keyword.
func TestEveryKeywordIsTested(t *testing.T) {
	kinds := map[string]string{}
	for _, c := range keywordCases {
		kinds[rowOf(c.set)] = "login"
	}
	for _, c := range realmCases {
		kinds[rowOf(c.set)] = "login on a host"
	}
	for _, set := range passedOn {
		kinds[rowOf(set)] = "configuration"
	}
	for row, test := range testedElsewhere {
		kinds[row] = "other test"
		if dir, name, _ := strings.Cut(test, " "); !hasTest(t, dir, name) {
			t.Errorf("%s: there is no test %s", row, test)
		}
	}
	var rows []string
	for _, k := range sshconfig.Keywords {
		if k.Support != sshconfig.NoEffect {
			rows = append(rows, k.Name)
		}
	}
	for _, o := range sshconfig.Options {
		if o.Keyword == "" && o.Support != sshconfig.NoEffect {
			rows = append(rows, "-"+string(o.Letter))
		}
	}
	counts := map[string]int{}
	for _, row := range rows {
		counts[kinds[row]]++
		if kinds[row] == "" {
			t.Errorf("%s has an effect, but no test", row)
		}
	}
	t.Logf("%d rows have an effect: %v", len(rows), counts)
}

func hasTest(t *testing.T, dir, name string) bool {
	t.Helper()
	files, err := filepath.Glob(filepath.Join("..", dir, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(files, func(file string) bool {
		text, err := os.ReadFile(file)
		return err == nil && strings.Contains(string(text), "\nfunc "+name+"(")
	})
}

// keywordBench is a server and the files for one keywordCase.
type keywordBench struct {
	t      *testing.T
	dir    string
	server *loginServer
	words  *strings.Replacer

	mu     sync.Mutex // guards logins
	logins []string   // the accepted ones: user, source address and method
}

func newKeywordBench(t *testing.T, c keywordCase) *keywordBench {
	t.Helper()
	b := &keywordBench{t: t, dir: t.TempDir()}
	writeKey(t, filepath.Join(b.dir, "key"), "")
	writeKey(t, filepath.Join(b.dir, "stranger"), "")
	user := signerOf(t, filepath.Join(b.dir, "key")).PublicKey()
	cert := &ssh.Certificate{Key: user, CertType: ssh.UserCert, ValidPrincipals: []string{"u"}, ValidBefore: ssh.CertTimeInfinity}
	self, err := os.Executable()
	if err := errors.Join(err, cert.SignCert(rand.Reader, hostKeys()["EC"])); err != nil {
		t.Fatal(err)
	}
	if c.noKey {
		user = nil
	}
	b.server = serveLogins(t, user, "ED", func(config *ssh.ServerConfig) {
		config.AuthLogCallback = b.noteLogin
		if c.server != nil {
			c.server(config)
		}
	})
	b.words = strings.NewReplacer(
		"DIR", b.dir, "MARK", filepath.Join(b.dir, "mark"), "SELF", self, "SOCKET", serveAgent(t, newKey(t)),
		"PORT", strconv.Itoa(b.server.port), "SECOND", strconv.Itoa(serveLogins(t, nil, "EC", nil).port),
		"NAME", knownhosts.Name("127.0.0.1", b.server.port), "HOSTKEY", public(hostKeys()["ED"]), "AUTHORITY", public(hostKeys()["RSA"]),
	)
	if err := os.WriteFile(filepath.Join(b.dir, "certificate"), ssh.MarshalAuthorizedKey(cert), 0o600); err != nil {
		t.Fatal(err)
	}
	b.write("included", "User included")
	b.write("trusted", "NAME HOSTKEY")
	b.write("revoked", "HOSTKEY")
	b.write("elsewhere", "User elsewhere\n"+usualConfig)
	b.write("askpass", "#!/bin/sh\ncase \"$1\" in *assword*) echo right;; *) exit 1;; esac")
	return b
}

const usualConfig = `Match all
HostName 127.0.0.1
Port PORT
User u
IdentityFile DIR/key
UserKnownHostsFile DIR/known
GlobalKnownHostsFile none
StrictHostKeyChecking yes
UpdateHostKeys no`

func (b *keywordBench) noteLogin(m ssh.ConnMetadata, method string, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	source, _, _ := net.SplitHostPort(m.RemoteAddr().String())
	if err == nil {
		b.logins = append(b.logins, m.User()+" from "+source+" by "+method)
	}
}

// write creates a file, and returns its text.
func (b *keywordBench) write(name, text string) string {
	b.t.Helper()
	text = b.words.Replace(text) + "\n"
	if err := os.WriteFile(filepath.Join(b.dir, name), []byte(text), 0o700); err != nil { //nolint:gosec // one is a program
		b.t.Fatal(err)
	}
	return text
}

// options writes the configuration of c, and returns the options that use it.
func (b *keywordBench) options(c keywordCase) Options {
	config, args := c.set, ""
	if strings.HasPrefix(c.set, "-") {
		config, args = "", c.set
	}
	b.write("config", config+"\n"+c.with+"\n"+usualConfig)
	return Options{
		Host: "web", Password: "right", HomeDir: accountHome(), LocalUser: "u", Timeout: testwait.Timeout,
		SSHArgs: b.words.Replace("-F DIR/config " + args), Shared: new(Shared),
	}
}

// observe describes all that a login leaves behind on the server and in files.
func (b *keywordBench) observe(c keywordCase, login func(Options) error) string {
	b.t.Helper()
	known := b.write("known", cmp.Or(c.known, "NAME HOSTKEY"))
	b.write("mark", "")
	b.server.reset()
	b.mu.Lock()
	b.logins = nil
	b.mu.Unlock()

	loginErr := login(b.options(c))
	if loginErr != nil {
		b.t.Log(loginErr)
	}
	mark, markErr := os.ReadFile(filepath.Join(b.dir, "mark"))
	after, err := os.ReadFile(filepath.Join(b.dir, "known"))
	if err := errors.Join(err, markErr); err != nil {
		b.t.Fatal(err)
	}
	noted := strings.TrimPrefix(string(after), known)
	if strings.Contains(noted, "|1|") { // the salt differs
		noted = "hashed"
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.server.mu.Lock()
	defer b.server.mu.Unlock()
	return fmt.Sprintf("success %t, logins %q, keys %q, passwords %q, known_hosts %q, commands %q",
		loginErr == nil && b.logins != nil, b.logins, slices.Sorted(slices.Values(b.server.offered)), b.server.passwords, noted, mark)
}

// withSSH logs in as ansible-core does.
func (b *keywordBench) withSSH(o Options) error {
	args, timeout := strings.Fields(o.SSHArgs), fmt.Sprint("ConnectTimeout=", int(o.Timeout.Seconds()))
	ctx, cancel := context.WithTimeout(b.t.Context(), testwait.Timeout)
	defer cancel()
	cmd := inSession(ctx, slices.Concat([]string{"ssh"}, args, []string{"-o", timeout, o.Host, ":"}))
	cmd.Env = append(os.Environ(), "SSH_ASKPASS="+filepath.Join(b.dir, "askpass"), "SSH_ASKPASS_REQUIRE=force")
	if out, err := cmd.CombinedOutput(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("ssh: %w: %s", err, out)
	}
	return nil
}

// TestKeywordsActAsInSSH expects each keyword to change what the installed ssh does, and Dial to
// do the same, with the client that the table names.
func TestKeywordsActAsInSSH(t *testing.T) {
	testneed.Programs(t, "ssh")
	for _, c := range keywordCases {
		t.Run(rowOf(c.set), func(t *testing.T) {
			t.Parallel()
			b, without := newKeywordBench(t, c), c
			without.set = ""
			want := b.observe(c, b.withSSH)
			if b.observe(without, b.withSSH) == want {
				t.Fatalf("expected %q to make a difference to ssh, got both times: %s", c.set, want)
			}
			got := b.observe(c, func(o Options) error {
				client, err := Dial(t.Context(), o)
				if err != nil {
					return err
				}
				_, builtIn := client.ssh.(native)
				if k := sshconfig.Lookup(rowOf(c.set)); k != nil && builtIn != (k.Support == sshconfig.BuiltIn) {
					t.Errorf("expected the client of the table, got the built-in one: %t", builtIn)
				}
				return client.Close()
			})
			if got != want {
				t.Errorf("expected what ssh does:\n%s\ngot:\n%s", want, got)
			}
		})
	}
}

// TestKeywordsArePassedOn expects the arguments with which Volant runs ssh to leave a setting as
// it is. Where the installed ssh lacks the keyword, Volant has to fail too.
func TestKeywordsArePassedOn(t *testing.T) {
	testneed.Programs(t, "ssh")
	b := newKeywordBench(t, keywordCase{})
	for _, set := range passedOn {
		o, k := b.options(keywordCase{set: set}), sshconfig.Lookup(rowOf(set))
		line := func(args []string) (string, error) {
			out, err := exec.CommandContext(t.Context(), "ssh", append(args, "-G", o.Host)...).Output()
			_, rest, _ := strings.Cut(strings.ToLower(string(out)), "\n"+strings.ToLower(k.Name)+" ")
			value, _, _ := strings.Cut(rest, "\n")
			return value, err
		}
		want, sshErr := line(strings.Fields(o.SSHArgs))
		r, err := findRoute(t.Context(), o, 0)
		if (err == nil) != (sshErr == nil) {
			t.Errorf("%s: expected the outcome of ssh, %v, got %v", set, sshErr, err)
		}
		if err != nil {
			continue
		}
		if k.Selects && r.beyond != k.Name {
			t.Errorf("%s: expected it to select OpenSSH, got %q", set, r.beyond)
		}
		args, err := openArgs(o, filepath.Join(b.dir, "c"))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := line(args); err != nil || got != want {
			t.Errorf("%s: expected %q, got %q, %v", set, want, got, err)
		}
	}
}

// TestServerAliveInterval expects requests on a connection that is otherwise idle.
func TestServerAliveInterval(t *testing.T) {
	testneed.Programs(t, "ssh")
	t.Parallel()
	c := keywordCase{set: "ServerAliveInterval 1"}
	bySSH, byDial := newKeywordBench(t, c), newKeywordBench(t, c)
	bySSH.write("known", "NAME HOSTKEY")
	byDial.write("known", "NAME HOSTKEY")

	ctx, cancel := context.WithCancel(t.Context())
	cmd := inSession(ctx, slices.Concat([]string{"ssh", "-N"}, strings.Fields(bySSH.options(c).SSHArgs), []string{"web"}))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { cancel(); _ = cmd.Wait() }()
	client := dial(t, byDial.options(c))
	if _, builtIn := client.ssh.(native); !builtIn {
		t.Error("expected the built-in client")
	}
	if _, err := client.Run(ctx, ":", nil); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "a request from ssh", bySSH.server.keptAlive.Load)
	testwait.Until(t, "a request from the built-in client", byDial.server.keptAlive.Load)
}

// TestRefusedByName expects an error that names the keyword, before any login.
func TestRefusedByName(t *testing.T) {
	testneed.Programs(t, "ssh")
	b := newKeywordBench(t, keywordCase{})
	for _, c := range []struct{ set, client, name string }{
		{"RemoteCommand tmux", SSHAuto, "RemoteCommand"},
		{"RefuseConnection retired", SSHAuto, "RefuseConnection"},
		{"SessionType none", SSHOpen, "SessionType"},
		{"-CN", SSHAuto, "SessionType"},
		{"-f", SSHAuto, "ForkAfterAuthentication"},
		{"-W a:1", SSHAuto, "-W"},
		{"RevokedHostKeys DIR/revoked", SSHNative, "RevokedHostKeys"},
		{"Host web\nProxyJump hop\nHost hop\nKnownHostsCommand /bin/true", SSHNative, "KnownHostsCommand of the jump host hop"},
	} {
		for reader, home := range map[string]string{"ssh -G": accountHome(), "sshconfig": t.TempDir()} {
			o := b.options(keywordCase{set: c.set})
			o.HomeDir, o.SSH = home, c.client
			if e := refused(t, o); e.Kind != KindConfig || !strings.Contains(e.Msg, c.name) {
				t.Errorf("%q, read by %s: expected an error that names %s, got %s: %s", c.set, reader, c.name, e.Kind, e.Msg)
			}
			if d := o.Shared.Destination(t.Context(), o); !d.Opaque && d.ConfinedBy == "" && c.client != SSHNative {
				t.Errorf("%q: expected a known agent to be of no use, got %+v", c.set, d)
			}
		}
	}
	if b.server.users != nil {
		t.Errorf("expected no login, got %q", b.server.users)
	}
}

// TestConfinedBy expects the prediction and the login to agree on what keeps traffic inside SSH.
func TestConfinedBy(t *testing.T) {
	testneed.Programs(t, "ssh")
	b := newKeywordBench(t, keywordCase{})
	const debian = "Host *\nSendEnv LANG LC_*\nHashKnownHosts yes\nGSSAPIAuthentication yes"
	for config, want := range map[string]string{
		debian:                                "",
		"-C -tt -n -4":                        "",
		"ProxyCommand none":                   "",
		"Host other\nProxyJump hop":           "",
		"LocalCommand true":                   "",
		"ProxyCommand relay":                  "ProxyCommand",
		"Match exec true\nProxyCommand relay": "ProxyCommand",
		"-J hop":                              "ProxyJump",
		"-b 127.0.0.5":                        "BindAddress",
		"BindInterface lo":                    "BindInterface",
		"Host web\nProxyJump hop\nHost hop\nRemoteCommand tmux":      "ProxyJump",
		"LocalCommand true\nMatch exec true\nPermitLocalCommand yes": "LocalCommand",
	} {
		for reader, home := range map[string]string{"ssh -G": accountHome(), "sshconfig": t.TempDir()} {
			o := b.options(keywordCase{set: config})
			o.HomeDir = home
			r, err := findRoute(t.Context(), o, 0)
			if err != nil {
				t.Fatalf("%q, read by %s: %v", config, reader, err)
			}
			if d := o.Shared.Destination(t.Context(), o); d.ConfinedBy != want || d != r.to {
				t.Errorf("%q, read by %s: expected %q, got %+v, and %+v for the login", config, reader, want, d, r.to)
			}
			if want == "" && r.beyond != "" {
				t.Errorf("%q: expected the built-in client, got ssh because of %s", config, r.beyond)
			}
		}
	}
}
