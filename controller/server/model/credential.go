package model

import "time"

// Scope limits what a token may do. A token never may do more than its user.
type Scope string

// The scopes.
const (
	ScopeRead   Scope = "read"   // sees everything
	ScopeReport Scope = "report" // only sends records of runs
	ScopeAlert  Scope = "alert"  // only sends alerts
	ScopeAdmin  Scope = "admin"  // has the role of its user

	// ScopeMetrics only reads the metrics of all projects, while its user is an administrator.
	ScopeMetrics Scope = "metrics"

	// ScopePlan reads the API, and requests plans and strict check runs of the configured ref.
	ScopePlan Scope = "plan"
)

// Role returns the highest role that the scope grants, or "" for an unknown scope.
func (s Scope) Role() Role {
	switch s {
	case ScopeRead, ScopeMetrics, ScopePlan:
		return Viewer
	case ScopeReport, ScopeAlert:
		return Operator
	case ScopeAdmin:
		return Administrator
	}
	return ""
}

// Credential is a session or a token, with the user that it authenticates.
type Credential struct {
	User    User
	Scope   Scope     // "" for a session
	Expires time.Time // zero for never
	Used    time.Time
	Address string // of the last use
}

// Token describes an API token. Its secret is not stored.
type Token struct {
	ID      int64
	User    string
	Name    string
	Scope   Scope
	Project string // that a report or alert token is for, or ""
	MaxRole Role   // the lowest role that its user was demoted to, or ""
	Created time.Time
	Expires time.Time // zero for never
	Used    time.Time
	Address string // of the last use
}

// Session is a login in a browser.
type Session struct {
	ID      int64
	Digest  string // of the cookie
	Started time.Time
	Used    time.Time
	Expires time.Time
	Address string
	Browser string
	Current bool // it made the request
}

// InvitationKind is the purpose of an invitation.
type InvitationKind string

// The kinds of invitations.
const (
	InviteFirst    InvitationKind = "first"    // the first administrator
	InviteNew      InvitationKind = "new"      // a new user
	InvitePassword InvitationKind = "password" // a new password for a user
	InviteAdmin    InvitationKind = "admin"    // made by volant serve admin
)

// Invitation is a link with which a user chooses a password.
type Invitation struct {
	ID      int64
	Kind    InvitationKind
	Name    string // of the user; "" for the first administrator, who chooses one
	Role    Role
	By      string // the user who created it; "" for the command line
	Expires time.Time
}

// New reports whether the link creates an account, rather than resetting a password.
func (i Invitation) New() bool { return i.Kind != InvitePassword }
