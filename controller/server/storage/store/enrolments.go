package store

import (
	"context"
	"crypto/ed25519"
	"database/sql"
	"time"

	"volant/controller/server/model"
)

const (
	// enrollmentOfAccount matches the links that a user of the server has created. The command line
	// stores the name of an operating system user as the creator, and writes no audit entry.
	enrollmentOfAccount = `EXISTS (SELECT 1 FROM audit a
			WHERE a.who = enrolments.who AND a.action = '` + model.ActionEnroll + `'
			AND a.at > enrolments.made - 60000 AND a.at < enrolments.made + 60000)`
	// orphanedEnrollment matches the links whose token was deleted, or whose creator is not an
	// administrator.
	orphanedEnrollment = `(token <> '' AND NOT EXISTS (SELECT 1 FROM tokens t JOIN people p ON p.id = t.person
			WHERE p.name = enrolments.who AND t.name = enrolments.token)
		OR who IN ` + nonAdministrators + ` AND ` + enrollmentOfAccount + `)`
	// validEnrollment takes the time as $1.
	validEnrollment     = "hosts > 0 AND " + unexpiredEnrollment
	unexpiredEnrollment = "expires > $1 AND NOT " + orphanedEnrollment
	enrollmentColumns   = "id, hosts, host_groups, project, who, token, made, expires, job_names, names, replaces, ephemeral, proof, vars"
)

func scanEnrollment(r *sql.Rows, e *model.Enrollment) error {
	return r.Scan(&e.ID, &e.Hosts, jsonColumn{&e.Groups}, &e.Project, &e.Who, &e.Token, unixMillis{&e.Created}, unixMillis{&e.Expires},
		jsonColumn{&e.Jobs}, jsonColumn{&e.Names}, &e.Replaces, millis{&e.Ephemeral}, &e.Proof, jsonColumn{&e.Variables})
}

// Enrollments returns the valid enrollment links except the server's own, the latest first.
func (r Reader) Enrollments(ctx context.Context, now time.Time) ([]model.Enrollment, error) {
	return selectAll(ctx, r, scanEnrollment, "SELECT "+enrollmentColumns+" FROM enrolments WHERE "+validEnrollment+" AND who <> $2 ORDER BY id DESC LIMIT 5000",
		now.UnixMilli(), model.EnrolledByRuns)
}

// EnrollmentGroups returns the distinct lists of groups of the links that are not used up.
func (r Reader) EnrollmentGroups(ctx context.Context) ([][]string, error) {
	return selectAll(ctx, r, scanJSON[[]string], "SELECT DISTINCT host_groups FROM enrolments WHERE hosts > 0")
}

// ValidEnrollment returns the link with a digest. It returns nil if the link is not valid, or is
// older than the removal of an agent, which may be nil. A link that is used up stays valid for its expired hosts.
func (r Reader) ValidEnrollment(ctx context.Context, digest string, agent ed25519.PublicKey, now time.Time) (*model.Enrollment, error) {
	return selectOne(ctx, r, scanEnrollment, "SELECT "+enrollmentColumns+" FROM enrolments WHERE "+unexpiredEnrollment+` AND digest = $2
		AND (hosts > 0 OR used_up AND id IN (SELECT enrolment FROM departures WHERE agent = $3 AND agent <> ''))
		AND made > coalesce((SELECT at FROM removed_callers WHERE agent = $3), 0)`, now.UnixMilli(), digest, agentKey(agent))
}

// EnrollmentCreator returns the user who has created a link, or nil for one from the command line.
// Restored is also set if the link's token awaits confirmation.
func (r Reader) EnrollmentCreator(ctx context.Context, id int64) (*model.User, error) {
	scan := func(rows *sql.Rows, u *model.User) error {
		var tokenRestored bool
		err := scanUser(rows, u, &tokenRestored)
		u.Restored = u.Restored || tokenRestored
		return err
	}
	return selectOne(ctx, r, scan, "SELECT "+userColumns+`,
		EXISTS (SELECT 1 FROM tokens t WHERE t.person = p.id AND t.name = enrolments.token AND t.restored)
		FROM enrolments JOIN people p ON p.name = enrolments.who
		WHERE enrolments.id = $1 AND (enrolments.token <> '' OR `+enrollmentOfAccount+")", id)
}

// EnrollmentProject returns the project of the link with a digest, or "".
func (r Reader) EnrollmentProject(ctx context.Context, digest string) (string, error) {
	return selectValue[string](ctx, r, "SELECT project FROM enrolments WHERE digest = $1", digest)
}

// AddEnrollment stores an enrollment link and sets e.ID.
func (tx *Tx) AddEnrollment(ctx context.Context, digest string, e *model.Enrollment) (err error) {
	variables, err := encodeVariables(e.Variables)
	if err != nil {
		return err
	}
	if e.ID, err = tx.nextID(ctx, "enrolments"); err != nil {
		return err
	}
	return tx.execute(ctx, `INSERT INTO enrolments (id, digest, hosts, host_groups, who, token, made, expires, project,
		job_names, names, replaces, ephemeral, proof, vars) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15)`,
		e.ID, digest, e.Hosts, encodeList(e.Groups), e.Who, e.Token, e.Created.UnixMilli(), e.Expires.UnixMilli(), e.Project,
		encodeList(e.Jobs), encodeList(e.Names), e.Replaces, e.Ephemeral.Milliseconds(), e.Proof, variables)
}

// UseEnrollment counts a host against a link that ValidEnrollment has returned in this transaction.
func (tx *Tx) UseEnrollment(ctx context.Context, id int64) error {
	return tx.execute(ctx, "UPDATE enrolments SET hosts = hosts - 1, used_up = (hosts = 1) WHERE id = $1", id)
}

// RevokeEnrollment ends a link and returns it, or nil if there was none to end. The row stays,
// because hosts refer to it.
func (tx *Tx) RevokeEnrollment(ctx context.Context, id int64) (*model.Enrollment, error) {
	return selectOne(ctx, tx.Reader, scanEnrollment, "UPDATE enrolments SET hosts = 0 WHERE id = $1 AND hosts > 0 AND who <> $2 RETURNING "+enrollmentColumns,
		id, model.EnrolledByRuns)
}

// RevokeEnrollmentsBy ends the links that were created under a name.
func (tx *Tx) RevokeEnrollmentsBy(ctx context.Context, name string) error {
	return tx.execute(ctx, "UPDATE enrolments SET hosts = 0, used_up = FALSE WHERE who = $1", name)
}

// RevokeOrphanedEnrollments ends the links that have lost their token or their administrator, so
// that they stay invalid when either comes back.
func (tx *Tx) RevokeOrphanedEnrollments(ctx context.Context) error {
	return tx.execute(ctx, "UPDATE enrolments SET hosts = 0, used_up = FALSE WHERE (hosts > 0 OR used_up) AND "+orphanedEnrollment)
}
