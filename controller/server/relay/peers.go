package relay

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"volant/internal/panics"
	"volant/internal/wait"
	"volant/wire/outbound"
	"volant/wire/session"
)

// An agent connects to one server, but runs of all servers need it. So each relay keeps a TLS connection to
// the TCP port of each other one. It learns there which agents are connected, and opens a stream for each link
// to one of them. This works without the database.

const (
	peerPoll    = 500 * time.Millisecond
	peerTimeout = 5 * time.Second
	maxPeerList = 64 << 20 // bytes
)

// Peers are the relays of the other servers.
type Peers struct {
	Addresses func() []string
	Token     string // proves that a client is one of the servers
}

// peer is a connection to another relay.
type peer struct {
	address string
	conn    session.Conn
	agents  map[string]peerAgent // by key; guarded by Relay.mu
}

// peerRequest begins a stream. It asks for a link to an agent, or else for a peerList.
type peerRequest struct {
	Agent   []byte `json:"agent,omitempty"`
	User    string `json:"user,omitempty"`    // whose run asks; empty if unknown
	Version uint64 `json:"version,omitempty"` // of the list that the asking relay has
}

// keepPeers follows the relays of other servers until ctx ends.
func (r *Relay) keepPeers(ctx context.Context) {
	work := panics.Group{Log: r.Log}
	defer work.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // after a panic, or the wait would not end
	following := map[string]context.CancelFunc{}
	for r.Peers != nil && ctx.Err() == nil {
		addresses := r.Peers.Addresses()
		for address, stop := range following {
			if !slices.Contains(addresses, address) {
				stop()
				delete(following, address)
			}
		}
		for _, address := range addresses {
			if following[address] == nil {
				ctx, stop := context.WithCancel(ctx)
				following[address] = stop
				work.Loop(ctx, func(ctx context.Context) { r.keepPeer(ctx, address) }) // ends with ctx
			}
		}
		wait.Sleep(ctx, peerPoll)
	}
}

func (r *Relay) keepPeer(ctx context.Context, address string) {
	for warned := false; ctx.Err() == nil; wait.Sleep(ctx, peerPoll) {
		conn, err := r.dialPeer(ctx, address)
		if err == nil {
			warned = false
			err = r.follow(ctx, &peer{address: address, conn: conn})
		}
		if !warned && ctx.Err() == nil {
			warned = true
			r.Log.Warn("The relay of another server is not responding; check its relay.peer_address", "address", address, "error", err)
		}
	}
}

// dialPeer upgrades an HTTPS connection to a mux. All relays have the same key.
func (r *Relay) dialPeer(ctx context.Context, address string) (session.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	transport := &http.Transport{TLSHandshakeTimeout: peerTimeout, TLSClientConfig: &tls.Config{
		MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, //nolint:gosec // the key is pinned instead
		VerifyConnection: func(s tls.ConnectionState) error {
			if !r.Identity.Public().Equal(s.PeerCertificates[0].PublicKey) {
				return session.ErrPin
			}
			return nil
		},
	}}
	defer transport.CloseIdleConnections()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+address+peerPath, http.NoBody)
	if err != nil {
		return nil, err
	}
	req.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {peerProtocol}, "Authorization": {"Bearer " + r.Peers.Token}}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	rw, ok := resp.Body.(io.ReadWriteCloser)
	if !ok || resp.StatusCode != http.StatusSwitchingProtocols {
		return nil, errors.Join(fmt.Errorf("the server returned %s", resp.Status), resp.Body.Close())
	}
	return session.NewMux(rw, session.MuxOptions{Window: peerWindow, Buffer: peerBuffer}), nil
}

// follow keeps the list of a peer's agents up to date until it stops answering.
func (r *Relay) follow(ctx context.Context, p *peer) error {
	defer p.conn.Close(session.CodeDone, "") //nolint:errcheck // it may have ended
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.peers, p)
		r.names = nil
		r.peerLost = time.Now() // its agents will connect to another server
		clear(r.returned)
		r.noteMoving(p, r.peerLost)
	}()
	for version := uint64(0); ; wait.Sleep(ctx, peerPoll) {
		var list peerList
		s, err := p.ask(ctx, peerRequest{Version: version}, func(s io.Reader) error { return json.NewDecoder(io.LimitReader(s, maxPeerList)).Decode(&list) })
		if err != nil {
			return err
		}
		s.Reset()
		version = list.Version
		r.applyList(p, list)
	}
}

// ask opens a stream with a request, and has its answer read.
func (p *peer) ask(ctx context.Context, req peerRequest, read func(io.Reader) error) (session.Stream, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	s, err := p.conn.OpenStream(ctx)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, s.Reset)()
	if err = outbound.Write(s, req); err == nil {
		err = read(s)
	}
	if err != nil {
		s.Reset()
		return nil, err
	}
	return s, nil
}

// open is Relay.open for an agent of the peer.
func (p *peer) open(ctx context.Context, user string, key ed25519.PublicKey) (_ io.ReadWriteCloser, w outbound.Welcome) {
	s, err := p.ask(ctx, peerRequest{Agent: key, User: user}, func(s io.Reader) error { return outbound.Read(s, &w) })
	if err != nil {
		return nil, outbound.Welcome{Refused: "the server that this host is connected to is not responding"}
	}
	if w.Refused != "" {
		s.Reset()
		return nil, w
	}
	return outbound.Local{Stream: s}, w
}

// locate finds the latest connection of an agent, here or at a peer. An earlier one may not
// have timed out yet. The caller holds mu.
func (r *Relay) locate(key ed25519.PublicKey) (here *agent, at *peer, since time.Time) {
	if here = r.agents[string(key)]; here != nil {
		since = here.since
	}
	for p := range r.peers {
		if a, ok := p.agents[string(key)]; ok && a.Since.After(since) {
			here, at, since = nil, p, a.Since
		}
	}
	return here, at, since
}
