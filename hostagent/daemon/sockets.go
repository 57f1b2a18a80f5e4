package daemon

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/hostagent/home"
	"volant/wire/session"
)

// sockets are what controllers connect to: a socket in the home, for those that come
// through SSH, and a UDP port for QUIC unless Listen is "none".
type sockets struct {
	local *net.UnixListener // nil where it cannot be opened
	ep    *session.Endpoint
	quic  *session.Listener // nil with ep
}

func openSockets(h home.Home, a *Agent, id *session.Identity, g *home.Gate, opt ServeOptions) (in *sockets, err error) {
	in = &sockets{}
	if in.local, err = listenLocal(h); err != nil {
		if opt.Listen == "none" {
			return nil, err
		}
		a.log.Warn("Cannot accept controller connections through SSH", "err", err)
	}
	if opt.Listen == "none" {
		return in, nil
	}
	udp, err := bind(h, opt)
	if err != nil {
		return nil, errors.Join(err, in.close())
	}
	if !home.HasAddress(opt.Listen) {
		a.log.Warn("The listen address is not assigned to this host; until it is, controllers connect through SSH", "address", opt.Listen)
	}
	in.ep = session.NewEndpoint(udp, id)
	in.ep.KeepPacketsSmall()
	if n := in.ep.BufferShortfall(); n > 0 {
		a.log.Warn("The kernel limits the UDP receive buffer (net.core.rmem_max); large transfers are slower", "missing_bytes", n)
	}
	if in.quic, err = in.ep.Listen(g.Allow); err != nil {
		return nil, errors.Join(err, in.close())
	}
	return in, nil
}

// listenUDP binds an address even if the host does not have it now. Datagrams arrive as soon as
// it does.
func listenUDP(address *net.UDPAddr) (*net.UDPConn, error) {
	lc := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_FREEBIND, 1) // also for IPv6; without it, bind decides
		})
	}}
	c, err := lc.ListenPacket(context.Background(), "udp", address.String())
	if err != nil {
		return nil, err
	}
	return c.(*net.UDPConn), nil
}

// port is the UDP port, 0 without one.
func (in *sockets) port() int {
	if in.ep == nil {
		return 0
	}
	return in.ep.Addr().Port
}

// accept serves controllers until ctx ends, and then closes the sockets. Links end then,
// and their sub-tasks go on. conns counts both.
func (in *sockets) accept(ctx context.Context, a *Agent, id *session.Identity, g *home.Gate, conns *sync.WaitGroup) {
	if in.local != nil {
		conns.Go(func() { a.acceptLocal(ctx, in.local, id, g, conns) }) // ends with local
	}
	if in.quic == nil {
		<-ctx.Done()
	} else {
		a.acceptAll(ctx, in.quic, conns)
	}
	_ = in.close()
}

func (in *sockets) close() error {
	var err error
	if in.ep != nil {
		err = in.ep.Close()
	}
	return errors.Join(err, closeLocal(in.local))
}

func closeLocal(l *net.UnixListener) error {
	if l == nil {
		return nil
	}
	return l.Close()
}
