package store

import (
	"context"
	"crypto/ed25519"
	"database/sql"
	"slices"
	"time"

	"volant/controller/server/model"
)

// relayUptime is the clock by which ephemeral hosts expire.
const relayUptime = "coalesce((SELECT max(uptime) FROM relay_clock), 0)"

// AdvanceRelayClock sets the clock of leases unless it is already later, and returns its time.
func (tx *Tx) AdvanceRelayClock(ctx context.Context, to time.Duration) (time.Duration, error) {
	uptime, err := selectValue[int64](ctx, tx.Reader, `INSERT INTO relay_clock (name, uptime) VALUES ('relay', $1) ON CONFLICT (name) DO UPDATE
		SET uptime = CASE WHEN relay_clock.uptime < excluded.uptime THEN excluded.uptime ELSE relay_clock.uptime END RETURNING uptime`, to.Milliseconds())
	return time.Duration(uptime) * time.Millisecond, err
}

// ShortestEphemeral returns the least Ephemeral of the hosts that have one, or 0.
func (r Reader) ShortestEphemeral(ctx context.Context) (time.Duration, error) {
	least, err := selectValue[int64](ctx, r, "SELECT coalesce(min(ephemeral), 0) FROM callers WHERE ephemeral > 0")
	return time.Duration(least) * time.Millisecond, err
}

// HostLeases returns the ephemeral hosts that have less than their full time and a margin left, and
// those among some agents.
func (tx *Tx) HostLeases(ctx context.Context, margin time.Duration, agents []ed25519.PublicKey) ([]model.EnrolledHost, error) {
	hosts, err := selectAll(ctx, tx.Reader, scanEnrolledHost,
		selectEnrolledHosts+" WHERE ephemeral > 0 AND expires - ephemeral < "+relayUptime+" + $1", margin.Milliseconds())
	if err != nil {
		return nil, err
	}
	named, err := tx.enrolledHostsOf(ctx, agentKeys(agents))
	for _, h := range named {
		if h.Ephemeral > 0 && h.Remaining >= h.Ephemeral+margin.Truncate(time.Millisecond) {
			hosts = append(hosts, h)
		}
	}
	return hosts, err
}

func agentKeys(agents []ed25519.PublicKey) []string {
	keys := make([]string, len(agents))
	for i, agent := range agents {
		keys[i] = agentKey(agent)
	}
	return keys
}

// RenewHostLeases gives ephemeral hosts their full time, and some more.
func (tx *Tx) RenewHostLeases(ctx context.Context, more time.Duration, agents ...ed25519.PublicKey) error {
	for batch := range slices.Chunk(agents, hostsPerStatement) {
		f := filter{args: []any{more.Milliseconds()}}
		addIn(&f, "agent", agentKeys(batch))
		if err := tx.execute(ctx, "UPDATE callers SET expires = "+relayUptime+" + ephemeral + $1"+f.where(), f.args...); err != nil {
			return err
		}
	}
	return nil
}

// ExtendHostLeases gives each ephemeral host at least some time.
func (tx *Tx) ExtendHostLeases(ctx context.Context, least time.Duration) error {
	return tx.execute(ctx, "UPDATE callers SET expires = "+relayUptime+" + $1 WHERE ephemeral > 0 AND expires < "+relayUptime+" + $1", least.Milliseconds())
}

// ExpireHost removes a host, which may return with its link. The results of runs that start before until stop being current.
func (tx *Tx) ExpireHost(ctx context.Context, name string, now, until time.Time) error {
	if err := tx.addDeparture(ctx, name, now, until); err != nil {
		return err
	}
	if err := tx.noteHostChange(ctx, "name = ?", name); err != nil {
		return err
	}
	err := tx.executeOnHosts(ctx, `UPDATE departures SET (agent, enrolment, host_groups, project, job_names, ephemeral) =
		(SELECT agent, enrolment, host_groups, project, job_names, ephemeral FROM callers WHERE name = $1) WHERE name = $1 RETURNING host`, name)
	if err != nil {
		return err
	}
	return tx.execute(ctx, "DELETE FROM callers WHERE name = $1", name)
}

