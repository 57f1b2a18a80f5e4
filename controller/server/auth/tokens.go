package auth

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/base32"
	"encoding/binary"
	"hash/crc32"
	"strings"
	"time"
	"unicode/utf8"

	"volant/controller/record"
)

// Scope says what a program may do with a token. It never may more than the person
// whose token it is.
type Scope string

// The scopes.
const (
	Read   Scope = "read"   // sees all
	Report Scope = "report" // sends records of runs, and nothing else
	Admin  Scope = "admin"  // all that the person may do
)

// Scopes are all scopes, the least first.
var Scopes = []Scope{Report, Read, Admin}

func (s Scope) role() Role {
	switch s {
	case Read:
		return Viewer
	case Report:
		return Operator
	case Admin:
		return Administrator
	}
	return ""
}

// Tokens look like volant_ABC...: 130 random bits and a checksum of them, by which
// scanners tell tokens in files from other texts, and typing errors are noticed.
const (
	tokenPrefix = "volant_"
	tokenLength = len(tokenPrefix) + 26 + 7
)

func newToken() string {
	secret := rand.Text()
	return tokenPrefix + secret + checksum(secret)
}

func checksum(secret string) string {
	sum := binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE([]byte(secret)))
	return base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(sum)
}

// isToken tells whether a text can be a token.
func isToken(text string) bool {
	secret, ok := strings.CutPrefix(text, tokenPrefix)
	return ok && len(text) == tokenLength && checksum(secret[:26]) == secret[26:]
}

const (
	// TokenDays is how long a token lasts unless somebody wants otherwise.
	TokenDays     = 90
	maxTokenDays  = 400
	maxTokenName  = 100
	mostTokens    = 200 // of a person
	tokenNotFound = Mistake("There is no such token.")
)

// Token is what is known of a token: not its secret.
type Token struct {
	ID      int64
	Person  string
	Name    string
	Scope   Scope
	Made    time.Time
	Expires time.Time // zero for never
	Used    time.Time
	Address string // that it was last used from
}

// Expired tells whether the token is of no use any more.
func (t Token) Expired() bool { return !t.Expires.IsZero() && !t.Expires.After(time.Now()) }

// NewToken makes a token of the person who asks, for a number of days; 0 is for ever.
// Nothing shows it again.
func (a *Access) NewToken(ctx context.Context, name string, scope Scope, days int) (secret string, err error) {
	p := From(ctx)
	name = strings.TrimSpace(name)
	switch {
	case p == nil || p.Token != "":
		return "", mistake("A token is made by a person who is logged in.")
	case name == "" || utf8.RuneCountInString(name) > maxTokenName || record.Cell(name) != name || !utf8.ValidString(name):
		return "", mistake("A token needs a name of at most %d characters, such as the program that will use it.", maxTokenName)
	case scope.role() == "":
		return "", mistake("Choose what the token is for.")
	case scope == Report && !p.Role.May(Operator):
		return "", mistake("Your role does not allow sending records.")
	case days == 0 && !p.Role.May(Administrator):
		return "", mistake("Only administrators may have a token that never expires.")
	case days < 0 || days > maxTokenDays:
		return "", mistake("A token lasts from 1 to %d days.", maxTokenDays)
	}
	now := time.Now()
	var expires int64
	until := "for ever"
	if days > 0 {
		end := now.AddDate(0, 0, days)
		expires, until = end.UnixMilli(), "until "+end.Format(time.DateOnly)
	}
	secret = newToken()
	err = a.db.Write(ctx, func(tx *sql.Tx) error {
		var n int
		if err := tx.QueryRowContext(ctx, "SELECT count(*) FROM tokens WHERE person = $1", p.ID).Scan(&n); err != nil {
			return err
		}
		if n >= mostTokens {
			return mistake("You have %d tokens. Remove those that nothing uses.", n)
		}
		made, err := changed(ctx, tx, "INSERT INTO tokens (digest, person, name, scope, made, expires) VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING",
			digest(secret), p.ID, name, string(scope), now.UnixMilli(), expires)
		if err == nil && !made {
			err = mistake("You have a token of this name already.")
		}
		if err != nil {
			return err
		}
		return a.note(ctx, tx, "token made", name, string(scope)+", "+until)
	})
	return secret, err
}

const tokenColumns = "SELECT t.id, p.name, t.name, t.scope, t.made, t.expires, t.used, t.address FROM tokens t JOIN people p ON p.id = t.person"

func scanToken(r *sql.Rows, t *Token) error {
	var made, expires, used int64
	err := r.Scan(&t.ID, &t.Person, &t.Name, &t.Scope, &made, &expires, &used, &t.Address)
	t.Made, t.Expires, t.Used = timeOf(made), timeOf(expires), timeOf(used)
	return err
}

// Tokens are those of a person; 0 stands for everybody.
func (a *Access) Tokens(ctx context.Context, person int64) ([]Token, error) {
	return list(ctx, a.db.Read(), scanToken, tokenColumns+" WHERE t.person = $1 OR $1 = 0 ORDER BY p.name, t.name LIMIT 5000", person)
}

// Expiring are the tokens that will be of no use within a time, the next one first.
func (a *Access) Expiring(ctx context.Context, within time.Duration) ([]Token, error) {
	now := time.Now()
	return list(ctx, a.db.Read(), scanToken, tokenColumns+" WHERE t.expires > $1 AND t.expires <= $2 ORDER BY t.expires LIMIT 1000",
		now.UnixMilli(), now.Add(within).UnixMilli())
}

// RemoveToken makes a token useless. Administrators may do so with everybody's.
func (a *Access) RemoveToken(ctx context.Context, id int64) error {
	p := From(ctx)
	if p == nil {
		return tokenNotFound
	}
	defer a.revoked(func(string, *login) bool { return false })
	return a.db.Write(ctx, func(tx *sql.Tx) error {
		var owner int64
		var name, of string
		err := tx.QueryRowContext(ctx, "SELECT t.person, t.name, p.name FROM tokens t JOIN people p ON p.id = t.person WHERE t.id = $1", id).Scan(&owner, &name, &of)
		if err != nil || owner != p.ID && !p.Role.May(Administrator) {
			return tokenNotFound
		}
		if err := execute(ctx, tx, "DELETE FROM tokens WHERE id = $1", id); err != nil {
			return err
		}
		return a.note(ctx, tx, "token removed", name, "of "+of)
	})
}
