package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"volant/internal/throttle"
	"volant/internal/wait"
)

const (
	hurriedTries = 12              // retries of connections that a busy sshd (MaxStartups) closed before it sent anything
	hurriedPause = 2 * time.Second // between the later of them, at most half as much again
)

// Dial connects to the host and logs in, within the connect timeout for each of
// TCP and handshake. Errors are *Error.
func Dial(ctx context.Context, o Options) (*Client, error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Shared == nil {
		o.Shared = new(Shared)
	}
	var err error
	for attempt := 0; ; attempt++ {
		var c *Client
		if c, err = dialOnce(ctx, o); err == nil {
			c.host, c.showVerbose = o.Host, o.Told
			return c, nil
		}
		var e *Error
		if attempt >= o.Retries || ctx.Err() != nil || errors.As(err, &e) && (e.Kind == KindConfig || e.Kind == KindAuth && o.Password != "") {
			return nil, err
		}
		pause := min(time.Duration(1<<min(attempt, 5)-1)*time.Second, 30*time.Second)
		back := throttle.StepAside(ctx)
		slept := wait.Sleep(ctx, pause)
		back()
		if !slept {
			return nil, err
		}
	}
}

// dialOnce logs in by our own client or by the system's ssh.
func dialOnce(ctx context.Context, o Options) (c *Client, err error) {
	if len(o.Command) > 0 {
		return dialPipe(ctx, o)
	}
	r, err := findRoute(ctx, o, 0)
	if err != nil {
		return nil, err
	}
	defer func() {
		if c != nil {
			c.to = r.to
		}
	}()
	told := func(why string) {
		if o.Told != nil {
			o.Told(fmt.Sprintf("<%s> SSH: using the system's ssh client because of %s", o.Host, why))
		}
	}
	there := o.Executable != "" || sshInstalled()
	switch {
	case o.SSH == SSHOpen:
		return dialOpen(ctx, r)
	case r.lacking != "" && o.SSH == SSHNative:
		return nil, viaSSH(KindConfig, nil, "The built-in client does not support %s; set ssh = auto", r.lacking)
	case r.lacking != "" && !there:
		return nil, viaSSH(KindConfig, nil, "The built-in client does not support %s, and the ssh program was not found", r.lacking)
	case o.SSH == SSHNative:
		return dialNative(ctx, r)
	case r.beyond != "" && there:
		told(r.beyond)
		return dialOpen(ctx, r)
	case r.beyond != "":
		o.Log.Warn("The ssh program was not found; using the built-in client", "host", o.Host, "needed_for", r.beyond)
	}
	c, err = dialNative(ctx, r)
	if why := r.better(err); why != "" && there && ctx.Err() == nil {
		told(why)
		return dialOpen(ctx, r)
	}
	return c, err
}

// better says what the ssh program may have that our own client lacked when it
// failed with err; "" for nothing.
func (r *route) better(err error) string {
	if err == nil {
		return ""
	}
	if n, ok := errors.AsType[*ssh.AlgorithmNegotiationError](err); ok {
		what, _, _ := strings.Cut(strings.TrimPrefix(n.Error(), "ssh: "), ";")
		return "what the host wants: " + what
	}
	for ; r != nil; r = r.via {
		if e, ok := errors.AsType[*Error](err); ok && e.Kind == KindAuth && r.s.otherKey != "" {
			return r.s.otherKey
		}
	}
	return ""
}

// hurriedAfter is the pause behind the try-th hurried connection: it grows, and
// is never the same for two hosts, or jump host and target meet again.
func hurriedAfter(try int) time.Duration {
	pause := min(100*time.Millisecond<<min(try-1, 10), hurriedPause)
	return pause/2 + rand.N(pause)
}

