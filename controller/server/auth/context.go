package auth

import (
	"context"

	"volant/controller/server/model"
)

// Earlier names of the types in model.
type (
	Person = model.User
	Role   = model.Role
)

// Earlier names of the roles in model.
const (
	Viewer        = model.Viewer
	Operator      = model.Operator
	Administrator = model.Administrator
)

// Roles is model.Roles.
var Roles = model.Roles

type (
	contextKey struct{}
	addressKey struct{}
	sessionKey struct{}
)

// With returns a context that carries a user.
func With(ctx context.Context, u *model.User) context.Context {
	return context.WithValue(ctx, contextKey{}, u)
}

// From returns the user of a request, or nil.
func From(ctx context.Context) *model.User {
	u, _ := ctx.Value(contextKey{}).(*model.User)
	return u
}
