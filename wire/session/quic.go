package session

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"volant/wire"
)

// Times of a connection. The heartbeat is QUIC's own, from the side that dialled.
const (
	Heartbeat        = 15 * time.Second
	idleTimeout      = 40 * time.Second // above two heartbeats
	handshakeTimeout = 5 * time.Second
	closeTimeout     = 200 * time.Millisecond // for the packets that say that an endpoint closes
	wantBuffer       = 7 << 20                // bytes of socket buffer asked for; the kernel may give less
	// firstPacket is what passes wherever QUIC may be spoken: IPv6 carries 1280
	// bytes everywhere, 48 of them headers.
	firstPacket = 1200
	// connectionIDLength is in bytes. Each connection has several random IDs, and a collision
	// breaks one. With quic-go's 4 bytes, 30,000 connections on a socket usually have one.
	connectionIDLength = 8
)

// Endpoint is a socket that dials and accepts connections: one UDP socket per
// process and address family, or a tunnel.
type Endpoint struct {
	id         *Identity
	conn       net.PacketConn
	tr         *quic.Transport
	packet     uint16      // bytes of the first packets
	small      atomic.Bool // see KeepPacketsSmall
	handshakes handshakes
	// buffer is the receive buffer the kernel gave, in bytes; 0: not known.
	buffer int
	// closeWithin replaces closeTimeout in tests.
	closeWithin time.Duration

	mu    sync.Mutex // guards conns
	conns map[*quic.Conn]struct{}
}

// NewEndpoint takes over udp.
func NewEndpoint(udp *net.UDPConn, id *Identity) *Endpoint {
	_ = udp.SetReadBuffer(wantBuffer) // best effort: less only costs speed
	_ = udp.SetWriteBuffer(wantBuffer)
	e := newEndpoint(socket{udp}, id)
	e.buffer = receiveBuffer(udp)
	return e
}

func newEndpoint(conn net.PacketConn, id *Identity) *Endpoint {
	rk := quic.StatelessResetKey(id.resetKey())
	e := &Endpoint{id: id, conn: conn, tr: &quic.Transport{Conn: conn, StatelessResetKey: &rk, ConnectionIDLength: connectionIDLength}, packet: firstPacket}
	e.tr.VerifySourceAddress, e.tr.ConnContext = e.handshakes.needsRetry, e.handshakes.begin
	return e
}

// Addr is the local address; nil for a tunnel.
func (e *Endpoint) Addr() *net.UDPAddr {
	a, _ := e.conn.LocalAddr().(*net.UDPAddr)
	return a
}

// AdmitWith replaces the limit on the handshakes of one address. admit is asked before each
// handshake and must not block; done is called when that ends. Call AdmitWith before Listen.
func (e *Endpoint) AdmitWith(admit func(netip.Addr) (done func(), ok bool)) {
	e.handshakes.admit = admit
}

// Busy reports whether a dial failed because the other side had too many handshakes in progress.
func Busy(err error) bool {
	var tr *quic.TransportError
	return errors.As(err, &tr) && tr.Remote && tr.ErrorCode == quic.ConnectionRefused
}

// KeepPacketsSmall turns path MTU discovery off for new connections. It costs each of them ten
// packets, as many as a short run needs, and only pays for a side that sends large files. A connection
// without full-size pings must not use discovery: if the path narrows, heartbeats still pass and data does not.
func (e *Endpoint) KeepPacketsSmall() { e.small.Store(true) }

// Restarted reports whether a connection ended since the other side lost it, as a process
// that was killed and started again does.
func Restarted(err error) bool {
	var reset *quic.StatelessResetError
	return errors.As(err, &reset)
}

// BufferShortfall is how many bytes of receive buffer the kernel refused; 0
// when it gave what was asked for, or nothing is known of it.
func (e *Endpoint) BufferShortfall() int {
	if e.buffer == 0 {
		return 0
	}
	return max(0, wantBuffer-e.buffer)
}

// Close ends every connection and the socket. It tells the other sides, which would
// otherwise only find out by a timeout.
func (e *Endpoint) Close() error {
	e.closeConns()
	err := errors.Join(e.tr.Close(), e.conn.Close())
	if errors.Is(err, net.ErrClosed) { // a tunnel whose stream ended first
		return nil
	}
	return err
}

// closeConns closes the connections that are up with CodeShutdown. A tunnel that
// takes no more bytes holds that up, so it is not waited for longer than tellWithin.
func (e *Endpoint) closeConns() {
	e.mu.Lock()
	conns := slices.Collect(maps.Keys(e.conns))
	e.mu.Unlock()
	if len(conns) == 0 {
		return
	}
	told := make(chan struct{})
	go func() { // ends when all were told, or with the socket, which is closed next
		defer close(told)
		var all sync.WaitGroup
		for _, c := range conns {
			all.Go(func() { _ = c.CloseWithError(quic.ApplicationErrorCode(CodeShutdown), "the peer is shutting down") })
		}
		all.Wait()
	}()
	select {
	case <-told:
	case <-time.After(cmp.Or(e.closeWithin, closeTimeout)):
	}
}

