package store

import (
	"context"
	"crypto/ed25519"
	"database/sql"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
)

const selectEnrolledHosts = selectEnrolledColumns + " FROM callers"

const selectEnrolledColumns = `SELECT name, agent, host_groups, project, ` + lastSeen + `, address, release, system, account,
	coalesce((SELECT e.who FROM enrolments e WHERE e.id = callers.enrolment), '') = '` + model.EnrolledByRuns + `', job_names, made, enrolment, ephemeral,
	expires - ` + relayUptime + `, coalesce(
		(SELECT v.vars FROM caller_vars v WHERE v.agent = callers.agent AND v.enrolment = callers.enrolment),
		(SELECT e.vars FROM enrolments e WHERE e.id = callers.enrolment), '{}')`

// hostsPerStatement bounds the hosts that a statement lists. For more, PostgreSQL may prefer to
// read the whole table, and the driver of SQLite is slow.
const hostsPerStatement = 100

func agentKey(key ed25519.PublicKey) string { return base64.StdEncoding.EncodeToString(key) }

func scanEnrolledHost(r *sql.Rows, h *model.EnrolledHost) (err error) {
	var key string
	err = r.Scan(&h.Name, &key, jsonColumn{&h.Groups}, &h.Project, unixMillis{&h.Seen}, &h.Address, &h.Release, &h.System, &h.User, &h.ByRun,
		jsonColumn{&h.Jobs}, unixMillis{&h.Enrolled}, &h.Link, millis{&h.Ephemeral}, millis{&h.Remaining}, jsonColumn{&h.Variables})
	if err != nil {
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

// enrolledHostsOf returns the hosts of some agents, whose keys are encoded.
func (r Reader) enrolledHostsOf(ctx context.Context, keys []string) (hosts []model.EnrolledHost, _ error) {
	if r.db.pg != nil && len(keys) > 0 {
		// LIMIT forces a lookup for each key. PostgreSQL would otherwise choose to read a small
		// table whole, and keep that plan while a fleet enrolls.
		return selectAll(ctx, r, scanEnrolledHost, selectEnrolledColumns+` FROM unnest(string_to_array($1, ' ')) wanted,
			LATERAL (SELECT * FROM callers WHERE agent = wanted LIMIT 1) callers`, strings.Join(keys, " "))
	}
	for batch := range slices.Chunk(keys, hostsPerStatement) {
		var f filter
		addIn(&f, "agent", batch)
		more, err := selectAll(ctx, r, scanEnrolledHost, selectEnrolledHosts+f.where(), f.args...)
		if err != nil {
			return nil, err
		}
		hosts = append(hosts, more...)
	}
	return hosts, nil
}

// EnrolledHostNamed returns a host, or nil.
func (r Reader) EnrolledHostNamed(ctx context.Context, name string) (*model.EnrolledHost, error) {
	return selectOne(ctx, r, scanEnrolledHost, selectEnrolledHosts+" WHERE name = $1", name)
}

// HasEnrolledHosts reports whether any host is enrolled.
func (r Reader) HasEnrolledHosts(ctx context.Context) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM callers)")
}

// HostNameTaken reports whether an enrolled host, or a host or group of any recorded run, has a name.
func (r Reader) HostNameTaken(ctx context.Context, name string) (bool, error) {
	// Two of the tables have an index only on the name in lowercase.
	return selectValue[bool](ctx, r, `SELECT EXISTS (SELECT 1 FROM callers WHERE name = $1)
		OR EXISTS (SELECT 1 FROM host_groups WHERE lower(name) = $2 AND name = $1)
		OR (EXISTS (SELECT 1 FROM hosts WHERE name = $1)
			AND NOT EXISTS (SELECT 1 FROM removed_callers WHERE lower(name) = $2 AND name = $1))
		OR EXISTS (SELECT 1 FROM departures WHERE name = $1 AND agent <> '')`, name, strings.ToLower(name))
}

// HostNameUsed reports whether any host or group has or had a name, which is in lowercase, in any case.
func (r Reader) HostNameUsed(ctx context.Context, lower string) (bool, error) {
	var tests []string
	for _, table := range []string{"callers", "removed_callers", "departures", "hosts", "host_groups"} {
		tests = append(tests, "EXISTS (SELECT 1 FROM "+table+" WHERE lower(name) = $1)")
	}
	return selectValue[bool](ctx, r, "SELECT "+strings.Join(tests, " OR "), lower)
}

// EnrolledNameLike returns the name of an enrolled host that differs from a name at most in case, or "".
func (r Reader) EnrolledNameLike(ctx context.Context, name string) (string, error) {
	return selectValue[string](ctx, r, "SELECT name FROM callers WHERE lower(name) = $1 ORDER BY name = $2 DESC LIMIT 1", strings.ToLower(name), name)
}

// IdentityTaken reports whether an identity is bound to another agent.
func (r Reader) IdentityTaken(ctx context.Context, identity string, agent ed25519.PublicKey) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM caller_identities WHERE name = $1 AND agent <> $2)", identity, agentKey(agent))
}

// BindIdentity binds an identity that is not taken to an agent.
func (tx *Tx) BindIdentity(ctx context.Context, identity string, agent ed25519.PublicKey) error {
	return tx.execute(ctx, "INSERT INTO caller_identities (name, agent) VALUES ($1, $2) ON CONFLICT DO NOTHING", identity, agentKey(agent))
}

