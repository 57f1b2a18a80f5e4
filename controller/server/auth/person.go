package auth

import "context"

// Role says what a person may do. Each may do all that the ones before it may.
type Role string

// The roles.
const (
	Viewer        Role = "viewer"        // sees all
	Operator      Role = "operator"      // also sends records and runs jobs
	Administrator Role = "administrator" // also decides who may do what
)

// Roles are all roles, the least first.
var Roles = []Role{Viewer, Operator, Administrator}

// May tells whether the role includes another.
func (r Role) May(wanted Role) bool { return r.rank() >= wanted.rank() && r.rank() > 0 }

func (r Role) rank() int {
	switch r {
	case Viewer:
		return 1
	case Operator:
		return 2
	case Administrator:
		return 3
	}
	return 0
}

// lower is the one of two roles that may do less.
func lower(a, b Role) Role {
	if a.rank() < b.rank() {
		return a
	}
	return b
}

// Person is who makes a request.
type Person struct {
	ID   int64
	Name string
	Role Role // of a request with a token, what the token allows
	// Token is the name of the token that was used, "" for a login in a browser.
	Token string

	scope   Scope // of the token
	session string
}

type (
	contextKey struct{}
	addressKey struct{}
)

// With gives a context a person.
func With(ctx context.Context, p *Person) context.Context {
	return context.WithValue(ctx, contextKey{}, p)
}

// From is the person of a request, nil for nobody.
func From(ctx context.Context) *Person {
	p, _ := ctx.Value(contextKey{}).(*Person)
	return p
}
