package store

import (
	"context"
	"crypto/ed25519"
	"database/sql"
	"encoding/base64"
	"time"

	"volant/controller/server/model"
)

// A host of volant.enrolled that leaves moves from callers to departures, as if it had expired. A
// host that a run has installed stays in callers, where its name is only what it has claimed. It
// gets a row of left_hosts without a name, and one for each name under which runs have reached it.

// LeftHosts forgets departures that are older than leftFor, and all but the latest mostLeft.
const (
	leftFor  = 7 * 24 * time.Hour
	mostLeft = 100_000
)

// stillAway matches the rows l of left_hosts whose agent has not connected since. The row stays if
// deleting it fails at that time. An agent is seen once more when its connection ends.
const stillAway = "NOT EXISTS (SELECT 1 FROM callers c WHERE c.agent = l.agent AND (c.made > l.at OR c.seen > l.at + 60000))"

// LeftHosts returns the hosts that have announced their departure within the last week and have
// not connected since, with the time of the announcement. The names are those of the inventory.
// It does not depend on the caller's permissions: show only names that the caller may view.
func (r Reader) LeftHosts(ctx context.Context) (map[string]time.Time, error) {
	type departure struct {
		name string
		at   time.Time
	}
	scan := func(r *sql.Rows, d *departure) error { return r.Scan(&d.name, unixMillis{&d.at}) }
	rows, err := selectAll(model.Unrestricted(ctx), r, scan, "SELECT name, at FROM left_hosts l WHERE at > $1 AND name <> '' AND "+stillAway+" ORDER BY at DESC LIMIT $2",
		time.Now().Add(-leftFor).UnixMilli(), mostLeft)
	left := make(map[string]time.Time, len(rows))
	for _, d := range rows {
		if d.at.After(left[d.name]) {
			left[d.name] = d.at
		}
	}
	return left, err
}

// unrevokedLink selects a link that nobody has ended, by the ID that follows. It may have expired.
const unrevokedLink = "SELECT 1 FROM enrolments WHERE (hosts > 0 OR used_up) AND NOT " + orphanedEnrollment + " AND enrolments.id = "

// returnableHosts has the rows d of departures whose hosts have left, and may return with their
// keys.
const returnableHosts = ` FROM left_hosts l JOIN departures d ON d.agent = l.agent AND d.name = l.name
	WHERE (NOT l.revocable OR EXISTS (` + unrevokedLink + `d.enrolment))
	AND NOT EXISTS (SELECT 1 FROM removed_callers r WHERE r.agent = l.agent AND r.at >= l.at) AND ` + nameIsFree

// AddLeftHost stores that a host has announced its departure. The host then has at most keep to
// return.
func (tx *Tx) AddLeftHost(ctx context.Context, h model.EnrolledHost, now time.Time, keep time.Duration) error {
	if err := tx.execute(ctx, "DELETE FROM left_hosts WHERE agent = $1 OR at < $2", agentKey(h.Agent), now.Add(-keep).UnixMilli()); err != nil {
		return err
	}
	if h.ByRun {
		h.Name = ""
	}
	return tx.execute(ctx, "INSERT INTO left_hosts (agent, name, at, revocable) VALUES ($1, $2, $3, EXISTS ("+unrevokedLink+"$4))",
		agentKey(h.Agent), h.Name, now.UnixMilli(), h.Link)
}

// ForgetLeftHost stores that an agent has returned.
func (tx *Tx) ForgetLeftHost(ctx context.Context, agent ed25519.PublicKey) error {
	return tx.execute(ctx, "DELETE FROM left_hosts WHERE agent = $1", agentKey(agent))
}

// LeftAt returns when an agent has announced its departure, or zero if it has not, or has returned.
func (r Reader) LeftAt(ctx context.Context, agent ed25519.PublicKey) (time.Time, error) {
	at, err := selectValue[int64](ctx, r, "SELECT at FROM left_hosts l WHERE agent = $1 AND "+stillAway+" LIMIT 1", agentKey(agent))
	if at == 0 {
		return time.Time{}, err
	}
	return time.UnixMilli(at), err
}

// ReturningHost returns the host of an agent as ExpiredHostOf does, if it has left and may return.
// Otherwise it returns nil.
func (r Reader) ReturningHost(ctx context.Context, agent ed25519.PublicKey) (*model.EnrolledHost, error) {
	return selectOne(ctx, r, scanExpiredHost, "SELECT "+expiredHostColumns+returnableHosts+" AND l.agent = $1", agentKey(agent))
}

// ReturnableHosts returns the name, groups and project of the latest hosts that have left and may
// return. Seen is when they left. It does not depend on the caller's permissions.
func (r Reader) ReturnableHosts(ctx context.Context) ([]model.EnrolledHost, error) {
	scan := func(r *sql.Rows, h *model.EnrolledHost) error {
		return r.Scan(&h.Name, jsonColumn{&h.Groups}, &h.Project, unixMillis{&h.Seen})
	}
	return selectAll(model.Unrestricted(ctx), r, scan, "SELECT d.name, d.host_groups, d.project, l.at"+returnableHosts+" ORDER BY l.at DESC LIMIT 5000")
}

// LeftAgent is the departure of an agent that a run has installed.
type LeftAgent struct {
	Agent    ed25519.PublicKey
	Name     string // in an inventory; each agent also has one LeftAgent without a name
	Enrolled time.Time
	Left     time.Time
}

// LeftAgents returns the departures of the agents that runs have installed, as far as LeftHosts has
// them.
func (r Reader) LeftAgents(ctx context.Context) ([]LeftAgent, error) {
	scan := func(r *sql.Rows, a *LeftAgent) (err error) {
		var key string
		if err := r.Scan(&key, &a.Name, unixMillis{&a.Enrolled}, unixMillis{&a.Left}); err != nil {
			return err
		}
		a.Agent, err = base64.StdEncoding.DecodeString(key)
		return err
	}
	return selectAll(ctx, r, scan, "SELECT l.agent, l.name, k.made, l.at FROM left_hosts l JOIN callers k ON k.agent = l.agent WHERE l.at > $1 AND "+stillAway,
		time.Now().Add(-leftFor).UnixMilli())
}

// NameLeftAgent adds a.Name to LeftHosts, unless the agent has returned.
func (tx *Tx) NameLeftAgent(ctx context.Context, a LeftAgent) error {
	return tx.execute(ctx, `INSERT INTO left_hosts (agent, name, at, revocable)
		SELECT agent, CAST($1 AS TEXT), at, revocable FROM left_hosts WHERE agent = $2 AND name = '' ON CONFLICT DO NOTHING`, CleanText(a.Name), agentKey(a.Agent))
}

// UnnameLeftAgent reverses NameLeftAgent.
func (tx *Tx) UnnameLeftAgent(ctx context.Context, a LeftAgent) error {
	return tx.execute(ctx, "DELETE FROM left_hosts WHERE agent = $1 AND name = $2", agentKey(a.Agent), a.Name)
}
