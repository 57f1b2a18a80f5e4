package store

import (
	"context"
	"crypto/ed25519"
	"database/sql"
	"encoding/base64"
	"time"

	"volant/controller/server/model"
)

const selectEnrolledHosts = `SELECT name, agent, host_groups, project, seen, address, release, system, account,
	enrolment IN (SELECT id FROM enrolments WHERE who = '` + model.EnrolledByRuns + `') FROM callers`

func agentKey(key ed25519.PublicKey) string { return base64.StdEncoding.EncodeToString(key) }

func scanEnrolledHost(r *sql.Rows, h *model.EnrolledHost) (err error) {
	var key string
	if err := r.Scan(&h.Name, &key, jsonColumn{&h.Groups}, &h.Project, unixMillis{&h.Seen}, &h.Address, &h.Release, &h.System, &h.User, &h.ByRun); err != nil {
		return err
	}
	h.Agent, err = base64.StdEncoding.DecodeString(key)
	return err
}

// EnrolledHosts returns all enrolled hosts, by name.
func (r Reader) EnrolledHosts(ctx context.Context) ([]model.EnrolledHost, error) {
	return selectAll(ctx, r, scanEnrolledHost, selectEnrolledHosts+" ORDER BY name")
}

// EnrolledHost returns the host of an agent, or nil.
func (r Reader) EnrolledHost(ctx context.Context, agent ed25519.PublicKey) (*model.EnrolledHost, error) {
	return selectOne(ctx, r, scanEnrolledHost, selectEnrolledHosts+" WHERE agent = $1", agentKey(agent))
}

// HasEnrolledHosts reports whether any host is enrolled.
func (r Reader) HasEnrolledHosts(ctx context.Context) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM callers)")
}

// HostNameTaken reports whether an enrolled host, or a host or group of any recorded run, has a name.
func (r Reader) HostNameTaken(ctx context.Context, name string) (bool, error) {
	return selectValue[bool](ctx, r, `SELECT EXISTS (SELECT 1 FROM callers WHERE name = $1) OR EXISTS (SELECT 1 FROM host_groups WHERE name = $1)
		OR EXISTS (SELECT 1 FROM hosts WHERE name = $1 AND name NOT IN (SELECT name FROM removed_callers))`, name)
}

// AddEnrolledHost stores a host that used an enrollment link. It joins the link's groups and project.
func (tx *Tx) AddEnrolledHost(ctx context.Context, h model.EnrolledHost, link *model.Enrollment) error {
	return tx.execute(ctx, `INSERT INTO callers (agent, name, enrolment, host_groups, made, seen, address, release, system, account, project)
		VALUES ($1, $2, $3, (SELECT host_groups FROM enrolments WHERE id = $3), $4, $4, $5, $6, $7, $8, $9)`,
		agentKey(h.Agent), h.Name, link.ID, h.Seen.UnixMilli(), h.Address, h.Release, h.System, h.User, link.Project)
}

// UpdateEnrolledHost stores the address, release and system of a host.
func (tx *Tx) UpdateEnrolledHost(ctx context.Context, h model.EnrolledHost) error {
	return tx.execute(ctx, "UPDATE callers SET address = $1, release = $2, system = $3 WHERE agent = $4", h.Address, h.Release, h.System, agentKey(h.Agent))
}

// AssignEnrolledHost sets the project of a host, and reports whether there is such a host.
func (tx *Tx) AssignEnrolledHost(ctx context.Context, name, project string) (bool, error) {
	return tx.modifies(ctx, "UPDATE callers SET project = $1 WHERE name = $2", project, name)
}

// SetEnrolledHostsSeen stores when agents were last seen, by the bytes of their keys.
func (tx *Tx) SetEnrolledHostsSeen(ctx context.Context, seen map[string]time.Time) error {
	s, err := tx.sql.PrepareContext(ctx, "UPDATE callers SET seen = $1 WHERE agent = $2")
	if err != nil {
		return err
	}
	defer s.Close() //nolint:errcheck // it ends with the transaction
	for key, at := range seen {
		if _, err := s.ExecContext(ctx, at.UnixMilli(), agentKey(ed25519.PublicKey(key))); err != nil {
			return err
		}
	}
	return nil
}

// RemoveEnrolledHost removes a host and returns its agent's key, or nil if there is no such host.
// The agent can enroll again only with a link that is created later.
func (tx *Tx) RemoveEnrolledHost(ctx context.Context, name string, now time.Time) (ed25519.PublicKey, error) {
	agent, err := selectValue[string](ctx, tx.Reader, "DELETE FROM callers WHERE name = $1 RETURNING agent", name)
	if err != nil || agent == "" {
		return nil, err
	}
	err = tx.execute(ctx, "INSERT INTO removed_callers (agent, name, at) VALUES ($1, $2, $3) ON CONFLICT (agent) DO UPDATE SET name = excluded.name, at = excluded.at",
		agent, name, now.UnixMilli())
	if err != nil {
		return nil, err
	}
	return base64.StdEncoding.DecodeString(agent)
}