// dialNative logs in by our own client, through the jump hosts there are.
func dialNative(ctx context.Context, r *route) (*Client, error) {
	var via *Client
	if r.via != nil {
		var err error
		if via, err = dialNative(ctx, r.via); err != nil {
			return nil, err
		}
	}
	for try := 1; ; try++ {
		began := time.Now()
		c, hurry, err := login(ctx, r.o, r.s, via)
		if err == nil {
			if c.via = via; via != nil {
				c.ends = c.ends.earlier(via.ends)
			} else { // a ProxyCommand may have run ssh
				c.ends = c.ends.earlier(firstExpiry(r.hopCertificates(ctx, began, 0)))
			}
			return c, nil
		}
		if !hurry || try == hurriedTries || ctx.Err() != nil {
			if via != nil {
				via.Close()
			}
			return nil, err
		}
		select {
		case <-ctx.Done():
		case <-time.After(hurriedAfter(try)):
		}
	}
}

// login makes one attempt. hurry says that the host closed the connection
// before the SSH handshake began, as a busy sshd does: worth another try.
func login(ctx context.Context, o Options, s *settings, via *Client) (c *Client, hurry bool, err error) {
	check := &hostKeyCheck{s: s, shared: o.Shared, log: o.Log}
	conn, err := connect(ctx, o, s, via)
	if err != nil {
		return nil, false, err
	}
	auth := &authenticator{s: s, ctx: ctx, shared: o.Shared, changed: func() bool { return check.changed }}
	defer auth.close()
	deadline := time.Now().Add(s.timeout)
	if d, ok := ctx.Deadline(); ok && d.Before(deadline) {
		deadline = d
	}
	timer := time.AfterFunc(time.Until(deadline), func() { conn.Close() }) // channels of a jump host know no deadlines
	defer timer.Stop()
	if s.ask != nil {
		auth.ask = func(ctx context.Context, prompt string) (string, error) {
			timer.Stop()
			defer timer.Reset(s.timeout)
			ctx, cancel := context.WithTimeout(ctx, askWithin)
			defer cancel()
			return s.ask(ctx, prompt)
		}
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	config := &ssh.ClientConfig{
		User: s.user, Auth: auth.methods(), AuthCallback: auth.next, HostKeyCallback: check.callback, HostKeyAlgorithms: check.algorithms(),
		ClientVersion: "SSH-2.0-volant", BannerCallback: auth.banner,
	}
	config.KeyExchanges, config.Ciphers, config.MACs = s.offer.kex.offered, s.offer.ciphers.offered, s.offer.macs.offered
	began := &firstByte{Conn: conn}
	sc, channels, requests, err := ssh.NewClientConn(began, net.JoinHostPort(s.hostName, strconv.Itoa(s.port)), config)
	if err != nil {
		conn.Close()
		var e *Error
		switch {
		case errors.As(err, &e):
			return nil, false, e
		case ctx.Err() != nil:
			return nil, false, viaSSH(KindConnect, ctx.Err(), "%v", ctx.Err())
		case len(auth.offered) > 0:
			return nil, false, auth.denied(err)
		}
		e = s.handshakeError(err, began.got.Load(), !time.Now().Before(deadline))
		hurry = began.crowded() && time.Now().Before(deadline)
		if command, ok := conn.(*commandConn); ok { // it knows why
			hurry = hurry && !command.failed()
			if said := withoutDebug(command.stderr.String(), ""); said != "" {
				e.Msg = strings.Replace(e.Msg, ViaSSH, ViaSSH+said+"\r\n", 1)
			}
		}
		return nil, hurry, e
	}
	auth.addUsedToAgent()
	if check.changed {
		o.Log.Warn("The SSH host key does not match the known key; it was accepted because host key checking is disabled", "address", check.name())
		s.forward = "" // as ssh does: an attacker who has taken over the address could use the agent
	}
	return &Client{
		ssh: native{ssh.NewClient(sc, channels, requests)}, s: s, log: o.Log, hostKey: check.seen.Marshal(), verified: check.verified,
		direct: via == nil && s.proxyCommand == "", loginKey: auth.used.fingerprint(), ends: auth.used.expiry(),
	}, false, nil
}

// connect opens the byte stream to the host's SSH server.
func connect(ctx context.Context, o Options, s *settings, via *Client) (net.Conn, error) {
	addr := net.JoinHostPort(s.hostName, strconv.Itoa(s.port))
	if s.proxyCommand != "" {
		return dialCommand(o.shell(), s.proxyCommand)
	}
	defer throttle.StepAside(ctx)() // a host that is down must not hold up the logins of others
	tctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	if via != nil {
		hop, ok := via.ssh.(native)
		if !ok {
			return nil, viaSSH(KindConfig, nil, "a jump host that the built-in client cannot connect to")
		}
		conn, err := hop.dial(tctx, addr)
		if err != nil {
			return nil, viaSSH(KindConnect, err, "channel 0: open failed: connect failed: %v\r\nstdio forwarding failed", err)
		}
		return conn, nil
	}
	var local net.Addr
	if ip := net.ParseIP(s.bind); ip != nil {
		local = &net.TCPAddr{IP: ip}
	}
	d := &net.Dialer{LocalAddr: local}
	conn, err := d.DialContext(tctx, s.family, addr)
	if _, unknown := errors.AsType[*net.DNSError](err); unknown {
		if found, ferr := dialFound(tctx, d, s); found != nil || ferr != nil {
			conn, err = found, ferr
		}
	}
	for try := 1; err != nil && try < min(s.attempts, 100) && ctx.Err() == nil; try++ {
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
			again, cancel := context.WithTimeout(ctx, s.timeout)
			conn, err = d.DialContext(again, s.family, addr)
			cancel()
		}
	}
	if err == nil {
		return conn, nil
	}
	var dns *net.DNSError
	if errors.As(err, &dns) {
		text := "Name or service not known"
		if dns.IsTemporary && !dns.IsNotFound {
			text = "Temporary failure in name resolution"
		}
		return nil, viaSSH(KindResolve, err, "ssh: Could not resolve hostname %s: %s", s.hostName, text)
	}
	kind, text := KindConnect, plain(err)
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, syscall.ETIMEDOUT) {
		kind, text = KindTimeout, "Connection timed out"
	}
	return nil, viaSSH(kind, err, "ssh: connect to host %s port %d: %s", s.hostName, s.port, text)
}

