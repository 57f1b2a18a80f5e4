package auth

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// Account is a person as the list of people has it.
type Account struct {
	ID       int64
	Name     string
	Role     Role
	Password bool // has one here
	OIDC     bool // has logged in by OIDC
	Made     time.Time
	Login    time.Time // the last one
	Removed  time.Time // when access was taken away; zero for who has it
}

const accountColumns = "SELECT id, name, role, password <> '', subject IS NOT NULL, made, login, removed FROM people"

func scanAccount(r *sql.Rows, p *Account) error {
	var made, login, removed int64
	err := r.Scan(&p.ID, &p.Name, &p.Role, &p.Password, &p.OIDC, &made, &login, &removed)
	p.Made, p.Login, p.Removed = timeOf(made), timeOf(login), timeOf(removed)
	return err
}

// People are all who have access, and those who had it, at the end.
func (a *Access) People(ctx context.Context) ([]Account, error) {
	return list(ctx, a.db.Read(), scanAccount, accountColumns+" ORDER BY removed > 0, name LIMIT 5000")
}

// Account finds a person by name, also one who was removed; nil is nobody.
func (a *Access) Account(ctx context.Context, name string) (*Account, error) {
	return accountIn(ctx, a.db.Read(), "name = $1", name)
}

func accountIn(ctx context.Context, q queryer, where string, arg any) (*Account, error) {
	found, err := list(ctx, q, scanAccount, accountColumns+" WHERE "+where, arg)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	return &found[0], nil
}

func nameOf(ctx context.Context, tx *sql.Tx, id int64) (string, error) {
	var name string
	if err := tx.QueryRowContext(ctx, "SELECT name FROM people WHERE id = $1", id).Scan(&name); err != nil && !errors.Is(err, sql.ErrNoRows) {
		return "", fmt.Errorf("reading the database: %w", err)
	}
	return name, nil
}

const (
	errNobody = Mistake("There is no such person.")
	errLast   = Mistake("This is the only administrator. Make somebody else one before.")
)

// othersDecide makes sure that there is an administrator besides a person.
func othersDecide(ctx context.Context, tx *sql.Tx, id int64) error {
	var n int
	err := tx.QueryRowContext(ctx, "SELECT count(*) FROM people WHERE role = $1 AND removed = 0 AND id <> $2", string(Administrator), id).Scan(&n)
	if err != nil {
		return fmt.Errorf("reading the database: %w", err)
	}
	if n == 0 {
		return errLast
	}
	return nil
}

// SetRole gives a person another role.
func (a *Access) SetRole(ctx context.Context, name string, role Role, reason string) error {
	if !role.Valid() {
		return mistake("Choose a role.")
	}
	defer a.revoked(func(string, *login) bool { return false })
	return a.db.Write(ctx, func(tx *sql.Tx) error {
		p, err := accountIn(ctx, tx, "removed = 0 AND name = $1", name)
		switch {
		case err != nil:
			return err
		case p == nil:
			return errNobody
		case p.Role == role:
			return nil
		case p.Role == Administrator:
			if err := othersDecide(ctx, tx, p.ID); err != nil {
				return err
			}
		}
		if err := execute(ctx, tx, "UPDATE people SET role = $1 WHERE id = $2", string(role), p.ID); err != nil {
			return err
		}
		return a.note(ctx, tx, "role changed", name, because(fmt.Sprintf("from %s to %s", p.Role, role), reason))
	})
}

func because(what, reason string) string {
	if reason == "" {
		return what
	}
	return what + "; reason: " + reason
}

// Remove takes everything from a person that lets him in: login, sessions, tokens and
// invitations. Agents go on serving the keys of his controllers until somebody revokes
// them there; the log says which, and Keys knows them.
func (a *Access) Remove(ctx context.Context, name, reason string) error {
	p, err := a.Account(ctx, name)
	if err != nil {
		return err
	}
	if p == nil || !p.Removed.IsZero() {
		return errNobody
	}
	keys, err := a.Keys(ctx, name)
	if err != nil {
		return err
	}
	return a.change(ctx, p.ID, "", func(tx *sql.Tx) error {
		now, err := accountIn(ctx, tx, "removed = 0 AND name = $1", name)
		if err != nil {
			return err
		}
		if now == nil {
			return errNobody
		}
		if now.Role == Administrator {
			if err := othersDecide(ctx, tx, p.ID); err != nil {
				return err
			}
		}
		err = errors.Join(
			execute(ctx, tx, "UPDATE people SET removed = $1, password = '' WHERE id = $2", time.Now().UnixMilli(), p.ID),
			execute(ctx, tx, "DELETE FROM sessions WHERE person = $1", p.ID),
			execute(ctx, tx, "DELETE FROM tokens WHERE person = $1", p.ID),
			execute(ctx, tx, "DELETE FROM invitations WHERE name = $1 OR made_by = $1", name),
			a.note(ctx, tx, "person removed", name, because("login, sessions, tokens and invitations", reason)),
		)
		for _, k := range keys {
			err = errors.Join(err, a.note(ctx, tx, "key to revoke", k.Fingerprint, fmt.Sprintf("used by %s; on the hosts: %s", name, k.Command())))
		}
		return err
	})
}

// Restore lets a person in again who was removed and logs in by OIDC. Others get a new
// invitation.
func (a *Access) Restore(ctx context.Context, name string) error {
	return a.db.Write(ctx, func(tx *sql.Tx) error {
		done, err := changed(ctx, tx, "UPDATE people SET removed = 0, role = $1 WHERE name = $2 AND removed > 0 AND subject IS NOT NULL", string(Viewer), name)
		if err != nil {
			return err
		}
		if !done {
			return errNobody
		}
		return a.note(ctx, tx, "person let in again", name, "")
	})
}
