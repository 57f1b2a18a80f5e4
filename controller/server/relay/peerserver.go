package relay

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"io"
	"net/http"

	"volant/internal/panics"
	"volant/wire/outbound"
	"volant/wire/session"
)

const (
	peerPath     = "/peer"
	peerProtocol = "volant-peer/1"
	maxPeerLinks = 1 << 18
	peerWindow   = 1 << 20
	peerBuffer   = 64 << 10
)

// web answers HTTP on the TCP port: other servers, and new hosts.
func (r *Relay) web(ctx context.Context) http.Handler {
	if r.Peers == nil {
		return r.Web
	}
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		switch {
		case req.URL.Path != peerPath:
			r.Web.ServeHTTP(w, req)
		case subtle.ConstantTimeCompare([]byte(req.Header.Get("Authorization")), []byte("Bearer "+r.Peers.Token)) != 1:
			http.Error(w, "Only servers with the same encryption key can use this endpoint.", http.StatusForbidden)
		default:
			c, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				return
			}
			_, _ = io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: "+peerProtocol+"\r\n\r\n") // the mux notices a failure
			r.servePeer(ctx, session.NewMux(c, session.MuxOptions{Accept: maxPeerLinks, Window: peerWindow, Buffer: peerBuffer}))
		}
	})
}

// servePeer answers another relay until its connection or ctx ends.
func (r *Relay) servePeer(ctx context.Context, conn session.Conn) {
	streams := panics.Group{Log: r.Log}
	defer streams.Wait()
	defer conn.Close(session.CodeShutdown, "the server is shutting down") //nolint:errcheck // it may have ended
	for {
		s, err := conn.AcceptStream(ctx)
		if err != nil {
			return
		}
		streams.Go(func() { r.answerPeer(s) }) // ends with the stream
	}
}

func (r *Relay) answerPeer(s session.Stream) {
	defer s.Reset()
	var req peerRequest
	if outbound.Read(s, &req) != nil {
		return
	}
	if req.Agent == nil {
		_ = json.NewEncoder(s).Encode(r.listFor(req.Version)) // the peer has gone
		return
	}
	r.connect(s.Context(), req.User, outbound.Local{Stream: s}, req.Agent, r.agent(req.Agent).open)
}
