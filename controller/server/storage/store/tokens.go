package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"time"

	"volant/controller/server/model"
)

// TokenCredential returns the token with a digest, even an expired one, or nil. The user's role
// is limited to what the token allows.
func (r Reader) TokenCredential(ctx context.Context, digest string) (*model.Credential, error) {
	return selectOne(ctx, r, func(rows *sql.Rows, c *model.Credential) error {
		var maxRole model.Role
		var restored bool
		u := &c.User
		err := scanUser(rows, u, &u.Token, &u.TokenProject, &c.Scope, &maxRole, unixMillis{&c.Expires}, unixMillis{&c.Used}, &c.Address, &restored)
		u.Restored = u.Restored || restored
		u.Scope, u.FullRole = c.Scope, u.Role.AtMost(cmp.Or(maxRole, model.Administrator))
		u.Role = u.FullRole.AtMost(c.Scope.Role())
		return err
	}, `SELECT `+userColumns+`, t.name, t.project, t.scope, t.max_role, t.expires, t.used, t.address, t.restored
		FROM tokens t JOIN people p ON p.id = t.person WHERE t.digest = $1 AND p.removed = 0`, digest)
}

const selectTokens = "SELECT t.id, p.name, t.name, t.project, t.scope, t.max_role, t.made, t.expires, t.used, t.address FROM tokens t JOIN people p ON p.id = t.person"

func scanToken(r *sql.Rows, t *model.Token) error {
	return r.Scan(&t.ID, &t.User, &t.Name, &t.Project, &t.Scope, &t.MaxRole, unixMillis{&t.Created}, unixMillis{&t.Expires}, unixMillis{&t.Used}, &t.Address)
}

// Token returns the token with an ID, or nil.
func (r Reader) Token(ctx context.Context, id int64) (*model.Token, error) {
	return selectOne(ctx, r, scanToken, selectTokens+" WHERE t.id = $1", id)
}

// Tokens returns the tokens of all users.
func (r Reader) Tokens(ctx context.Context) ([]model.Token, error) {
	return selectAll(ctx, r, scanToken, selectTokens+" ORDER BY p.name, t.name LIMIT 5000")
}

// UserTokens returns a user's tokens.
func (r Reader) UserTokens(ctx context.Context, user int64) ([]model.Token, error) {
	return selectAll(ctx, r, scanToken, selectTokens+" WHERE t.person = $1 ORDER BY t.name", user)
}

// monitoringToken selects the tokens whose expiry no user would notice. They are kept and reported until they are revoked.
const monitoringToken = "scope IN ('alert', 'metrics')"

// ExpiringTokens returns the tokens that expire within a duration, and the expired ones for monitoring, the earliest first.
func (r Reader) ExpiringTokens(ctx context.Context, within time.Duration) ([]model.Token, error) {
	now := time.Now()
	return selectAll(ctx, r, scanToken, selectTokens+" WHERE (t.expires > $1 OR t.expires > 0 AND "+monitoringToken+") AND t.expires <= $2 ORDER BY t.expires LIMIT 1000",
		now.UnixMilli(), now.Add(within).UnixMilli())
}

// AddToken stores a token of a user.
func (tx *Tx) AddToken(ctx context.Context, user int64, digest string, t model.Token) error {
	id, err := tx.nextID(ctx, "tokens")
	if err != nil {
		return err
	}
	return tx.execute(ctx, "INSERT INTO tokens (id, digest, person, name, scope, made, expires, project) VALUES ($1, $2, $3, $4, $5, $6, $7, $8)",
		id, digest, user, t.Name, t.Scope, t.Created.UnixMilli(), millisOrZero(t.Expires), t.Project)
}

// TouchToken records the last use of a token.
func (tx *Tx) TouchToken(ctx context.Context, digest string, used time.Time, address string) error {
	return tx.execute(ctx, "UPDATE tokens SET used = $1, address = $2 WHERE digest = $3", used.UnixMilli(), address, digest)
}

// DemoteTokens permanently limits a user's tokens to a role below administrator. Tokens without
// an expiry, which only administrators may have, expire now.
func (tx *Tx) DemoteTokens(ctx context.Context, user int64, role model.Role) error {
	return errors.Join(
		tx.execute(ctx, "UPDATE tokens SET max_role = $1 WHERE person = $2 AND max_role <> $3 AND (max_role <> $4 OR $5)",
			role, user, model.Member, model.Viewer, role == model.Member),
		tx.execute(ctx, "UPDATE tokens SET expires = $1 WHERE person = $2 AND expires = 0", time.Now().UnixMilli(), user),
	)
}

// DeleteToken deletes a token.
func (tx *Tx) DeleteToken(ctx context.Context, id int64) error {
	return tx.execute(ctx, "DELETE FROM tokens WHERE id = $1", id)
}

// DeleteUserTokens deletes a user's tokens.
func (tx *Tx) DeleteUserTokens(ctx context.Context, user int64) error {
	return tx.execute(ctx, "DELETE FROM tokens WHERE person = $1", user)
}

// DeleteTokensExpiredBefore deletes the tokens that expired before a time, except those for monitoring.
func (tx *Tx) DeleteTokensExpiredBefore(ctx context.Context, before time.Time) error {
	return tx.execute(ctx, "DELETE FROM tokens WHERE expires > 0 AND expires < $1 AND NOT "+monitoringToken, before.UnixMilli())
}
