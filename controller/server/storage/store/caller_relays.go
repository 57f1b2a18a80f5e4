package store

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A connected host was last seen when its relay last confirmed its connections. The row of a host
// is therefore written only when it connects or disconnects, and an idle relay writes one row.

// lastSeen is when the host in a row of callers was last seen.
const lastSeen = `coalesce((SELECT confirmed FROM caller_relays
	WHERE caller_relays.id = callers.relay AND confirmed > callers.seen), callers.seen)`

// Sighting says when a relay has seen an agent.
type Sighting struct {
	Agent     ed25519.PublicKey
	At        time.Time
	Connected time.Time // when its present connection to the relay began, or zero if it has none
}

// AddSightings stores what a relay has seen. The latest connection of a host counts, because an
// earlier one to another relay may not have timed out yet.
func (tx *Tx) AddSightings(ctx context.Context, relay int64, sightings []Sighting) error {
	const isLatest = "s.since > 0 AND (s.since >= connected OR relay = 0)"
	for batch := range slices.Chunk(sightings, hostsPerStatement) {
		args, rows := []any{relay}, make([]string, len(batch))
		for i, s := range batch {
			n := len(args)
			rows[i] = fmt.Sprintf("(CAST($%d AS TEXT), CAST($%d AS BIGINT), CAST($%d AS BIGINT))", n+1, n+2, n+3)
			args = append(args, agentKey(s.Agent), s.At.UnixMilli(), millisOrZero(s.Connected))
		}
		err := tx.execute(ctx, `UPDATE callers SET seen = s.at,
			relay = CASE WHEN `+isLatest+` THEN $1 WHEN s.since = 0 AND relay = $1 THEN 0 ELSE relay END,
			connected = CASE WHEN `+isLatest+` THEN s.since ELSE connected END
			FROM (SELECT column1 AS agent, column2 AS at, column3 AS since FROM (VALUES `+strings.Join(rows, ", ")+`) v) s
			WHERE callers.agent = s.agent`, args...)
		if err != nil {
			return err
		}
	}
	return nil
}

// ConfirmConnections stores that the hosts which are connected to a relay were seen at a time.
func (tx *Tx) ConfirmConnections(ctx context.Context, relay int64, at time.Time) error {
	return tx.execute(ctx, `INSERT INTO caller_relays (id, confirmed) VALUES ($1, $2)
		ON CONFLICT (id) DO UPDATE SET confirmed = excluded.confirmed`, relay, at.UnixMilli())
}

// HasConfirmation reports whether the last ConfirmConnections of a relay had a time. If it does
// not, the database may also have lost the sightings before it.
func (r Reader) HasConfirmation(ctx context.Context, relay int64, at time.Time) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM caller_relays WHERE id = $1 AND confirmed = $2)", relay, at.UnixMilli())
}

// DeleteUnusedRelays deletes the relays that no host refers to, and that have confirmed nothing
// since a time.
func (tx *Tx) DeleteUnusedRelays(ctx context.Context, before time.Time) error {
	return tx.execute(ctx, "DELETE FROM caller_relays WHERE confirmed < $1 AND id NOT IN (SELECT DISTINCT relay FROM callers)", before.UnixMilli())
}
