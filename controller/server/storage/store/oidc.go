package store

import (
	"context"
	"database/sql"
	"strings"
	"time"

	"volant/controller/server/model"
)

// The subject of an OIDC user is the issuer, a space, and the provider's ID of the user.

func issuerOf(subject string) string {
	issuer, _, _ := strings.Cut(subject, " ")
	return issuer
}

// hasIssuer matches the users of an issuer. It takes the issuer and a space as $1.
const hasIssuer = "substr(subject, 1, length(CAST($1 AS TEXT))) = $1"

// AccountsByIssuer counts the active OIDC accounts of each issuer.
func (r Reader) AccountsByIssuer(ctx context.Context) (map[string]int, error) {
	subjects, err := selectAll(ctx, r, scanValue[string], "SELECT subject FROM people WHERE subject NOT LIKE $1 AND removed = 0", model.LDAPSubject+"%")
	accounts := map[string]int{}
	for _, subject := range subjects {
		accounts[issuerOf(subject)]++
	}
	return accounts, err
}

// MoveSubjects links the accounts of an issuer to the same IDs at another one, and reports whether
// there were any. It leaves out an ID that has an account there.
func (tx *Tx) MoveSubjects(ctx context.Context, from, to string) (bool, error) {
	const moved = "CAST($2 AS TEXT) || substr(people.subject, length(CAST($1 AS TEXT)) + 1)"
	return tx.modifies(ctx, "UPDATE people SET subject = "+moved+" WHERE "+hasIssuer+
		" AND NOT EXISTS (SELECT 1 FROM people other WHERE other.subject = "+moved+")", from+" ", to+" ")
}

// SetUserVerified stores when the provider last confirmed a user. The zero time suspends the user.
func (tx *Tx) SetUserVerified(ctx context.Context, id int64, at time.Time) error {
	return tx.execute(ctx, "UPDATE people SET verified = $1 WHERE id = $2", millisOrZero(at), id)
}

// SetRefreshToken stores a user's encrypted refresh token, or none if sealed is "".
func (tx *Tx) SetRefreshToken(ctx context.Context, id int64, sealed string) error {
	return tx.execute(ctx, "UPDATE people SET refresh_token = $1 WHERE id = $2", sealed, id)
}

// UsersToRefresh returns the names, by ID, of an issuer's users whose refresh token was last used
// before a time. It leaves out those who have a password, or no session, token or enrollment link.
func (r Reader) UsersToRefresh(ctx context.Context, issuer string, before time.Time) (map[int64]string, error) {
	return selectKeyed(ctx, r, func(rows *sql.Rows, id *int64, name *string) error { return rows.Scan(id, name) },
		"SELECT id, name FROM people WHERE "+hasIssuer+` AND refresh_token <> '' AND refresh_begun < $2 AND removed = 0 AND password = ''
		AND (id IN (SELECT person FROM sessions UNION SELECT person FROM tokens)
			OR name IN (SELECT who FROM enrolments WHERE (hosts > 0 OR used_up) AND expires > $2))`, issuer+" ", before.UnixMilli())
}

// ClaimRefreshToken returns a user's encrypted refresh token and notes its use. It returns "" if
// another server has used it since a time.
func (tx *Tx) ClaimRefreshToken(ctx context.Context, id int64, since, now time.Time) (string, error) {
	return selectValue[string](ctx, tx.Reader, "UPDATE people SET refresh_begun = $1 WHERE id = $2 AND refresh_begun < $3 RETURNING refresh_token",
		now.UnixMilli(), id, since.UnixMilli())
}

// AccountWithRefreshToken returns the account with an ID if it has an encrypted refresh token, or
// nil.
func (r Reader) AccountWithRefreshToken(ctx context.Context, id int64, sealed string) (*model.Account, error) {
	return selectOne(ctx, r, scanAccount, selectAccounts+" WHERE id = $1 AND refresh_token = $2", id, sealed)
}
