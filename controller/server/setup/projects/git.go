package projects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"volant/controller/server/storage/osuser"
	"volant/internal/capped"
	"volant/internal/lazyregexp"
)

const (
	gitTimeout = 10 * time.Minute
	maxOutput  = 64 << 10
	maxListing = 64 << 20 // of the standard output of git, which may name every file
)

// remote is the address of a repository.
type remote struct {
	url            string // without a password
	user, password string // of an HTTP URL
	origin         string // scheme, host and port that get the token
	ssh            string // host and port that get the key
}

// scpLike matches git's short form of SSH addresses: [user@]host:path and [user@][host:port]:path.
var scpLike = lazyregexp.New(`^(?:[^/\[]*@)?(?:\[(?:[^/\]]*@)?([^/\]]+)\]|([^/:]+)):`)

// parseRemote finds out where the credentials of a project may go. The credential of the protocol
// that the address does not use goes to that protocol's standard port on the same host.
func parseRemote(address string) remote {
	r := remote{url: address}
	host, port := "", "22"
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		host = u.Hostname()
		if strings.Contains(u.Scheme, "ssh") {
			port = cmp.Or(u.Port(), port)
		} else if u.Scheme == "http" || u.Scheme == "https" {
			r.origin, r.user = u.Scheme+"://"+u.Host, u.User.Username()
			if r.password, _ = u.User.Password(); r.password != "" {
				u.User = nil
				r.url = u.String()
			}
		}
	} else if parts := scpLike.FindStringSubmatch(address); parts != nil && !strings.Contains(address, "://") {
		host = parts[1] + parts[2]
		if h, p, err := net.SplitHostPort(host); err == nil {
			host, port = h, p
		}
	}
	if host != "" {
		r.origin, r.ssh = cmp.Or(r.origin, "https://"+net.JoinHostPort(host, "443")), strings.ToLower(host)+":"+port
	}
	return r
}

// sshCommand adds the project's key if ssh is called for the project's host and port. The host is
// the argument before the last.
const sshCommand = `f() {
	host= port=22 last=
	for arg; do
		[ "$last" = -p ] && port=$arg
		host=$last last=$arg
	done
	if [ -n "$VOLANT_GIT_KEY" ] && [ "$(printf %s "${host##*@}" | tr A-Z a-z):$port" = "$VOLANT_GIT_HOST" ]; then
		set -- -o IdentitiesOnly=yes -i "$VOLANT_GIT_KEY" "$@"
	fi
	exec ssh -o BatchMode=yes -o StrictHostKeyChecking=accept-new -o ConnectTimeout=30 -o ServerAliveInterval=20 "$@"
}; f`

// git runs git in the project's directory, with its key and token, and returns the output.
func (w *workspace) git(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, gitTimeout, fmt.Errorf("timed out after %s", gitTimeout))
	defer cancel()
	files := &osuser.Files{User: w.user}
	credentials, hidden, err := w.credentials(ctx, files)
	if err != nil {
		return "", err
	}
	env := append(w.environ(), "GIT_TERMINAL_PROMPT=0", "GIT_ASKPASS=/bin/false", "SSH_ASKPASS=/bin/false", "LC_ALL=C",
		"GIT_SSH_COMMAND="+sshCommand, "GIT_SSH_VARIANT=ssh", "GIT_ATTR_NOSYSTEM=1")
	config := []string{
		"protocol.ext.allow=never", "core.hooksPath=/dev/null", "advice.detachedHead=false", "http.lowSpeedLimit=1", "http.lowSpeedTime=120",
	}
	var options []string
	for _, c := range slices.Concat(config, exactCheckout, lfsConfig()) {
		options = append(options, "-c", c)
	}
	cmd := w.command(ctx, "git", append(options, args...)...)
	out, stderr := capped.Head{Max: maxListing, Err: errors.New("the output is too large")}, capped.Tail{Max: maxOutput}
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = w.directory(), append(env, credentials...), &out, &stderr
	err = files.Run(cmd)
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) { // a background process of git or ssh may hold the pipes
		text := strings.TrimSpace(hidden.Masker.Hide(stderr.String())) // the host may echo a password
		return "", fmt.Errorf("git: %s (%w)", text, cmp.Or(context.Cause(ctx), err))
	}
	return strings.TrimSpace(out.Buf.String()), nil
}

// command returns a command that runs as the project's user. The end of ctx also ends its children.
func (w *workspace) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	w.user.Prepare(cmd)
	cmd.Cancel = func() error { return w.user.Signal(-cmd.Process.Pid, syscall.SIGTERM) } // git removes its lock files
	cmd.WaitDelay = time.Second
	return cmd
}
