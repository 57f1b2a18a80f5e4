package cluster

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/controller/server/store"
)

// Server is a server as the database has it.
type Server struct {
	ID       string    `json:"id"`
	Name     string    `json:"name"`
	State    string    `json:"state" enum:"up,draining,drained,down,shut out"`
	Release  string    `json:"release"`
	KeyID    string    `json:"seal_key,omitempty" doc:"The same for servers that have the same seal key"`
	Runs     int       `json:"runs" doc:"Runs that it owns now"`
	Slots    int       `json:"runs_at_once"`
	Hosts    int       `json:"hosts" doc:"Hosts of these runs, as far as earlier runs tell"`
	Started  time.Time `json:"started" doc:"When it last joined"`
	Seen     time.Time `json:"last_seen"`
	Draining bool      `json:"draining" doc:"It starts no runs"`

	place          string
	lease, expired int64
	up, shutOut    bool
	answers        bool // it has missed no heartbeat
}

// States are all values of Server.State.
var States = []string{"up", "draining", "drained", "down", "shut out"}

// Up tells whether the server holds a lease and sends heartbeats.
func (s Server) Up() bool { return s.up }

// TakesRuns tells whether the server would start another run now.
func (s Server) TakesRuns() bool { return s.up && s.answers && !s.Draining && s.Runs < s.Slots }

func (s Server) state() string {
	switch {
	case s.shutOut:
		return "shut out"
	case !s.up:
		return "down"
	case s.Draining && s.Runs > 0:
		return "draining"
	case s.Draining:
		return "drained"
	}
	return "up"
}

// List returns all servers, by name.
func List(ctx context.Context, db *store.DB) ([]Server, error) {
	return readServers(ctx, db, db.Read(), "name, id")
}

type querier interface {
	QueryContext(context.Context, string, ...any) (*sql.Rows, error)
}

func readServers(ctx context.Context, db *store.DB, from querier, order string) (out []Server, err error) {
	const running = " FROM requests WHERE state IN ('asked', 'waiting', 'running') AND state = 'running' AND server = servers.id)"
	rows, err := from.QueryContext(ctx, `SELECT id, name, place, release, key_id, slots, started, seen, lease, expired, draining, shut_out, `+db.NowSQL()+`,
		(SELECT count(*)`+running+`, (SELECT CAST(coalesce(sum(hosts), 0) AS BIGINT)`+running+` FROM servers ORDER BY `+order)
	if err != nil {
		return nil, fmt.Errorf("reading the list of servers: %w", err)
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var s Server
		var started, seen, now int64
		if err := rows.Scan(&s.ID, &s.Name, &s.place, &s.Release, &s.KeyID, &s.Slots, &started, &seen, &s.lease, &s.expired, &s.Draining, &s.shutOut, &now, &s.Runs, &s.Hosts); err != nil {
			return nil, fmt.Errorf("reading the list of servers: %w", err)
		}
		if !db.Shared() { // it sends no heartbeats
			seen = now
		}
		s.Started, s.Seen = time.UnixMilli(started), time.UnixMilli(seen)
		silence := time.UnixMilli(now).Sub(s.Seen)
		s.up, s.answers = s.expired < s.lease && silence < expireAfter, silence < 2*beatEvery
		s.State = s.state()
		out = append(out, s)
	}
	return out, rows.Err()
}

// ByID finds a server in a list. It returns the zero value if there is none.
func ByID(list []Server, id string) Server {
	if i := slices.IndexFunc(list, func(s Server) bool { return s.ID == id }); i >= 0 {
		return list[i]
	}
	return Server{}
}

// ErrUnknown says that a name does not stand for exactly one server.
var ErrUnknown = errors.New("volant serve servers lists names and ids")

// Find finds a server by its id or its name.
func Find(ctx context.Context, db *store.DB, name string) (Server, error) {
	list, err := List(ctx, db)
	if err != nil {
		return Server{}, err
	}
	list = slices.DeleteFunc(list, func(s Server) bool { return s.ID != name && s.Name != name })
	if slices.ContainsFunc(list, func(s Server) bool { return !s.shutOut }) { // a replacement has taken the name
		list = slices.DeleteFunc(list, func(s Server) bool { return s.shutOut })
	}
	switch len(list) {
	case 0:
		return Server{}, fmt.Errorf("there is no server %.100q; %w", name, ErrUnknown)
	case 1:
		return list[0], nil
	}
	return Server{}, fmt.Errorf("%d servers are called %q, so name one by its id; %w", len(list), name, ErrUnknown)
}

// Drain keeps a server from starting runs, also after a restart, or lets it start them again.
func Drain(ctx context.Context, db *store.DB, id string, drain bool) error {
	defer db.Notify(Topic)
	return db.Write(ctx, func(tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, "UPDATE servers SET draining = $1 WHERE id = $2", drain, id)
		return err
	})
}

// Forget removes servers that have been down for as long as their vouchers last.
func (m *Member) Forget(ctx context.Context, _ time.Time) error {
	if !m.DB.Shared() {
		return nil
	}
	return m.DB.Write(ctx, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, "DELETE FROM servers WHERE expired >= lease AND NOT shut_out AND seen < "+m.DB.NowSQL()+" - $1", voucherLife.Milliseconds()); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "DELETE FROM shared_values WHERE key_id NOT IN (SELECT key_id FROM servers) OR kind = $1 AND name NOT IN (SELECT id FROM servers)", kindCard)
		return err
	})
}
