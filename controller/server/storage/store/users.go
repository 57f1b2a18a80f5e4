package store

import (
	"context"
	"database/sql"
	"strings"
	"time"

	"volant/controller/server/model"
)

// userColumns are the columns of people p that scanUser reads.
const userColumns = "p.id, p.name, p.role, p.unconfirmed, coalesce(p.subject, ''), p.oidc_groups, p.password = '', p.verified, p.restored"

// scanUser reads a row of userColumns and further columns.
func scanUser(r *sql.Rows, u *model.User, more ...any) error {
	var subject, groups string
	var noPassword bool
	columns := []any{&u.ID, &u.Name, &u.Role, &u.Unconfirmed, &subject, &groups, &noPassword, unixMillis{&u.Verified}, &u.Restored}
	err := r.Scan(append(columns, more...)...)
	if strings.HasPrefix(subject, model.LDAPSubject) {
		u.Provider = model.ProviderLDAP
	} else if subject != "" {
		u.Provider, u.Issuer, u.OIDCOnly = model.ProviderOIDC, issuerOf(subject), noPassword
	}
	if groups != "" {
		u.Groups = strings.Split(groups, "\n")
	}
	return err
}

const selectAccounts = "SELECT " + userColumns + ", password <> '', made, login, removed FROM people p"

func scanAccount(r *sql.Rows, a *model.Account) error {
	err := scanUser(r, &a.User, &a.Password, unixMillis{&a.Created}, unixMillis{&a.LastLogin}, unixMillis{&a.Removed})
	if a.OIDC = a.Provider == model.ProviderOIDC; a.OIDC {
		a.OIDCGroups = a.Groups
	}
	return err
}

// Account returns the account with a name, even a removed one, or nil.
func (r Reader) Account(ctx context.Context, name string) (*model.Account, error) {
	return selectOne(ctx, r, scanAccount, selectAccounts+" WHERE name = $1", name)
}

// AccountBySubject returns the account that is linked to an OIDC identity, or nil.
func (r Reader) AccountBySubject(ctx context.Context, subject string) (*model.Account, error) {
	return selectOne(ctx, r, scanAccount, selectAccounts+" WHERE subject = $1", subject)
}

// Accounts returns all accounts by name, the removed ones last.
func (r Reader) Accounts(ctx context.Context) ([]model.Account, error) {
	return selectAll(ctx, r, scanAccount, selectAccounts+" ORDER BY removed > 0, name LIMIT 5000")
}

// LDAPUsers returns the LDAP users who have a role, a session or a token, by subject.
func (r Reader) LDAPUsers(ctx context.Context) (map[string]model.User, error) {
	return selectKeyed(ctx, r, func(rows *sql.Rows, subject *string, u *model.User) error { return scanUser(rows, u, subject) },
		`SELECT `+userColumns+`, p.subject FROM people p WHERE subject LIKE $1 AND removed = 0
		AND (role <> '' OR id IN (SELECT person FROM sessions UNION SELECT person FROM tokens))`, model.LDAPSubject+"%")
}

// PasswordHash returns the hash of a user's password, or "" if there is none.
func (r Reader) PasswordHash(ctx context.Context, name string) (string, error) {
	return selectValue[string](ctx, r, "SELECT password FROM people WHERE name = $1 AND removed = 0", name)
}

// HasAdministrator reports whether there is an administrator other than the user with an ID.
func (r Reader) HasAdministrator(ctx context.Context, except int64) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM people WHERE role = $1 AND removed = 0 AND id <> $2)", model.Administrator, except)
}

// PutUser creates a user and sets u.ID. An account with that name is reused, so that the audit
// log stays attached to it.
func (tx *Tx) PutUser(ctx context.Context, u *model.User, passwordHash string) (err error) {
	u.ID, err = selectValue[int64](ctx, tx.Reader, `INSERT INTO people (name, role, password, unconfirmed, made) VALUES ($1, $2, $3, $4, $5)
		ON CONFLICT (name) DO UPDATE SET role = excluded.role, password = excluded.password, unconfirmed = excluded.unconfirmed,
		removed = 0, restored = FALSE
		RETURNING id`, u.Name, string(u.Role), passwordHash, u.Unconfirmed, time.Now().UnixMilli())
	return err
}

// SetUserRole changes a user's role.
func (tx *Tx) SetUserRole(ctx context.Context, id int64, role model.Role) error {
	return tx.execute(ctx, "UPDATE people SET role = $1 WHERE id = $2", string(role), id)
}

// SetUserPassword replaces the hash of a user's password.
func (tx *Tx) SetUserPassword(ctx context.Context, id int64, hash string) error {
	return tx.execute(ctx, "UPDATE people SET password = $1 WHERE id = $2", hash, id)
}

// SetUserSubject links a user to an OIDC identity, or to none if subject is "".
func (tx *Tx) SetUserSubject(ctx context.Context, id int64, subject string) error {
	return tx.execute(ctx, "UPDATE people SET subject = nullif($1, ''), oidc_groups = '', refresh_token = '' WHERE id = $2", subject, id)
}

// SetUserOIDCGroups stores the groups that the provider sent. They contain no line breaks.
func (tx *Tx) SetUserOIDCGroups(ctx context.Context, id int64, groups []string) error {
	return tx.execute(ctx, "UPDATE people SET oidc_groups = $1 WHERE id = $2", strings.Join(groups, "\n"), id)
}

// SetUserLogin stores the time of a user's last login.
func (tx *Tx) SetUserLogin(ctx context.Context, id int64, at time.Time) error {
	return tx.execute(ctx, "UPDATE people SET login = $1 WHERE id = $2", at.UnixMilli(), id)
}

// ConfirmUser confirms a user's name.
func (tx *Tx) ConfirmUser(ctx context.Context, id int64) error {
	return tx.execute(ctx, "UPDATE people SET unconfirmed = FALSE WHERE id = $1", id)
}

// RemoveUser marks a user as removed and deletes the password and the refresh token.
func (tx *Tx) RemoveUser(ctx context.Context, id int64) error {
	return tx.execute(ctx, "UPDATE people SET removed = $1, password = '', refresh_token = '' WHERE id = $2", time.Now().UnixMilli(), id)
}

// RestoreUser makes a removed OIDC user a viewer, and reports whether there was one.
func (tx *Tx) RestoreUser(ctx context.Context, name string) (bool, error) {
	return tx.modifies(ctx, "UPDATE people SET removed = 0, role = $1 WHERE name = $2 AND removed > 0 AND subject IS NOT NULL", model.Viewer, name)
}

// nonAdministrators selects the names of users who may not hand out links.
const nonAdministrators = "(SELECT name FROM people WHERE removed > 0 OR role <> 'administrator')"
