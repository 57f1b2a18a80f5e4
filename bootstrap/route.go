package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"volant/bootstrap/sshconfig"
	"volant/internal/py/shlex"
)

// maxJumps bounds the jump hosts of one login.
const maxJumps = 8

// route describes how to reach a host.
type route struct {
	o   Options
	s   *settings
	via *route // the jump host that comes before; nil for none
	// beyond names the part of the route that only the ssh program supports, or is "" if the
	// built-in client supports all of it.
	beyond string
	// lacking is like beyond, but names only what the built-in client must not go without.
	lacking string
	// nullInput is set if StdinNull would make the ssh program drop the input of commands.
	nullInput bool
	to        Destination
}

// findRoute asks ssh_config how to reach the host.
func findRoute(ctx context.Context, o Options, depth int) (*route, error) {
	a, err := answer(ctx, o)
	if err != nil {
		return nil, err
	}
	s, err := settle(o, a)
	if err = cmp.Or(err, refusedKeyword(o, a)); err != nil {
		return nil, viaSSH(KindConfig, err, "%v", err)
	}
	r := &route{o: o, s: s, beyond: beyond(o, a, s), lacking: lacking(a, s), nullInput: a.On("stdinnull")}
	if s.proxyJump == "" {
		r.to = destinationOf(o, a, nil)
		return r, nil
	}
	if depth >= maxJumps {
		return nil, viaSSH(KindConfig, nil, "more than %d jump hosts", maxJumps)
	}
	hop, err := jumpOptions(o, strings.Split(s.proxyJump, ","))
	if err != nil {
		return nil, viaSSH(KindConfig, err, "%v", err)
	}
	if r.via, err = findRoute(ctx, hop, depth+1); err != nil {
		return nil, err
	}
	r.to = destinationOf(o, a, &r.via.to)
	if r.beyond == "" && r.via.beyond != "" {
		r.beyond = r.via.beyond + " of the jump host " + hop.Host
	}
	if r.lacking == "" && r.via.lacking != "" {
		r.lacking = r.via.lacking + " of the jump host " + hop.Host
	}
	return r, nil
}

// jumpOptions returns the options for reaching the last jump host through the others. Of the
// target's options, only -F applies.
func jumpOptions(o Options, jumps []string) (Options, error) {
	last := jumps[len(jumps)-1]
	user, host, port, err := splitJump(last)
	if err != nil {
		return Options{}, err
	}
	hop := Options{
		Host: host, User: user, Port: port, Timeout: o.Timeout, Password: o.Password, PasswordPrompt: o.PasswordPrompt, Passphrase: o.Passphrase,
		HomeDir: o.HomeDir, LocalUser: o.LocalUser, AuthSock: o.AuthSock, Getenv: o.Getenv, Kerberos: o.Kerberos, Ask: o.Ask, Log: o.Log, Shared: o.Shared,
		SSH: o.SSH, jump: true,
	}
	if o.PKCS11Provider != "" {
		hop.Password = ""
	}
	var c sshconfig.Command
	for _, text := range []string{o.SSHArgs, o.CommonArgs, o.ExtraArgs} {
		words, _ := shlex.Split(text) // arguments has refused what does not parse
		_ = c.Parse(words)
	}
	var words []string
	if c.File != "" {
		words = append(words, "-F", shlex.Quote(c.File))
	}
	if len(jumps) > 1 {
		words = append(words, "-J", shlex.Quote(strings.Join(jumps[:len(jumps)-1], ",")))
	}
	hop.CommonArgs = strings.Join(words, " ")
	return hop, nil
}

// splitJump reads [user@]host[:port] or an ssh:// URI.
func splitJump(s string) (user, host string, port int, err error) {
	host = strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(s), "ssh://"), "/")
	if i := strings.LastIndexByte(host, '@'); i >= 0 {
		user, host = host[:i], host[i+1:]
	}
	if h, p, serr := net.SplitHostPort(host); serr == nil {
		if port, err = strconv.Atoi(p); err != nil || port < 1 || port > 65535 {
			return "", "", 0, fmt.Errorf("bad port in jump host %q", s)
		}
		host = h
	}
	host = strings.Trim(host, "[]")
	if host == "" {
		return "", "", 0, fmt.Errorf("bad jump host %q", s)
	}
	return user, host, port, nil
}

