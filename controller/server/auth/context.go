package auth

import (
	"context"

	"volant/controller/server/model"
)

type (
	contextKey struct{}
	addressKey struct{}
	sessionKey struct{}
	recheckKey struct{}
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
