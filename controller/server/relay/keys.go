package relay

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"volant/controller/server/settings"
	"volant/wire/outbound"
	"volant/wire/session"
)

// Keys are the controller keys of all servers.
type Keys struct {
	// ByUser has them by the user that projects run as; "" is a server's own.
	ByUser   map[string][]Controller
	Signer   ed25519.PrivateKey // this server's own
	Vouchers []session.Voucher  // for Signer
}

// list returns the keys that the hosts of a project serve.
func (k *Keys) list(set *settings.Settings, project string) outbound.KeyList {
	list := outbound.KeyList{Restricted: restricted(set)}
	for user, keys := range k.ByUser {
		if user == "" || reaches(set, user, project) {
			list.Controllers = append(list.Controllers, keys...)
		}
	}
	slices.SortFunc(list.Controllers, func(a, b Controller) int { return bytes.Compare(a.Key, b.Key) })
	return list
}

// greeting is the stream on which an agent sent its Hello. It carries heartbeats from the agent, and lists of
// keys to it.
type greeting struct {
	session.Stream
	nonce string // empty if the agent takes no lists

	mu   sync.Mutex // guards sent, and writing
	sent []byte
}

// sendKeys tells an agent which keys to serve, unless it knows.
func (r *Relay) sendKeys(ctx context.Context, a *agent) {
	g := a.greeting
	if r.Access == nil || g.nonce == "" {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	keys, set, project := r.Access.keys.Load(), r.Access.Settings.Current(), ""
	if keys == nil {
		return // enforce sends them
	}
	if restricted(set) {
		h := r.host(ctx, a.conn.Peer())
		if h == nil {
			return
		}
		project = h.Project
	}
	list, err := json.Marshal(keys.list(set, project))
	if err != nil || bytes.Equal(list, g.sent) {
		return
	}
	signed := outbound.SignKeys(keys.Signer, g.nonce, list)
	signed.Vouchers = keys.Vouchers
	defer time.AfterFunc(outbound.AnswerWithin, func() { _ = a.conn.Close(session.CodeReconnect, "the agent is not reading from its connection") }).Stop()
	if json.NewEncoder(g).Encode(signed) == nil {
		g.sent = list
	}
}
