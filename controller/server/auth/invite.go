package auth

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// kind says what an invitation is for.
type kind string

const (
	forFirst    kind = "first"    // the first administrator
	forNew      kind = "new"      // somebody new
	forPassword kind = "password" // somebody who needs a new password
	forAdmin    kind = "admin"    // whoever has the server's machine
)

// How long the links count.
const (
	firstLasts    = day
	invitedLasts  = 7 * day
	passwordLasts = day
)

// errLink does not tell links that were used from those that never were.
const errLink = Mistake("This link is of no use any more. It was used, is too old, or was replaced by a newer one.")

// Invitation is a link with which somebody chooses a password.
type Invitation struct {
	ID      int64
	Name    string // of the person; "" where he chooses it
	Role    Role
	By      string
	Expires time.Time
	// New tells an invitation from a link for a new password.
	New bool

	kind kind
}

const invitationColumns = "SELECT id, kind, name, role, made_by, expires FROM invitations"

func scanInvitation(r *sql.Rows, i *Invitation) error {
	var expires int64
	err := r.Scan(&i.ID, &i.kind, &i.Name, &i.Role, &i.By, &expires)
	i.Expires, i.New = timeOf(expires), i.kind != forPassword
	return err
}

// FirstLink makes the link with which the first administrator chooses a name and a
// password. It replaces the one before, unless several servers have each printed their own.
// Where there is an administrator, path is "".
func (a *Access) FirstLink(ctx context.Context) (path string, expires time.Time, err error) {
	secret := newSecret()
	now := time.Now()
	err = a.db.Write(ctx, func(tx *sql.Tx) error {
		if err := execute(ctx, tx, "DELETE FROM invitations WHERE kind = $1 AND (expires < $2 OR NOT $3)", string(forFirst), now.UnixMilli(), a.db.Shared()); err != nil {
			return err
		}
		if err := othersDecide(ctx, tx, 0); !errors.Is(err, errLast) {
			return err
		}
		path, expires = "/first/"+secret, now.Add(firstLasts)
		return invite(ctx, tx, forFirst, secret, "", Administrator, "", expires)
	})
	return path, expires, err
}

// AdministratorLink makes a link with which a person, who may be new, chooses a password
// and is an administrator. It is for who has the server's machine, where no administrator
// can log in any more.
func (a *Access) AdministratorLink(ctx context.Context, typed string) (path string, expires time.Time, err error) {
	name, err := NameOf(typed)
	if err != nil {
		return "", time.Time{}, err
	}
	secret := newSecret()
	expires = time.Now().Add(firstLasts)
	return "/invite/" + secret, expires, a.db.Write(ctx, func(tx *sql.Tx) error {
		return errors.Join(
			execute(ctx, tx, "DELETE FROM invitations WHERE name = $1", name),
			invite(ctx, tx, forAdmin, secret, name, Administrator, "", expires),
			a.note(ctx, tx, "invitation made", name, "as administrator, on the machine of the server"),
		)
	})
}

func invite(ctx context.Context, tx *sql.Tx, k kind, secret, name string, role Role, by string, expires time.Time) error {
	return execute(ctx, tx, "INSERT INTO invitations (digest, kind, name, role, made_by, made, expires) VALUES ($1, $2, $3, $4, $5, $6, $7)",
		digest(secret), string(k), name, string(role), by, time.Now().UnixMilli(), expires.UnixMilli())
}

// Invite makes a link with which somebody new chooses a password. It replaces the one
// that he had.
func (a *Access) Invite(ctx context.Context, typed string, role Role) (path string, err error) {
	name, err := NameOf(typed)
	if err != nil {
		return "", err
	}
	if !role.Valid() {
		return "", mistake("Choose a role.")
	}
	secret := newSecret()
	return "/invite/" + secret, a.db.Write(ctx, func(tx *sql.Tx) error {
		p, err := accountIn(ctx, tx, "removed = 0 AND name = $1", name)
		if err != nil {
			return err
		}
		if p != nil {
			return mistake("%s has access already.", name)
		}
		return errors.Join(
			execute(ctx, tx, "DELETE FROM invitations WHERE name = $1", name),
			invite(ctx, tx, forNew, secret, name, role, nameIn(ctx), time.Now().Add(invitedLasts)),
			a.note(ctx, tx, "invitation made", name, "as "+string(role)),
		)
	})
}

// PasswordLink makes a link with which a person chooses a new password. The old one goes
// on working until then.
func (a *Access) PasswordLink(ctx context.Context, name string) (path string, err error) {
	secret := newSecret()
	return "/invite/" + secret, a.db.Write(ctx, func(tx *sql.Tx) error {
		p, err := accountIn(ctx, tx, "removed = 0 AND name = $1", name)
		if err != nil {
			return err
		}
		if p == nil {
			return errNobody
		}
		if !p.Password {
			return mistake("%s logs in by OIDC and has no password here.", name)
		}
		return errors.Join(
			execute(ctx, tx, "DELETE FROM invitations WHERE name = $1", name),
			invite(ctx, tx, forPassword, secret, name, p.Role, nameIn(ctx), time.Now().Add(passwordLasts)),
			a.note(ctx, tx, "link for a new password made", name, ""),
		)
	})
}

