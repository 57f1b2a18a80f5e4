package store

import (
	"context"
	"database/sql"
	"time"

	"volant/controller/server/model"
)

// validInvitation takes the time as $1. It checks the creator's role, because a database of an
// earlier release may have invitations by administrators who were demoted.
const (
	validInvitation   = "expires > $1 AND made_by NOT IN " + nonAdministrators
	selectInvitations = "SELECT id, kind, name, role, made_by, expires FROM invitations WHERE " + validInvitation
)

func scanInvitation(r *sql.Rows, i *model.Invitation) error {
	return r.Scan(&i.ID, &i.Kind, &i.Name, &i.Role, &i.By, unixMillis{&i.Expires})
}

// Invitation returns the valid invitation with a digest, or nil.
func (r Reader) Invitation(ctx context.Context, digest string) (*model.Invitation, error) {
	return selectOne(ctx, r, scanInvitation, selectInvitations+" AND digest = $2", time.Now().UnixMilli(), digest)
}

// Invitations returns the valid invitations, except those for the first administrator.
func (r Reader) Invitations(ctx context.Context) ([]model.Invitation, error) {
	return selectAll(ctx, r, scanInvitation, selectInvitations+" AND kind <> 'first' ORDER BY name LIMIT 1000", time.Now().UnixMilli())
}

// PutInvitation stores an invitation in place of earlier ones for the same name. On PostgreSQL,
// earlier links for the first administrator stay, since each server prints its own.
func (tx *Tx) PutInvitation(ctx context.Context, digest string, i model.Invitation) error {
	if i.Kind != model.InviteFirst || tx.db.pg == nil {
		if err := tx.DeleteInvitationsFor(ctx, i.Name); err != nil {
			return err
		}
	}
	id, err := tx.nextID(ctx, "invitations")
	if err != nil {
		return err
	}
	return tx.execute(ctx, "INSERT INTO invitations (id, digest, kind, name, role, made_by, made, expires) VALUES ($1, $2, $3, $4, $5, $6, $7, $8)",
		id, digest, i.Kind, i.Name, string(i.Role), i.By, time.Now().UnixMilli(), i.Expires.UnixMilli())
}

// DeleteInvitation deletes an invitation and returns the name that it was for, or "".
func (tx *Tx) DeleteInvitation(ctx context.Context, id int64) (name string, err error) {
	return selectValue[string](ctx, tx.Reader, "DELETE FROM invitations WHERE id = $1 AND kind <> 'first' RETURNING name", id)
}

// DeleteInvitationsFor deletes the invitations for a name; "" is the first administrator.
func (tx *Tx) DeleteInvitationsFor(ctx context.Context, name string) error {
	return tx.execute(ctx, "DELETE FROM invitations WHERE name = $1", name)
}

// DeleteInvalidInvitations deletes the invitations that have expired, or whose creator is not an
// administrator.
func (tx *Tx) DeleteInvalidInvitations(ctx context.Context) error {
	return tx.execute(ctx, "DELETE FROM invitations WHERE NOT ("+validInvitation+")", time.Now().UnixMilli())
}
