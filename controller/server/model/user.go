package model

import (
	"slices"
	"time"
)

// Role determines what a user may do. Each role includes the ones before it.
type Role string

// The roles. A user whose OIDC groups grant none has the role "".
const (
	Member        Role = "member"        // has only the rights of the user's teams
	Viewer        Role = "viewer"        // sees everything that access does not restrict
	Operator      Role = "operator"      // also sends records and runs jobs
	Administrator Role = "administrator" // also manages access
)

// Roles lists the roles in ascending order.
var Roles = []Role{Member, Viewer, Operator, Administrator}

// Valid reports whether r is one of Roles.
func (r Role) Valid() bool { return slices.Contains(Roles, r) }

// May reports whether the role includes another.
func (r Role) May(wanted Role) bool {
	return r.Valid() && slices.Index(Roles, r) >= slices.Index(Roles, wanted)
}

// AtMost returns the lower of two roles.
func (r Role) AtMost(limit Role) Role {
	if r.May(limit) {
		return limit
	}
	return r
}

// User is the user on whose behalf something is done.
type User struct {
	ID   int64
	Name string
	Role Role // with a token, limited to what the token allows
	// Token is the name of the token that was used, or "" for a browser session.
	Token string
	// Unconfirmed is set while the name rests only on an OIDC claim that the user may have chosen.
	Unconfirmed bool
	// Scope and FullRole are set for a token. FullRole is Role before the scope limits it.
	Scope    Scope
	FullRole Role
	// TokenProject is the project that a report or alert token is for, or "".
	TokenProject string
	// Provider is ProviderOIDC, ProviderLDAP or "". Groups are those that it sent at the last login.
	Provider string
	Groups   []string
	// Issuer is the OIDC issuer that the account is linked to, or "".
	Issuer string
	// OIDCOnly is set for an OIDC user without a password. Verified is when the provider last
	// confirmed such a user.
	OIDCOnly bool
	Verified time.Time
	// Restored is set while the account, or the token, awaits confirmation after a restore.
	Restored bool
}

// The identity providers. The stored subject of an LDAP user begins with LDAPSubject.
const (
	ProviderOIDC = "oidc"
	ProviderLDAP = "ldap"
	LDAPSubject  = "ldap "
)

// InGroup reports whether the user belongs to a group of server.yml, given the names that it
// lists. An unconfirmed name grants no membership.
func (u *User) InGroup(members []string) bool {
	return u != nil && !u.Unconfirmed && slices.Contains(members, u.Name)
}

// Account is a stored user. Removal keeps the account and its last role: check Active.
type Account struct {
	User
	Password   bool     // has a local password
	OIDC       bool     // is linked to an OIDC identity
	OIDCGroups []string // sent by the provider at the last login
	Created    time.Time
	LastLogin  time.Time
	Removed    time.Time // zero unless the user was removed
}

// LDAP reports whether the account belongs to an entry of the LDAP directory.
func (a *Account) LDAP() bool { return a.Provider == ProviderLDAP }

// Active reports whether the account exists and was not removed.
func (a *Account) Active() bool { return a != nil && a.Removed.IsZero() }
