package fleet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"volant/bootstrap"
	"volant/wire/session"
)

// callFailed says that calling gave nothing and SSH is to be asked.
type callFailed struct{ err error }

func (e *callFailed) Error() string { return e.err.Error() }

var errSilent = errors.New("it does not respond")

// errLoginOutdated says that an agent refused the controller that had just enrolled. It does so
// when users or login files changed in between, as they do while cloud-init runs.
var errLoginOutdated = errors.New("the agent refused this controller immediately after the login (see the agent's log)")

// callStarted dials an agent that is expected to run, as when SSH just spoke to it.
func (d *dialer) callStarted(ctx context.Context, began func()) (*conn, error) {
	var err error
	until := time.Now().Add(dialBudget)
	for try := 1; time.Now().Before(until); try++ {
		var c *conn
		if c, err = d.callNow(ctx, dialTimeout, nil, began); err == nil {
			return c, nil
		}
		if errors.Is(err, session.ErrNotServed) {
			return nil, err
		}
		if errors.Is(err, session.ErrPin) {
			break // not a matter of patience
		}
		select {
		case <-time.After(min(time.Duration(try)*50*time.Millisecond, time.Second)):
		case <-ctx.Done():
			return nil, &callError{err}
		}
	}
	return nil, &callError{fmt.Errorf("it is running but does not respond at %s (check the firewall): %w", d.pin.Load().Address, err)}
}

// callError says that an agent could not be reached over UDP.
type callError struct{ err error }

func (e *callError) Error() string { return "Failed to connect to the agent via UDP: " + e.err.Error() }
func (e *callError) Unwrap() error { return e.err }

// agentError says that the way to an agent works, but the agent does not.
type agentError struct{ err error }

func (e *agentError) Error() string {
	return "The host was reached, but its agent failed: " + e.err.Error()
}
func (e *agentError) Unwrap() error { return e.err }

// blameAgent completes the error of a handshake through a login that has succeeded. err may be nil.
func blameAgent(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil || errors.Is(err, session.ErrNotServed) || errors.Is(err, errOver) {
		return err
	}
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		err = fmt.Errorf("it does not respond: %w", err)
	}
	return &agentError{err}
}

// sameAddress tells whether the host's name still stands for the address the
// agent was met at. While the name service fails, it is taken as it is.
func (d *dialer) sameAddress(ctx context.Context) bool {
	host, _, err := net.SplitHostPort(d.pin.Load().Address)
	if err != nil {
		return false
	}
	if strings.EqualFold(host, d.to.HostName) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, resolveAfter)
	defer cancel()
	addrs, err := bootstrap.LookupHost(ctx, d.to.HostName)
	if dns, ok := errors.AsType[*net.DNSError](err); ok && dns.IsNotFound {
		return false
	}
	return err != nil || slices.Contains(addrs, host)
}

// call dials the pinned agent and waits for its first frame.
func (d *dialer) call(ctx context.Context, timeout time.Duration, suspected func() bool) (c *conn, err error) {
	return d.callNow(ctx, timeout, suspected, func() {})
}

// callNow is call that says when its turn has come.
func (d *dialer) callNow(ctx context.Context, timeout time.Duration, suspected func() bool, began func()) (c *conn, err error) {
	p := d.pin.Load()
	release, err := d.f.backlog.acquire(ctx, d.f.dials)
	if err != nil {
		return nil, err
	}
	defer release()
	began()
	start := time.Now()
	defer d.f.countConnect("call", time.Now(), &err)
	ctx, cancel := context.WithTimeout(ctx, timeout+time.Duration(len(d.f.dials))*extraPerHandshake)
	defer cancel()
	addr, err := net.ResolveUDPAddr("udp", p.Address)
	if err != nil {
		return nil, fmt.Errorf("connecting to the agent: %w", err)
	}
	e, err := d.f.endpoint(addr.IP)
	if err != nil {
		return nil, err
	}
	if d.f.large() {
		e.KeepPacketsSmall()
	}
	ctx, stop := untilRefused(ctx, addr, probeAfter+time.Duration(len(d.f.dials)-1)*probePerHandshake)
	defer stop()
	conn, err := e.Dial(ctx, addr, p.Agent)
	if err != nil {
		if errors.Is(context.Cause(ctx), errRefused) {
			err = fmt.Errorf("dialling %s: %w", addr, errRefused)
		}
		return nil, err
	}
	c, err = d.f.handshake(ctx, conn, p.Connection, suspected)
	if err != nil {
		_ = conn.Close(session.CodeProtocol, err.Error())
		return nil, err
	}
	c.udp = addr
	if time.Since(start) > slowHandshake {
		d.f.overload.note()
	}
	d.f.cfg.Metrics.RoundTrip(conn.RTT())
	return c, nil
}

// errRefused says that nothing listens at the agent's address.
var errRefused = errors.New("nothing is listening on the port")

// probeAfter is how long an agent may take before it is asked whether anything
// listens at its port at all. Each other handshake at the same time adds to that.
const (
	probeAfter        = 100 * time.Millisecond
	probePerHandshake = 5 * time.Millisecond
)

// untilRefused ends the context early when the host says that the port is
// closed: QUIC's shared socket is not told, a socket connected to the port is.
func untilRefused(ctx context.Context, addr *net.UDPAddr, after time.Duration) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	done := make(chan struct{})
	timer := time.AfterFunc(after, func() {
		defer close(done)
		if portClosed(ctx, addr) {
			cancel(errRefused)
		}
	})
	return ctx, func() {
		cancel(nil)
		if !timer.Stop() {
			<-done
		}
	}
}

// portProbes are how often it is asked whether anything listens: a kernel says no
// six times at first and once a second from then on, and what QUIC sent again
// may have used that up.
const portProbes = 26

// portClosed tells whether the host says that nothing listens at the address. It
// takes at most a second and a half; no news is no answer.
func portClosed(ctx context.Context, addr *net.UDPAddr) bool {
	c, err := net.DialUDP("udp", nil, addr)
	if err != nil {
		return false
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.SetReadDeadline(time.Now()) })()
	for range portProbes { // a datagram too short to be QUIC: ignored where an agent is
		if _, err = c.Write([]byte{0}); err != nil {
			break
		}
		_ = c.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
		if _, err = c.Read(make([]byte, 1)); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) || ctx.Err() != nil {
			break
		}
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
