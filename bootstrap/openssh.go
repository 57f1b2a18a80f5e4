package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"volant/bootstrap/sshconfig"
	"volant/internal/capped"
	"volant/internal/lazyregexp"
)

// dialOpen logs in with the system's ssh.
//
//	ssh -v OPTIONS HOST :    logs in, says whom it met, leaves a connection in the background
//	ssh OPTIONS HOST COMMAND uses that connection, or makes its own
//	ssh -O exit              ends it
//
// Where the user already shares a connection to the host, that serves, and is
// left as it is.
func dialOpen(ctx context.Context, r *route) (*Client, error) {
	o, s := r.o, r.s
	p := &program{env: os.Environ(), refusal: sshRefusal}
	var err error
	if p.dir, err = socketDir(); err != nil {
		return nil, viaSSH(KindConfig, err, "%v", err)
	}
	ready := false
	defer func() {
		if !ready {
			_ = p.Close()
		}
	}()
	if o.Askpass != "" {
		if p.secrets, err = newSecrets(o, filepath.Join(p.dir, "ask")); err != nil {
			return nil, viaSSH(KindConfig, err, "%v", err)
		}
		p.env = p.secrets.environ(p.env, o.Askpass)
	}
	program, control, shared := o.program(), filepath.Join(p.dir, "c"), !o.Unshared && s.sharedLive()
	if shared || s.holdsPorts {
		control = ""
	} else {
		p.ending = []string{program, "-F", "none", "-S", control, "-O", "exit", s.hostName}
	}
	options, err := openArgs(o, control)
	if err != nil {
		return nil, viaSSH(KindConfig, err, "%v", err)
	}
	if r.nullInput { // the agent is sent through standard input
		options = append([]string{"-o", "StdinNull=no"}, sshconfig.WithoutFlag(options, 'n')...)
	}
	// The agent would keep the DISPLAY of its login. Nor may ssh forward the display :0 that
	// askpass makes up. Of -X and -x, the last wins.
	if s.asksX11 && (!s.holdsPorts || !s.forwardsX11) {
		options = append(options, "-x")
	}
	if o.PrivateKey != "" {
		if options, err = p.addKeyToAgent(o, options); err != nil {
			return nil, err
		}
	}
	if s.holdsPorts { // its only command logs in
		p.args, ready = slices.Concat([]string{program}, s.holding(options, shared), []string{s.alias}), true
		return &Client{ssh: p, s: s, log: o.Log}, nil
	}
	options = append(s.withoutExtras(), options...)
	p.args = append(append([]string{program}, options...), s.alias)
	ctx, cancel := context.WithTimeout(ctx, r.loginWithin())
	defer cancel()
	began := time.Now()
	said, err := p.login(ctx, append(append([]string{program, "-v"}, options...), s.alias, ":"))
	if err != nil {
		return nil, err
	}
	p.loginEnv = p.env
	if _, err := os.Stat(control); err == nil || shared { // otherwise a wrapper may need the variables
		p.env = s.withoutSent(p.env)
	}
	met := parseMet(said)
	if met.address != "" {
		p.address = met.address
	}
	ready = true
	return &Client{
		ssh: p, s: s, log: o.Log, loginKey: usedFingerprint(said), hostKey: met.hostKey, verified: met.known || shared && s.strict != strictNo,
		direct: met.address != "" && r.via == nil && s.proxyCommand == "", ends: r.programExpiry(ctx, said, began),
	}, nil
}

// loginWithin bounds a login of the ssh program.
func (r *route) loginWithin() time.Duration {
	if r.o.Ask != nil {
		return 2*r.s.timeout + askWithin
	}
	return 2 * r.s.timeout
}

// socketDir makes a directory for the sockets of one login. Their names must be
// short: the system takes 104 bytes (macOS; Linux takes 108), of which ssh needs 17 for itself.
func socketDir() (string, error) {
	const most = 104 - 17 - len("/volant-ssh-1234567890/ask") - 1
	var failed error
	for _, dir := range []string{os.TempDir(), os.Getenv("XDG_RUNTIME_DIR"), "/tmp", "/var/tmp", "/dev/shm"} {
		if dir == "" || len(dir) > most {
			continue
		}
		made, err := os.MkdirTemp(dir, "volant-ssh-")
		if err == nil {
			return made, nil
		}
		failed = errors.Join(failed, err)
	}
	return "", fmt.Errorf("no directory is available for ssh control sockets: %w", failed)
}

// addKeyToAgent gives ssh the key that a variable holds, through an ssh-agent of its own.
func (p *program) addKeyToAgent(o Options, options []string) ([]string, error) {
	key, err := parseKey(o.PrivateKey, o.Passphrase)
	if err != nil {
		return nil, viaSSH(KindConfig, err, "The key in ansible_ssh_private_key cannot be used: %s", strings.TrimPrefix(err.Error(), "ssh: "))
	}
	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		return nil, viaSSH(KindConfig, err, "%v", err)
	}
	ring := agent.NewKeyring()
	if err := ring.Add(agent.AddedKey{PrivateKey: key}); err != nil {
		return nil, viaSSH(KindConfig, err, "%v", err)
	}
	public, socket := filepath.Join(p.dir, "key.pub"), filepath.Join(p.dir, "key")
	if err := os.WriteFile(public, ssh.MarshalAuthorizedKey(signer.PublicKey()), 0o600); err != nil {
		return nil, viaSSH(KindConfig, err, "%v", err)
	}
	ln, err := net.Listen("unix", socket)
	if err != nil {
		return nil, viaSSH(KindConfig, err, "%v", err)
	}
	p.keys = ln
	go func() { // ends with the listener
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go func() { // ends with the ssh process
				_ = agent.ServeAgent(ring, c)
				_ = c.Close()
			}()
		}
	}()
	out := []string{"-o", "IdentityAgent=" + quoted(socket)}
	for _, w := range options {
		out = append(out, strings.Replace(w, givenKeyFile, quoted(public), 1))
	}
	return out, nil
}