func nameIn(ctx context.Context) string {
	if p := From(ctx); p != nil {
		return p.Name
	}
	return ""
}

// Invitations are those that still count.
func (a *Access) Invitations(ctx context.Context) ([]Invitation, error) {
	return list(ctx, a.db.Read(), scanInvitation, invitationColumns+" WHERE expires > $1 AND kind <> 'first' ORDER BY name LIMIT 1000", time.Now().UnixMilli())
}

// Withdraw makes the link of an invitation useless.
func (a *Access) Withdraw(ctx context.Context, id int64) error {
	return a.db.Write(ctx, func(tx *sql.Tx) error {
		var name string
		err := tx.QueryRowContext(ctx, "DELETE FROM invitations WHERE id = $1 AND kind <> 'first' RETURNING name", id).Scan(&name)
		if errors.Is(err, sql.ErrNoRows) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("writing to the database: %w", err)
		}
		return a.note(ctx, tx, "invitation withdrawn", name, "")
	})
}

// Invited is the invitation of a link.
func (a *Access) Invited(ctx context.Context, secret string) (*Invitation, error) {
	found, err := list(ctx, a.db.Read(), scanInvitation, invitationColumns+" WHERE digest = $1 AND expires > $2", digest(secret), time.Now().UnixMilli())
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, errLink
	}
	return &found[0], nil
}

// Accept uses a link up: the person has this password from now on. name counts for the
// first administrator alone.
func (a *Access) Accept(ctx context.Context, secret, name, password string) (*Person, error) {
	i, err := a.Invited(ctx, secret)
	if err != nil {
		return nil, err
	}
	if i.kind == forFirst {
		if i.Name, err = NameOf(name); err != nil {
			return nil, err
		}
	}
	if err := checkPassword(i.Name, password); err != nil {
		return nil, err
	}
	hash, err := a.hasher.hash(ctx, password)
	if err != nil {
		return nil, err
	}
	p := &Person{Name: i.Name, Role: i.Role}
	err = a.db.Write(ctx, func(tx *sql.Tx) error {
		mine, err := changed(ctx, tx, "DELETE FROM invitations WHERE id = $1", i.ID)
		if err != nil {
			return err
		}
		if !mine { // somebody else was faster
			return errLink
		}
		return a.accept(ctx, tx, i, p, hash)
	})
	if err != nil {
		return nil, err
	}
	a.revoked(func(_ string, l *login) bool { return l.person.ID == p.ID })
	return p, nil
}

func (a *Access) accept(ctx context.Context, tx *sql.Tx, i *Invitation, p *Person, hash string) error {
	by := With(ctx, p)
	if i.kind == forPassword {
		err := tx.QueryRowContext(ctx, "UPDATE people SET password = $1 WHERE name = $2 AND removed = 0 RETURNING id, role", hash, i.Name).Scan(&p.ID, &p.Role)
		if errors.Is(err, sql.ErrNoRows) {
			return errLink
		}
		return errors.Join(err, endSessions(ctx, tx, p.ID, ""), a.note(by, tx, "password changed", i.Name, "with a link made by "+i.By))
	}
	if i.kind == forFirst {
		switch err := othersDecide(ctx, tx, 0); {
		case err == nil: // somebody came by OIDC meanwhile
			return errLink
		case !errors.Is(err, errLast):
			return err
		}
		if err := execute(ctx, tx, "DELETE FROM invitations WHERE kind = $1", string(forFirst)); err != nil { // those of other servers
			return err
		}
	}
	had, err := accountIn(ctx, tx, "name = $1", i.Name)
	if err != nil {
		return err
	}
	if had != nil && had.Removed.IsZero() && i.kind != forAdmin {
		return mistake("Somebody has the name %s already.", i.Name)
	}
	// Who was removed and comes back keeps the row, so that the log is about one person.
	err = tx.QueryRowContext(ctx, `INSERT INTO people (name, role, password, made) VALUES ($1, $2, $3, $4)
		ON CONFLICT (name) DO UPDATE SET role = excluded.role, password = excluded.password, removed = 0 RETURNING id`,
		i.Name, string(i.Role), hash, time.Now().UnixMilli()).Scan(&p.ID)
	if err != nil {
		return fmt.Errorf("writing to the database: %w", err)
	}
	detail := "invited by " + i.By
	switch i.kind {
	case forFirst:
		detail = "the first administrator"
	case forAdmin:
		detail = "invited on the machine of the server"
	}
	return errors.Join(endSessions(ctx, tx, p.ID, ""), a.note(by, tx, "account made", i.Name, string(i.Role)+", "+detail))
}