// question returns the ssh_config query for the host.
func question(o Options) (sshconfig.Question, error) {
	args, err := arguments(o)
	if err == nil && (o.Host == "" || o.Host[0] == '-') { // it would be an option
		err = fmt.Errorf("hostname %q contains invalid characters", o.Host)
	}
	return sshconfig.Question{Machine: o.machine(), Host: o.Host, Args: args, Jump: o.jump}, err
}

// answer returns the ssh_config settings of the host: from the ssh program if there is one, and
// otherwise from the built-in parser.
func answer(ctx context.Context, o Options) (*sshconfig.Answer, error) {
	q, err := question(o)
	if err != nil {
		return nil, viaSSH(KindConfig, err, "%v", err)
	}
	if !o.mayAsk() {
		return read(o, q)
	}
	within := defaultTimeout
	if o.Timeout > 0 {
		within = o.Timeout
	}
	ctx, cancel := context.WithTimeout(ctx, within) // a Match exec may hang
	defer cancel()
	a, err := o.Shared.config.Answer(ctx, o.program(), q)
	refusal, refused := errors.AsType[*sshconfig.Refusal](err)
	switch {
	case err == nil:
		return a, nil
	case ctx.Err() != nil:
		return nil, endedByContext(ctx, "")
	case errors.Is(err, exec.ErrNotFound):
		return nil, viaSSH(KindConfig, err, "%s: No such file or directory", o.program())
	case !refused:
		return nil, viaSSH(KindConfig, err, "%v", err)
	}
	// ssh does not run for an account that the system does not know, and a replacement for ssh may
	// not support -G.
	exit, ended := errors.AsType[*exec.ExitError](refusal.Err)
	if !ended || exit.ExitCode() != 255 || strings.Contains(refusal.Stderr, "No user exists for uid") || strings.Contains(refusal.Stderr, "nknown option -- G") {
		if _, missing := errors.AsType[*exec.Error](refusal.Err); missing {
			return nil, viaSSH(KindConfig, err, "%s: %s", o.program(), plain(refusal.Err))
		}
		return read(o, q)
	}
	said := refusal.Stderr
	if own, err := o.Shared.config.Read(q); err == nil {
		if err := refusedKeyword(o, own); err != nil { // ssh does not name RemoteCommand
			return nil, viaSSH(KindConfig, err, "%s\r\n%v", withoutDebug(said, "ssh exited with status 255"), err)
		}
	}
	return nil, sshRefusal(255, said)
}

// read uses the built-in parser. It runs the commands of a Match exec itself.
func read(o Options, q sshconfig.Question) (*sshconfig.Answer, error) {
	q.Exec = func(command string) bool {
		ctx, cancel := context.WithTimeout(context.Background(), defaultTimeout)
		defer cancel()
		return inSession(ctx, []string{o.shell(), "-c", command}).Run() == nil
	}
	a, err := o.Shared.config.Read(q)
	if err != nil {
		return nil, viaSSH(KindConfig, err, "%v", err)
	}
	return a, nil
}

// shell returns the shell that runs the commands of ssh_config.
func (o Options) shell() string {
	if o.Getenv != nil {
		if s, ok := o.Getenv("SHELL"); ok && s != "" {
			return s
		}
	}
	return "/bin/sh"
}

// mayAsk reports whether the ssh program can be asked: it has to exist, and HomeDir has to
// be the home directory that it uses.
func (o Options) mayAsk() bool {
	if o.Executable != "" && o.Executable != "ssh" {
		return true
	}
	return sshInstalled() && o.HomeDir == accountHome()
}

// accountHome returns the directory in which ssh looks for .ssh, regardless of HOME.
var accountHome = sync.OnceValue(func() string {
	u, err := user.Current()
	if err != nil {
		return ""
	}
	return u.HomeDir
})

// Home returns the value for Options.HomeDir, given the value env of HOME. ssh reads the account's
// own .ssh regardless of HOME, so env is used only if there is no ssh program, or if only env has a
// .ssh.
func Home(env string) string {
	home := accountHome()
	if home == "" || home == env || !sshInstalled() {
		return env
	}
	if _, err := os.Stat(filepath.Join(home, ".ssh")); err != nil {
		if _, err := os.Stat(filepath.Join(env, ".ssh")); err == nil && env != "" {
			return env
		}
	}
	return home
}

// sshInstalled reports whether the system has an ssh program.
var sshInstalled = sync.OnceValue(func() bool {
	_, err := exec.LookPath("ssh")
	return err == nil
})

// HasOpenSSH reports whether the system has an ssh program.
func HasOpenSSH() bool { return sshInstalled() }