// RetireHost frees a name for a rebuilt host. It removes the enrolled host, if there is one. Its
// results stop being current, and its facts are forgotten.
func (tx *Tx) RetireHost(ctx context.Context, name string, now time.Time) error {
	if _, err := tx.RemoveEnrolledHost(ctx, name, now); err != nil {
		return err
	}
	if err := tx.addDeparture(ctx, name, now, now); err != nil {
		return err
	}
	const forget = " SET facts = '', system = '', kernel = '', packages = '' WHERE "
	if err := tx.executeOnDetails(ctx, "UPDATE hosts"+forget+"name = $1", name); err != nil {
		return err
	}
	return tx.executeOnDetails(ctx, "UPDATE host_owners"+forget+"host = (SELECT id FROM hosts WHERE name = $1)", name)
}

func (tx *Tx) addDeparture(ctx context.Context, name string, now, until time.Time) error {
	if err := tx.LockEnrolled(ctx); err != nil {
		return err
	}
	err := tx.execute(ctx, `INSERT INTO status_changes (at, run, job, previous, state, members)
		SELECT CAST($1 AS BIGINT), h.run, h.job, h.state, '', CAST(h.host AS TEXT)`+hostJobsWithInventories+`
		WHERE h.host = (SELECT id FROM hosts WHERE name = $2) AND `+countedResult, now.UnixMilli(), name)
	if err != nil {
		return err
	}
	// After the index was rebuilt, the row may have the ID of another host. This statement changes
	// nothing, but names that host in host_changes, because the next one ends its departure.
	if err := tx.executeOnHosts(ctx, "UPDATE departures SET host = host WHERE name = $1 RETURNING host", name); err != nil {
		return err
	}
	return tx.executeOnHosts(ctx, `INSERT INTO departures (name, host, until) VALUES ($1, coalesce((SELECT id FROM hosts WHERE name = $1), 0), $2)
		ON CONFLICT (name) DO UPDATE SET host = excluded.host, until = excluded.until RETURNING host`, name, until.UnixMilli())
}

const (
	// expiredHostColumns are those of a row d of departures.
	expiredHostColumns = `d.name, d.host_groups, d.project, d.job_names, d.ephemeral, d.enrolment, coalesce(
		(SELECT v.vars FROM caller_vars v WHERE v.agent = d.agent AND v.enrolment = d.enrolment),
		(SELECT e.vars FROM enrolments e WHERE e.id = d.enrolment), '{}')`
	selectExpiredHosts = "SELECT " + expiredHostColumns + " FROM departures d WHERE agent <> '' AND "
	// nameIsFree matches a row d of departures whose name no enrolled host has.
	nameIsFree = "NOT EXISTS (SELECT 1 FROM callers c WHERE lower(c.name) = lower(d.name))"
)

func scanExpiredHost(r *sql.Rows, h *model.EnrolledHost) error {
	return r.Scan(&h.Name, jsonColumn{&h.Groups}, &h.Project, jsonColumn{&h.Jobs}, millis{&h.Ephemeral}, &h.Link, jsonColumn{&h.Variables})
}

// ExpiredHostOf returns the name, groups, project, jobs, link, variables and Ephemeral that an
// agent had when it expired, or nil if it did not enroll with a link or the name is in use again.
func (r Reader) ExpiredHostOf(ctx context.Context, agent ed25519.PublicKey, link int64) (*model.EnrolledHost, error) {
	return selectOne(ctx, r, scanExpiredHost, selectExpiredHosts+"agent = $1 AND enrolment = $2 AND "+nameIsFree, agentKey(agent), link)
}

// LastHostNamed returns the enrolled host with a name, or else the expired one as ExpiredHostOf does, or nil.
func (r Reader) LastHostNamed(ctx context.Context, name string) (*model.EnrolledHost, error) {
	if h, err := r.EnrolledHostNamed(ctx, name); h != nil || err != nil {
		return h, err
	}
	return selectOne(ctx, r, scanExpiredHost, selectExpiredHosts+"name = $1", name)
}

// DepartedHosts returns the IDs of the hosts that have expired or left, and have not enrolled
// again. A name other than "" limits it to that host.
func (r Reader) DepartedHosts(ctx context.Context, name string) (map[int64]bool, error) {
	var f filter
	f.add("d.agent <> ''")
	f.addIf("d.name = ?", name)
	ids, err := selectAll(ctx, r, scanValue[int64], "SELECT h.id FROM departures d JOIN hosts h ON h.name = d.name"+f.where(), f.args...)
	departed := make(map[int64]bool, len(ids))
	for _, id := range ids {
		departed[id] = true
	}
	return departed, err
}