// login runs ssh for the first time; args log in. It returns ssh's standard error.
func (p *program) login(ctx context.Context, args []string) (string, error) {
	cmd := inSession(ctx, args)
	cmd.Env = p.env
	said := capped.Tail{Max: maxStderr}
	out := &bounded{limit: maxChatter, full: sync.OnceFunc(func() { _ = cmd.Cancel() })}
	cmd.Stdout, cmd.Stderr = out, &said
	err := cmd.Run()
	text := said.String()
	switch {
	case out.isOver():
		return "", hostError(KindNoise, nil, "the host printed more than %d bytes", maxChatter)
	case ctx.Err() != nil && err != nil:
		return "", endedByContext(ctx, text)
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
		return text, nil
	}
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return "", viaSSH(KindConfig, err, "%s: %s", args[0], plain(err))
	}
	if err := sshRefusal(exit.ExitCode(), text); err != nil {
		return "", err
	}
	return text, nil // the login shell is checked later
}

// endedByContext is the error for an ssh that ended with the context; stderr is its output.
func endedByContext(ctx context.Context, stderr string) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return viaSSH(KindTimeout, ctx.Err(), "%s", withoutDebug(stderr, "Connection timed out"))
	}
	return ctx.Err()
}

// refusals tell by ssh's words why it gave up; the first that fits counts. A
// changed host key is a warning alone where it is not checked, and a login may
// be refused behind it.
var refusals = []struct {
	kind  Kind
	words []string
}{
	{KindHostKey, []string{"Host key verification failed", "REVOKED HOST KEY"}},
	{KindAuth, []string{"Permission denied (", "Too many authentication failures", "No supported authentication methods"}},
	{KindHostKey, []string{"REMOTE HOST IDENTIFICATION HAS CHANGED"}},
	{KindResolve, []string{"Could not resolve hostname"}},
	{KindTimeout, []string{"timed out"}},
	{KindConfig, []string{"Bad configuration option", "no argument after keyword", "Can't open user config file", "unknown option"}},
}

// sshRefusal is ssh's own failure, which it tells by the status 255.
func sshRefusal(code int, stderr string) error {
	if code != 255 {
		return nil
	}
	text := withoutDebug(stderr, "ssh exited with status 255")
	return viaSSH(RefusalKind(text), nil, "%s", text)
}

// RefusalKind returns the kind of a failed login from the words of OpenSSH in its message, which
// the built-in client uses too. It is KindConnect if the message has none of them.
func RefusalKind(text string) Kind {
	for _, r := range refusals {
		if slices.ContainsFunc(r.words, func(w string) bool { return strings.Contains(text, w) }) {
			return r.kind
		}
	}
	return KindConnect
}

var debugLine = lazyregexp.New(`^(debug[123]: |OpenSSH_|Authenticated to |Transferred: |Bytes per second: )`)

// withoutDebug is ssh's standard error without debug messages.
func withoutDebug(stderr, or string) string {
	var kept []string
	for line := range strings.SplitSeq(strings.ReplaceAll(stderr, "\r\n", "\n"), "\n") {
		if line = strings.TrimRight(line, "\r"); line != "" && !debugLine.MatchString(line) {
			kept = append(kept, line)
		}
	}
	if text := clip(strings.Join(kept, "\r\n"), 4000); text != "" {
		return text
	}
	return or // nothing that can be shown
}

// met is whom ssh met, as it tells with -v.
type met struct {
	hostKey []byte // the fingerprint it names, as it stands there
	known   bool
	address string // IP address
}

var (
	metKey  = lazyregexp.New(`(?m)^debug1: Server host (?:key|certificate): (\S+ SHA256:[A-Za-z0-9+/]+)`)
	metHost = lazyregexp.New(`(?m)^(?:debug1: )?Authenticated to \S+ \(\[([^\][:^graph:]]+)\]:\d+\)`)
	metYes  = lazyregexp.New(`(?m)^debug1: Host '[^']*' is known and matches the \S+ host (?:key|certificate)`)
)

func parseMet(said string) met {
	said = strings.ReplaceAll(said, "\r", "")
	var m met
	// Behind a jump host the last is the target's.
	if all := metKey.FindAllStringSubmatch(said, 8); len(all) > 0 {
		m.hostKey = []byte(all[len(all)-1][1])
	}
	if all := metHost.FindAllStringSubmatch(said, 8); len(all) > 0 {
		m.address = all[len(all)-1][1]
	}
	m.known = metYes.MatchString(said)
	return m
}

// program is the ssh to run.
func (o Options) program() string { return cmp.Or(o.Executable, "ssh") }

// openArgs are the options of the ssh that logs in. control is where the socket
// of our own shared connection lies, "" where the user's is used.
func openArgs(o Options, control string) ([]string, error) {
	args, err := arguments(o)
	if err != nil {
		return nil, err
	}
	if o.Password == "" && o.PKCS11Provider == "" {
		args = append(args, "-o", "KbdInteractiveAuthentication=no", "-o", "PreferredAuthentications=gssapi-with-mic,gssapi-keyex,hostbased,publickey",
			"-o", "PasswordAuthentication=no")
	}
	if control == "" {
		return append([]string{"-o", "ControlMaster=no"}, append(args, "-T")...), nil
	}
	// -S wins over every other ControlPath.
	return append([]string{"-o", "ControlMaster=auto", "-o", "ControlPersist=60"}, append(args, "-S", control, "-T")...), nil
}
