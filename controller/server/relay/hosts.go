package relay

import (
	"context"
	"crypto/ed25519"
	"database/sql"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"
	"unicode"

	"volant/controller/server/store"
	wire "volant/wire/relay"
)

// Hosts are those whose agents may call, in the database.
type Hosts struct {
	DB  *store.DB
	Log *slog.Logger
	// Changed is called after hosts came or went.
	Changed func()
	Now     func() time.Time // the clock

	mu   sync.Mutex
	seen map[string]time.Time // by key: what the database does not know yet
}

// NewHosts are those of a database.
func NewHosts(db *store.DB, log *slog.Logger) *Hosts {
	return &Hosts{DB: db, Log: log, Changed: func() {}, Now: time.Now}
}

// Host is a host whose agent calls.
type Host struct {
	Name    string            `json:"name"`
	Agent   ed25519.PublicKey `json:"agent"`
	Groups  []string          `json:"groups"`
	Made    time.Time         `json:"made"`
	Seen    time.Time         `json:"seen"`
	Address string            `json:"address"`
	Release string            `json:"release"`
	System  string            `json:"system,omitempty"`
	User    string            `json:"user"` // that the agent runs as
}

func encoded(key ed25519.PublicKey) string { return base64.StdEncoding.EncodeToString(key) }

// List are all hosts, by name.
func (h *Hosts) List(ctx context.Context) (out []*Host, err error) { return h.list(ctx, "") }

func (h *Hosts) list(ctx context.Context, where string, args ...any) (out []*Host, err error) {
	rows, err := h.DB.Read().QueryContext(ctx, "SELECT name, agent, host_groups, made, seen, address, release, system, account FROM callers "+where+" ORDER BY name", args...)
	if err != nil {
		return nil, fmt.Errorf("reading the hosts that call: %w", err)
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	h.mu.Lock()
	defer h.mu.Unlock()
	for rows.Next() {
		var o Host
		var key, groups string
		var made, seen int64
		if err := rows.Scan(&o.Name, &key, &groups, &made, &seen, &o.Address, &o.Release, &o.System, &o.User); err != nil {
			return nil, fmt.Errorf("reading the hosts that call: %w", err)
		}
		if o.Agent, err = base64.StdEncoding.DecodeString(key); err != nil {
			return nil, fmt.Errorf("reading the hosts that call: %w", err)
		}
		if err := json.Unmarshal([]byte(groups), &o.Groups); err != nil {
			return nil, fmt.Errorf("reading the hosts that call: %w", err)
		}
		o.Made, o.Seen = time.UnixMilli(made), time.UnixMilli(seen)
		if at := h.seen[string(o.Agent)]; at.After(o.Seen) {
			o.Seen = at
		}
		out = append(out, &o)
	}
	return out, rows.Err()
}

// admit decides about an agent that calls. One that is new needs a token.
func (h *Hosts) admit(ctx context.Context, key ed25519.PublicKey, from string, hello wire.Hello) (w wire.Welcome, err error) {
	if host, _, err := net.SplitHostPort(from); err == nil {
		from = host
	}
	known, err := h.list(ctx, "WHERE agent = $1", encoded(key))
	if err != nil {
		return w, err
	}
	release, system := short(hello.Release), short(hello.System)
	if len(known) > 0 {
		h.saw(key)
		if o := known[0]; o.Address != from || o.Release != release || o.System != system {
			err = h.write(ctx, "UPDATE callers SET address = $1, release = $2, system = $3 WHERE agent = $4", from, release, system, encoded(key))
		}
		return wire.Welcome{Name: known[0].Name}, err
	}
	now := h.Now().UnixMilli()
	err = h.DB.Write(ctx, func(tx *sql.Tx) error {
		var id int64
		var groups string
		err := tx.QueryRowContext(ctx, `UPDATE enrolments SET hosts = hosts - 1 WHERE digest = $1 AND hosts > 0 AND expires > $2
			AND made > coalesce((SELECT at FROM removed_callers WHERE agent = $3), 0) RETURNING id, host_groups`, digest(hello.Token), now, encoded(key)).Scan(&id, &groups)
		if errors.Is(err, sql.ErrNoRows) {
			w = wire.Welcome{Gone: true, Refused: "this host is not known here, and its token is used up or has expired"}
			return nil
		}
		if err != nil {
			return err
		}
		name, err := free(ctx, tx, hostName(hello.Name))
		if err != nil {
			return err
		}
		w.Name = name
		_, err = tx.ExecContext(ctx, `INSERT INTO callers (agent, name, host_groups, enrolment, made, seen, address, release, system, account)
			VALUES ($1, $2, $3, $4, $5, $5, $6, $7, $8, $9)`, encoded(key), name, groups, id, now, from, release, system, hostName(hello.User))
		return err
	})
	if err == nil && w.Refused == "" {
		h.Log.Info("A host was enrolled", "host", w.Name, "from", from)
		h.Changed()
	}
	return w, err
}

// maxText bounds what a host says of itself.
const maxText = 200

func short(s string) string {
	s = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return -1
		}
		return r
	}, s)
	return s[:min(len(s), maxText)]
}

