package relay

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"volant/controller/server/setup/settings"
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
	slices.SortFunc(list.Controllers, func(a, b Controller) int {
		return cmp.Or(bytes.Compare(a.Key, b.Key), cmp.Compare(a.Name, b.Name))
	})
	return list
}

// keyLists has the encoded list of keys for the hosts of each project. It is never modified.
type keyLists struct {
	keys       *Keys
	restricted bool
	byProject  map[string][]byte // "" stands for the unassigned hosts
}

// removedProject stands for all projects that the settings do not have. No project has this name.
const removedProject = ":removed"

// of returns the list for the hosts of a project.
func (l *keyLists) of(project string) []byte {
	if list, ok := l.byProject[project]; ok {
		return list
	}
	return l.byProject[removedProject]
}

// updateKeyLists reads the keys and the settings, and reports whether any list has changed.
func (r *Relay) updateKeyLists() bool {
	set, last := r.Access.Settings.Current(), r.Access.lists.Load()
	keys, err := r.Access.Keys()
	if err != nil {
		r.Log.Error("Reading the controller keys for agents failed", "error", err)
		if last == nil {
			return false
		}
		keys = last.keys // changed settings still apply
	}
	next := &keyLists{keys: keys, restricted: restricted(set), byProject: map[string][]byte{}}
	for _, project := range slices.AppendSeq([]string{"", removedProject}, maps.Keys(set.Projects)) {
		next.byProject[project], _ = json.Marshal(keys.list(set, project)) // it has only bytes and texts
	}
	r.Access.lists.Store(next)
	return last == nil || !maps.EqualFunc(last.byProject, next.byProject, bytes.Equal)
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
	lists := r.Access.lists.Load()
	if lists == nil {
		return // enforce sends them
	}
	var host assignment
	if lists.restricted {
		var known bool
		if host, known = r.assignment(ctx, a.conn.Peer()); !known {
			return // enforce sends them once the roster has the host
		}
	}
	list := lists.of(host.project)
	if bytes.Equal(list, g.sent) {
		return
	}
	signed := outbound.SignKeys(lists.keys.Signer, g.nonce, list)
	signed.Vouchers = lists.keys.Vouchers
	defer time.AfterFunc(outbound.AnswerWithin, func() { _ = a.conn.Close(session.CodeReconnect, "the agent is not reading from its connection") }).Stop()
	if json.NewEncoder(g).Encode(signed) == nil {
		g.sent = list
	}
}
