package callhome

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"volant/hostagent/home"
	"volant/internal/wait"
	"volant/wire/session"
)

const (
	dialWithin = 15 * time.Second
	tcpAfter   = time.Second // after UDP has failed
)

// proxied is a connection through a proxy.
type proxied struct {
	session.Conn
	proxy string // host:port
}

// dial connects to the server over UDP. It also tries TCP with TLS, but only if tcp is set or there is a
// proxy, so that many agents that call at once do not double the server's work. A proxy is tried in parallel,
// since a host may have one that is not needed for this server. Names are looked up each time, since addresses
// change.
func (c *Caller) dial(ctx context.Context, s home.Call, tcp bool) (session.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialWithin)
	defer cancel()
	type end struct {
		conn session.Conn
		err  error
	}
	ends := make(chan end)
	over := make(chan struct{}) // closed when nobody waits for ends any more
	defer close(over)
	try := func(dial func() (session.Conn, error)) {
		conn, err := dial()
		select {
		case ends <- end{conn, err}:
		case <-over:
			if err == nil {
				_ = conn.Close(session.CodeReconnect, "another route was faster")
			}
		}
	}
	later := func(dial func() (session.Conn, error)) {
		try(func() (session.Conn, error) {
			if !wait.Sleep(ctx, tcpAfter) {
				return nil, ctx.Err()
			}
			return dial()
		})
	}
	var all error
	started := 0
	for _, address := range s.Addresses {
		started++
		go try(func() (session.Conn, error) { return c.dialUDP(ctx, address, s) }) // ends with ctx
		if tcp || s.Proxy != "" {
			started++
			go later(func() (session.Conn, error) { return c.Identity.DialTLS(ctx, address, s.Relay) }) // as above
		}
		if s.Proxy != "" {
			started++
			go later(func() (session.Conn, error) { return c.dialThroughProxy(ctx, address, s) }) // as above
		}
	}
	for range started {
		e := <-ends
		if e.err == nil {
			return e.conn, nil
		}
		all = errors.Join(all, e.err)
	}
	return nil, all
}

func (c *Caller) dialThroughProxy(ctx context.Context, address string, s home.Call) (session.Conn, error) {
	proxy, err := parseProxy(s.Proxy)
	if err != nil {
		return nil, err
	}
	tcp, err := dialProxy(ctx, proxy, address)
	if err != nil {
		return nil, err
	}
	conn, err := c.Identity.DialTLSOver(ctx, tcp, address, s.Relay)
	if err != nil {
		return nil, fmt.Errorf("through the proxy %s: %w", proxy.Host, err)
	}
	return proxied{conn, proxy.Host}, nil
}

func (c *Caller) dialUDP(ctx context.Context, address string, s home.Call) (session.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, fmt.Errorf("calling %s: %w", address, err)
	}
	ips, err := net.DefaultResolver.LookupIPAddr(ctx, host)
	if err != nil {
		return nil, fmt.Errorf("calling %s: %w", address, err)
	}
	n, err := net.DefaultResolver.LookupPort(ctx, "udp", port)
	if err != nil {
		return nil, fmt.Errorf("calling %s: %w", address, err)
	}
	udp, err := net.ListenUDP("udp", nil)
	if err != nil {
		return nil, fmt.Errorf("calling %s: %w", address, err)
	}
	e := session.NewEndpoint(udp, c.Identity)
	e.KeepPacketsSmall()
	var all error
	for _, ip := range ips {
		conn, err := e.Dial(ctx, &net.UDPAddr{IP: ip.IP, Zone: ip.Zone, Port: n}, s.Relay)
		if err == nil {
			e.EndWith(conn)
			return conn, nil
		}
		all = errors.Join(all, err)
	}
	return nil, errors.Join(all, e.Close())
}

// Redial opens a new connection to one of the home's servers, and closes it again.
func (c *Caller) Redial(ctx context.Context) error {
	calls, err := c.Home.Calls()
	if err == nil && len(calls) == 0 {
		return errors.New("the agent has no server")
	}
	for _, s := range calls {
		var conn session.Conn
		if conn, err = c.dial(ctx, s, true); err == nil {
			_ = conn.Close(session.CodeDone, "") // the handshake was the test
			return nil
		}
	}
	return err
}