// AddEnrolledHost stores a host, which enrolled at h.Seen. Its variables are not stored: they are
// those that its agent had with the link before, or else those of the link.
func (tx *Tx) AddEnrolledHost(ctx context.Context, h model.EnrolledHost) error {
	if err := tx.executeOnHosts(ctx, "UPDATE departures SET agent = '', until = $1 WHERE name = $2 AND agent <> '' RETURNING host", h.Seen.UnixMilli(), h.Name); err != nil {
		return err
	}
	if err := tx.execute(ctx, "DELETE FROM left_hosts WHERE agent = $1 OR name = $2", agentKey(h.Agent), h.Name); err != nil {
		return err
	}
	err := tx.execute(ctx, `INSERT INTO callers (agent, name, enrolment, host_groups, made, seen, address, release, system, account, project,
		job_names, ephemeral, expires) VALUES ($1, $2, $3, $4, $5, $5, $6, $7, $8, $9, $10, $11, $12, $12 + `+relayUptime+")",
		agentKey(h.Agent), h.Name, h.Link, encodeList(h.Groups), h.Seen.UnixMilli(), h.Address, h.Release, h.System, h.User, h.Project,
		encodeList(h.Jobs), h.Ephemeral.Milliseconds())
	if err != nil {
		return err
	}
	return tx.noteHostChange(ctx, "agent = ?", agentKey(h.Agent))
}

// LastEnrollment returns when the newest host enrolled, in Unix milliseconds, or 0.
func (r Reader) LastEnrollment(ctx context.Context) (int64, error) {
	return selectValue[int64](ctx, r, "SELECT coalesce(max(made), 0) FROM callers")
}

// UpdateEnrolledHost stores the address, release and system of a host.
func (tx *Tx) UpdateEnrolledHost(ctx context.Context, h model.EnrolledHost) error {
	agent := agentKey(h.Agent)
	if err := tx.noteHostChange(ctx, "agent = ? AND (address <> ? OR system <> ?)", agent, h.Address, h.System); err != nil {
		return err
	}
	return tx.execute(ctx, "UPDATE callers SET address = $1, release = $2, system = $3 WHERE agent = $4", h.Address, h.Release, h.System, agent)
}

// AssignEnrolledHost sets the project of a host, and reports whether there is such a host.
func (tx *Tx) AssignEnrolledHost(ctx context.Context, name, project string) (bool, error) {
	found, err := tx.modifies(ctx, "UPDATE callers SET project = $1 WHERE name = $2", project, name)
	if found {
		err = tx.noteHostChange(ctx, "name = ?", name)
	}
	return found && err == nil, err
}

// SetEnrolledHostJobs replaces the jobs of a host. It reports false if the host's agent, project or jobs are not those of h.
func (tx *Tx) SetEnrolledHostJobs(ctx context.Context, h model.EnrolledHost, jobs []string) (bool, error) {
	same, err := tx.modifies(ctx, "UPDATE callers SET job_names = $1 WHERE agent = $2 AND project = $3 AND job_names = $4",
		encodeList(jobs), agentKey(h.Agent), h.Project, encodeList(h.Jobs))
	if same {
		err = tx.noteHostChange(ctx, "agent = ?", agentKey(h.Agent))
	}
	return same && err == nil, err
}

// SetEnrolledHostGroups stores the groups of a host.
func (tx *Tx) SetEnrolledHostGroups(ctx context.Context, h model.EnrolledHost) error {
	if err := tx.execute(ctx, "UPDATE callers SET host_groups = $1 WHERE agent = $2", encodeList(h.Groups), agentKey(h.Agent)); err != nil {
		return err
	}
	return tx.noteHostChange(ctx, "agent = ?", agentKey(h.Agent))
}

// SetEnrolledHostVariables stores the variables of a host, in place of those of its link.
func (tx *Tx) SetEnrolledHostVariables(ctx context.Context, h model.EnrolledHost) error {
	text, err := encodeVariables(h.Variables)
	if err != nil {
		return err
	}
	err = tx.execute(ctx, "INSERT INTO caller_vars (agent, enrolment, vars) VALUES ($1, $2, $3) ON CONFLICT (agent, enrolment) DO UPDATE SET vars = excluded.vars",
		agentKey(h.Agent), h.Link, text)
	if err != nil {
		return err
	}
	return tx.noteHostChange(ctx, "agent = ?", agentKey(h.Agent))
}

func encodeVariables(v model.HostVariables) (string, error) {
	if len(v) == 0 {
		return "{}", nil
	}
	text, err := json.Marshal(v)
	return string(text), err
}

// RemoveEnrolledHost removes a host, also one that has left and may return, and returns its agent's
// key, or nil if there is no such host. The agent can enroll again only with a link that is
// created later.
func (tx *Tx) RemoveEnrolledHost(ctx context.Context, name string, now time.Time) (ed25519.PublicKey, error) {
	if err := tx.noteHostChange(ctx, "name = ?", name); err != nil {
		return nil, err
	}
	agent, err := selectValue[string](ctx, tx.Reader, "DELETE FROM callers WHERE name = $1 RETURNING agent", name)
	if err == nil && agent == "" {
		agent, err = selectValue[string](ctx, tx.Reader, "SELECT d.agent"+returnableHosts+" AND d.name = $1", name)
	}
	if err != nil || agent == "" {
		return nil, err
	}
	if err := tx.execute(ctx, "DELETE FROM caller_vars WHERE agent = $1", agent); err != nil {
		return nil, err
	}
	err = tx.execute(ctx, "INSERT INTO removed_callers (agent, name, at) VALUES ($1, $2, $3) ON CONFLICT (agent) DO UPDATE SET name = excluded.name, at = excluded.at",
		agent, name, now.UnixMilli())
	if err != nil {
		return nil, err
	}
	return base64.StdEncoding.DecodeString(agent)
}