// hostName makes a name for the inventory of what a host calls itself. Patterns have a
// meaning for other characters, and a host named 127.0.0.1 would get the tasks for localhost.
func hostName(s string) string {
	s = strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-", r) {
			return r
		}
		return '-'
	}, s)
	if s = strings.Trim(s, "-."); s == "" || s == "all" || s == "localhost" || s == "127.0.0.1" || s == "ungrouped" {
		s = "host"
	}
	return s[:min(len(s), maxText)]
}

// free is a name that no other host or group has, in any inventory that runs on record had. A
// host never takes the place of another by its name: playbooks may give that one secrets.
func free(ctx context.Context, tx *sql.Tx, name string) (string, error) {
	for i, try := 2, name; ; i, try = i+1, fmt.Sprintf("%s-%d", name, i) {
		var n int
		err := tx.QueryRowContext(ctx, `SELECT (SELECT count(*) FROM callers WHERE name = $1) + (SELECT count(*) FROM host_groups WHERE name = $1)
			+ (SELECT count(*) FROM hosts WHERE name = $1 AND name NOT IN (SELECT name FROM removed_callers))`, try).Scan(&n)
		if err != nil || n == 0 {
			return try, err
		}
	}
}

// Remove takes a host out. Its agent is not let in again without a new token.
func (h *Hosts) Remove(ctx context.Context, name string) (key ed25519.PublicKey, err error) {
	list, err := h.list(ctx, "WHERE name = $1", name)
	if err != nil || len(list) == 0 {
		return nil, err
	}
	agent := encoded(list[0].Agent)
	if err := h.write(ctx, "INSERT INTO removed_callers (agent, name, at) VALUES ($1, $2, $3) ON CONFLICT (agent) DO UPDATE SET name = excluded.name, at = excluded.at",
		agent, name, h.Now().UnixMilli()); err != nil {
		return nil, err
	}
	if err := h.write(ctx, "DELETE FROM callers WHERE agent = $1", agent); err != nil {
		return nil, err
	}
	h.Changed()
	return list[0].Agent, nil
}

// absent says why a run cannot be led to an agent.
func (h *Hosts) absent(ctx context.Context, key ed25519.PublicKey) string {
	list, err := h.list(ctx, "WHERE agent = $1", encoded(key))
	if err != nil || len(list) == 0 {
		return "this host does not call this server"
	}
	return "this host is not connected to the server; it was last seen on " + list[0].Seen.UTC().Format("2006-01-02 15:04 MST")
}

func (h *Hosts) saw(key ed25519.PublicKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.seen == nil {
		h.seen = map[string]time.Time{}
	}
	h.seen[string(key)] = h.Now()
}

// left notes that an agent is not connected any more.
func (h *Hosts) left(key ed25519.PublicKey) { h.saw(key) }

// keepSeen is how often the database learns when hosts were last seen.
const keepSeen = 5 * time.Minute

// Keep writes down when hosts were last seen, until ctx ends. present are those that are
// connected.
func (h *Hosts) Keep(ctx context.Context, present func() []string) {
	for {
		select {
		case <-time.After(keepSeen):
		case <-ctx.Done():
			h.flush(context.WithoutCancel(ctx), present())
			return
		}
		h.flush(ctx, present())
		h.Changed() // the inventory says when hosts were last seen
	}
}

func (h *Hosts) flush(ctx context.Context, present []string) {
	h.mu.Lock()
	seen := h.seen
	h.seen = nil
	h.mu.Unlock()
	if seen == nil {
		seen = map[string]time.Time{}
	}
	for _, key := range present {
		seen[key] = h.Now()
	}
	if len(seen) == 0 {
		return
	}
	err := h.DB.Write(ctx, func(tx *sql.Tx) error {
		s, err := tx.PrepareContext(ctx, "UPDATE callers SET seen = $1 WHERE agent = $2")
		if err != nil {
			return err
		}
		defer s.Close() //nolint:errcheck // with the transaction
		for key, at := range seen {
			if _, err := s.ExecContext(ctx, at.UnixMilli(), encoded(ed25519.PublicKey(key))); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		h.Log.Warn("It cannot be noted when hosts were last seen", "error", err)
	}
}

func (h *Hosts) write(ctx context.Context, query string, args ...any) error {
	err := h.DB.Write(ctx, func(tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, query, args...)
		return err
	})
	if err != nil {
		return fmt.Errorf("writing down the hosts that call: %w", err)
	}
	return nil
}