func (e *Endpoint) quicConfig(dialler bool) *quic.Config {
	c := &quic.Config{
		InitialPacketSize:       e.packet,
		HandshakeIdleTimeout:    handshakeTimeout,
		MaxIdleTimeout:          idleTimeout,
		MaxIncomingStreams:      wire.MaxSlots + 16,
		MaxIncomingUniStreams:   -1,
		DisablePathMTUDiscovery: e.small.Load(),
	}
	if dialler {
		c.KeepAlivePeriod = Heartbeat
	} else {
		c.RequireStreamCreditRelease = true // see streamCredit
	}
	return c
}

// Dial connects to addr and checks that the peer owns the pinned key: ErrPin
// when it owns another. The connection is up only when its first frame has
// come: until then the other side may still refuse.
func (e *Endpoint) Dial(ctx context.Context, addr net.Addr, pin ed25519.PublicKey) (Conn, error) {
	return e.dial(ctx, addr, pin, alpn)
}

func (e *Endpoint) dial(ctx context.Context, addr net.Addr, pin ed25519.PublicKey, protocol string) (Conn, error) {
	config := e.id.dialConfig(pin)
	config.NextProtos = []string{protocol}
	c, err := e.tr.Dial(ctx, addr, config, e.quicConfig(true))
	if err != nil {
		return nil, fmt.Errorf("dialling %s: %w", addr, mapErr(err))
	}
	return e.newQUIC(c)
}

// Listener accepts connections on an endpoint.
type Listener struct {
	l *quic.Listener
	e *Endpoint
}

// Listen accepts peers whose key allow accepts; allow must not block for long.
func (e *Endpoint) Listen(allow func(ed25519.PublicKey) error) (*Listener, error) {
	config := e.id.tlsConfig(allow)
	config.NextProtos = append(config.NextProtos, pooledALPN)
	l, err := e.tr.Listen(config, e.quicConfig(false))
	if err != nil {
		return nil, fmt.Errorf("listening on %s: %w", e.conn.LocalAddr(), err)
	}
	return &Listener{l: l, e: e}, nil
}

// Accept returns the next connection.
func (l *Listener) Accept(ctx context.Context) (Conn, error) {
	for {
		c, err := l.l.Accept(ctx)
		if err != nil {
			return nil, err
		}
		handshakeDone(c.Context())
		q, err := l.e.newQUIC(c)
		if err != nil {
			continue // already closed again
		}
		return q, nil
	}
}

// Close stops accepting; connections stay.
func (l *Listener) Close() error { return l.l.Close() }

type quicConn struct {
	c      *quic.Conn
	peer   ed25519.PublicKey
	credit *streamCredit // nil unless the connection is pooled
}

func (e *Endpoint) newQUIC(c *quic.Conn) (Conn, error) {
	state := c.ConnectionState().TLS
	k, err := peerKey(state)
	if err != nil {
		_ = c.CloseWithError(quic.ApplicationErrorCode(CodeProtocol), err.Error())
		return nil, err
	}
	e.mu.Lock()
	if e.conns == nil {
		e.conns = map[*quic.Conn]struct{}{}
	}
	e.conns[c] = struct{}{}
	e.mu.Unlock()
	context.AfterFunc(c.Context(), func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.conns, c)
	})
	q := &quicConn{c: c, peer: k}
	if state.NegotiatedProtocol == pooledALPN {
		q.credit = new(streamCredit)
	}
	return q, nil
}

func (q *quicConn) OpenStream(ctx context.Context) (Stream, error) {
	s, err := q.c.OpenStreamSync(ctx)
	if err != nil {
		return nil, mapErr(err)
	}
	return &quicStream{Stream: s}, nil
}

func (q *quicConn) AcceptStream(ctx context.Context) (Stream, error) {
	s, err := q.c.AcceptStream(ctx)
	if err != nil {
		return nil, mapErr(err)
	}
	q.credit.accepted(s)
	return &quicStream{Stream: s}, nil
}

func (q *quicConn) Peer() ed25519.PublicKey  { return q.peer }
func (q *quicConn) RTT() time.Duration       { return q.c.ConnectionStats().SmoothedRTT }
func (q *quicConn) RemoteAddr() string       { return q.c.RemoteAddr().String() }
func (q *quicConn) Context() context.Context { return q.c.Context() }

func (q *quicConn) Packets() (received, sent uint64) {
	s := q.c.ConnectionStats()
	return s.PacketsReceived, s.PacketsSent
}

func (q *quicConn) Close(code Code, reason string) error {
	return q.c.CloseWithError(quic.ApplicationErrorCode(code), reason)
}

// mapErr turns quic-go's errors into this package's where a caller branches.
func mapErr(err error) error {
	if err == nil { // before the variables below are allocated
		return nil
	}
	var stream *quic.StreamError
	var app *quic.ApplicationError
	switch {
	case errors.As(err, &stream) && stream.Remote:
		return ErrReset
	case errors.As(err, &app) && app.Remote:
		return &ClosedError{Code: Code(app.ErrorCode), Reason: app.ErrorMessage}
	}
	var tr *quic.TransportError
	switch {
	case !errors.As(err, &tr):
	case errors.Is(err, ErrPin):
		return ErrPin
	case tr.Remote && tr.ErrorCode.IsCryptoError():
		return fmt.Errorf("%w: %w", ErrNotServed, err)
	}
	return err
}
