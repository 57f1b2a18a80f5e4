package store

import (
	"context"
	"crypto/ed25519"
	"database/sql"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"

	"volant/controller/server/model"
)

// The table caller_changes names the host of each change, so that a server which keeps data about
// all enrolled hosts reads only those that have changed. A change is an enrollment, a removal, or
// other jobs, groups, variables, project, address or system. Seen, Remaining and Release change
// without an entry.

// keptCallerChanges bounds the table. A reader that is further behind gets all hosts.
const keptCallerChanges = 100_000

// EnrolledVersion identifies a state of the enrolled hosts. The zero value identifies none.
type EnrolledVersion struct {
	number, nonce int64 // of the latest change, or 0 if there is none
	known         bool
}

// EnrolledChanges bring a copy of the enrolled hosts up to Version.
type EnrolledChanges struct {
	Version EnrolledVersion
	// Complete says that Hosts has all hosts, and replaces the copy.
	Complete bool
	// Removed has only Name and Agent. Apply it first, because Hosts may use either again.
	Removed []model.EnrolledHost
	// Hosts have enrolled or changed.
	Hosts []model.EnrolledHost
}

// callerChange is a row of caller_changes.
type callerChange struct {
	version EnrolledVersion
	host    changedHost
}

type changedHost struct{ agent, name string }

const selectCallerChanges = "SELECT version, nonce, agent, name FROM caller_changes"

func scanCallerChange(r *sql.Rows, c *callerChange) error {
	c.version.known = true
	return r.Scan(&c.version.number, &c.version.nonce, &c.host.agent, &c.host.name)
}

// EnrolledVersion returns the present version. It does not depend on the caller's permissions.
func (r Reader) EnrolledVersion(ctx context.Context) (EnrolledVersion, error) {
	latest, err := selectOne(model.Unrestricted(ctx), r, scanCallerChange, selectCallerChanges+" ORDER BY version DESC LIMIT 1")
	if latest == nil {
		return EnrolledVersion{known: err == nil}, err
	}
	return latest.version, nil
}

// EnrolledChanges returns what has changed since a version. The result is Complete if the database
// does not have that version, as after a restore. It does not depend on the caller's permissions.
func (r Reader) EnrolledChanges(ctx context.Context, since EnrolledVersion) (EnrolledChanges, error) {
	ctx = model.Unrestricted(ctx)
	version, err := r.EnrolledVersion(ctx) // first, so that it is never newer than the hosts
	changes := EnrolledChanges{Version: version}
	if err != nil || version == since {
		return changes, err
	}
	log, found, err := r.callerChanges(ctx, since, version)
	if err != nil {
		return EnrolledChanges{}, err
	}
	if !found {
		changes.Complete = true
		if changes.Hosts, err = r.EnrolledHosts(ctx); err != nil {
			return EnrolledChanges{}, err
		}
		return changes, nil
	}

	var agents []string
	for _, c := range log {
		agents = append(agents, c.host.agent)
	}
	slices.Sort(agents)
	if changes.Hosts, err = r.enrolledHostsOf(ctx, slices.Compact(agents)); err != nil {
		return EnrolledChanges{}, err
	}
	changes.Removed, err = removedHosts(log, changes.Hosts)
	return changes, err
}

// callerChanges reports false if the table does not have all changes from one version to another.
func (r Reader) callerChanges(ctx context.Context, from, to EnrolledVersion) (_ []callerChange, found bool, _ error) {
	if !from.known {
		return nil, false, nil
	}
	log, err := selectAll(ctx, r, scanCallerChange, selectCallerChanges+" WHERE version BETWEEN $1 AND $2 ORDER BY version", from.number, to.number)
	switch {
	case len(log) == 0:
		return nil, false, err
	case from.number == 0:
		return log, log[0].version.number == 1, nil
	}
	return log[1:], log[0].version == from, nil
}

// removedHosts returns the hosts of some changes that are not among those that are enrolled.
func removedHosts(log []callerChange, enrolled []model.EnrolledHost) (removed []model.EnrolledHost, _ error) {
	listed := map[changedHost]bool{}
	for _, h := range enrolled {
		listed[changedHost{agentKey(h.Agent), h.Name}] = true
	}
	for _, c := range log {
		if listed[c.host] {
			continue
		}
		listed[c.host] = true
		key, err := base64.StdEncoding.DecodeString(c.host.agent)
		if err != nil {
			return nil, fmt.Errorf("decoding the key of the removed host %s: %w", c.host.name, err)
		}
		removed = append(removed, model.EnrolledHost{Name: c.host.name, Agent: ed25519.PublicKey(key)})
	}
	return removed, nil
}

// noteHostChange records a change of the host that a condition on callers selects, if there is one.
//
// A sequence would not do for the version: a reader would miss a transaction that takes its number
// earlier than another and commits later. This number follows from the latest committed one.
func (tx *Tx) noteHostChange(ctx context.Context, condition string, args ...any) error {
	f := filter{args: []any{rand.Int64()}} //nolint:gosec // it is no secret
	f.add(condition, args...)
	version, err := selectValue[int64](ctx, tx.Reader, `INSERT INTO caller_changes (version, nonce, agent, name)
		SELECT (SELECT coalesce(max(version), 0) + 1 FROM caller_changes), CAST($1 AS BIGINT), agent, name
		FROM callers`+f.where()+" RETURNING version", f.args...)
	if err != nil || version <= keptCallerChanges || version%pruneEvery != 0 {
		return err
	}
	return tx.execute(ctx, "DELETE FROM caller_changes WHERE version <= $1", version-keptCallerChanges)
}