// handshakeError is the error of a connection that ended before the login, in ssh's words.
func (s *settings) handshakeError(err error, spoke, late bool) *Error {
	switch {
	case late && !spoke:
		return viaSSH(KindTimeout, err, "Connection timed out during banner exchange\r\nConnection to %s port %d timed out", s.hostName, s.port)
	case late:
		return viaSSH(KindTimeout, err, "Connection to %s port %d timed out", s.hostName, s.port)
	case errors.Is(err, syscall.ECONNRESET):
		return viaSSH(KindConnect, err, "kex_exchange_identification: read: Connection reset by peer\r\nConnection reset by %s port %d", s.hostName, s.port)
	case errors.Is(err, io.EOF) || !spoke:
		return viaSSH(KindConnect, err, "kex_exchange_identification: Connection closed by remote host\r\nConnection closed by %s port %d", s.hostName, s.port)
	case strings.Contains(err.Error(), "version"): // x/crypto has no error value for a banner that is none
		return viaSSH(KindConnect, err, "kex_exchange_identification: banner line contains invalid characters\r\nbanner exchange: Connection to %s port %d: invalid format", s.hostName, s.port)
	}
	return viaSSH(KindConnect, err, "%s port %d: %s", s.hostName, s.port, strings.TrimPrefix(err.Error(), "ssh: handshake failed: ssh: "))
}

// plain is the system's own text of an error, as C programs print it.
func plain(err error) string {
	var no syscall.Errno
	if errors.As(err, &no) {
		t := no.Error()
		return strings.ToUpper(t[:1]) + t[1:]
	}
	if errors.Is(err, fs.ErrNotExist) {
		return "No such file or directory"
	}
	return err.Error()
}
