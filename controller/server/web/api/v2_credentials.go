package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

// Token is an API token.
type Token struct {
	ID          int64       `json:"id"`
	Name        string      `json:"name"`
	User        string      `json:"user"`
	Scope       model.Scope `json:"scope" enum:"read,report,alert,admin,metrics,plan"`
	Project     string      `json:"project,omitempty" doc:"The project that runs reported with this token belong to, or to which it may send alerts"`
	MaxRole     model.Role  `json:"max_role,omitempty" doc:"The lowest role that its user was demoted to"`
	CreatedAt   time.Time   `json:"created_at"`
	ExpiresAt   time.Time   `json:"expires_at,omitzero"`
	LastUsedAt  time.Time   `json:"last_used_at,omitzero"`
	LastAddress string      `json:"last_address,omitempty"`
	Secret      string      `json:"secret,omitempty" doc:"Only in the response that creates it"`
}

// NewToken is the input of create-token.
type NewToken struct {
	Name    string      `json:"name"`
	Scope   model.Scope `json:"scope" enum:"read,report,alert,admin,metrics,plan"`
	Project string      `json:"project,omitempty" doc:"With the scope report: the project that its runs belong to. With alert: the only project to which it may send"`
	Days    *int        `json:"days,omitempty" doc:"How long the token is valid; default: 90. Administrators can use 0 for no expiry"`
}

// Session is a login.
type Session struct {
	ID         int64     `json:"id"`
	CreatedAt  time.Time `json:"created_at"`
	LastUsedAt time.Time `json:"last_used_at"`
	ExpiresAt  time.Time `json:"expires_at"`
	Address    string    `json:"address"`
	Browser    string    `json:"browser"`
	Current    bool      `json:"current" doc:"Whether this session made the request"`
}

// Invitation is a link with which a user chooses a password.
type Invitation struct {
	ID        int64      `json:"id"`
	Type      string     `json:"type" enum:"new_user,password_reset"`
	User      string     `json:"user"`
	Role      model.Role `json:"role,omitempty"`
	CreatedBy string     `json:"created_by,omitempty"`
	ExpiresAt time.Time  `json:"expires_at"`
	URL       string     `json:"url,omitempty" doc:"Only in the response that creates it"`
}

// NewInvitation is the input of create-invitation.
type NewInvitation struct {
	User string     `json:"user" minLength:"1"`
	Role model.Role `json:"role,omitempty" enum:"member,viewer,operator,administrator" doc:"Only with a session. Without one, the user cannot log in until an administrator sets it"`
}

// PasswordChange is the input of change-password.
type PasswordChange struct {
	Current string `json:"current_password"`
	New     string `json:"new_password"`
}

// Origin gives an operation its HTTP request.
type Origin struct{ request *http.Request }

// Resolve implements huma.Resolver.
func (o *Origin) Resolve(ctx huma.Context) []error {
	o.request, _ = humago.Unwrap(ctx)
	return nil
}

func tokenOf(t model.Token) Token {
	return Token{ID: t.ID, Name: t.Name, User: t.User, Scope: t.Scope, Project: t.Project, MaxRole: t.MaxRole, CreatedAt: t.Created, ExpiresAt: t.Expires, LastUsedAt: t.Used, LastAddress: t.Address}
}

func (v *v2) credentials() {
	v.tokens()
	v.sessions()
	v.invitations()
	act(v, op("PUT /account/password", "change-password", "Change the caller's password (session only)"), func(ctx context.Context, in *struct{ Body PasswordChange }) error {
		return v.Access.SetPassword(ctx, in.Body.Current, in.Body.New)
	})
}

func (v *v2) tokens() {
	id := func(t Token) int64 { return t.ID }
	collection[Token, int64]{"token", id, func(ctx context.Context) ([]Token, error) {
		list, err := v.Access.DB.Tokens(ctx)
		return each(list, tokenOf), err
	}}.register(v, "/tokens", "token")
	act(v, op("DELETE /tokens/{id}", "delete-token", "Delete any user's token"), func(ctx context.Context, in *ByID[int64]) error {
		return v.Access.RemoveToken(ctx, in.ID)
	})
	own := collection[Token, int64]{"own token", id, func(ctx context.Context) ([]Token, error) {
		list, err := v.Access.DB.UserTokens(ctx, auth.From(ctx).ID)
		return each(list, tokenOf), err
	}}
	own.register(v, "/account/tokens", "own-token")
	act(v, op("DELETE /account/tokens/{id}", "delete-own-token", "Delete a token of the caller (session only)"), func(ctx context.Context, in *ByID[int64]) error {
		if _, err := own.find(ctx, in.ID); err != nil {
			return err
		}
		return v.Access.RemoveToken(ctx, in.ID)
	})
	act(v, op("DELETE /account/current-token", "delete-current-token", "Delete the token that makes this request (scope admin only)"), func(ctx context.Context, _ *struct{}) error {
		return v.Access.RemoveCurrentToken(ctx)
	})
	create(v, http.StatusCreated, op("POST /account/tokens", "create-token", "Create a token (session only)"), func(ctx context.Context, in *struct{ Body NewToken }) (Token, string, error) {
		secret, err := v.Access.NewToken(ctx, in.Body.Name, in.Body.Scope, in.Body.Project, *cmp.Or(in.Body.Days, new(auth.TokenDays)))
		if err != nil {
			return Token{}, "", err
		}
		list, err := own.all(ctx)
		i := slices.IndexFunc(list, func(t Token) bool { return t.Name == strings.TrimSpace(in.Body.Name) })
		if i < 0 {
			return Token{}, "", cmp.Or[error](err, model.Conflict("The token was deleted."))
		}
		list[i].Secret = secret
		return list[i], fmt.Sprint("/account/tokens/", list[i].ID), nil
	})
}

func (v *v2) sessionsOf(ctx context.Context, user int64) ([]Session, error) {
	list, err := v.Access.Sessions(ctx, user)
	return each(list, func(s model.Session) Session {
		return Session{s.ID, s.Started, s.Used, s.Expires, s.Address, s.Browser, s.Current}
	}), err
}

func (v *v2) sessions() {
	own := collection[Session, int64]{"own session", func(s Session) int64 { return s.ID }, func(ctx context.Context) ([]Session, error) {
		return v.sessionsOf(ctx, auth.From(ctx).ID)
	}}
	own.register(v, "/account/sessions", "own-session")
	act(v, op("DELETE /account/sessions/{id}", "delete-own-session", "End a session of the caller (session only)"), func(ctx context.Context, in *ByID[int64]) error {
		if _, err := own.find(ctx, in.ID); err != nil {
			return err
		}
		return v.Access.EndSession(ctx, auth.From(ctx), in.ID)
	})
	act(v, op("DELETE /account/sessions", "delete-other-sessions", "End the caller's other sessions (session only)"), func(ctx context.Context, _ *struct{}) error {
		return v.Access.EndSession(ctx, auth.From(ctx), 0)
	})
	listByKey(v, op("GET /users/{id}/sessions", "list-user-sessions", "List the sessions of a user"), own.key,
		func(ctx context.Context, in *struct {
			ByID[string]
			Paging
		},
		) ([]Session, error) {
			a, err := v.account(ctx, in.ID)
			if err != nil {
				return nil, err
			}
			return v.sessionsOf(ctx, a.ID)
		})
}

func invitationOf(i model.Invitation) Invitation {
	return Invitation{ID: i.ID, Type: map[bool]string{true: "new_user", false: "password_reset"}[i.New()], User: i.Name, Role: i.Role, CreatedBy: i.By, ExpiresAt: i.Expires}
}

func (v *v2) invitations() {
	all := collection[Invitation, int64]{"invitation", func(i Invitation) int64 { return i.ID }, func(ctx context.Context) ([]Invitation, error) {
		list, err := v.Access.DB.Invitations(ctx)
		return each(list, invitationOf), err
	}}
	all.register(v, "/invitations", "invitation")
	create(v, http.StatusCreated, op("POST /invitations", "create-invitation", "Invite a new user"), func(ctx context.Context, in *struct {
		Origin
		Body NewInvitation
	},
	) (Invitation, string, error) {
		if in.Body.Role == "" {
			link, err := v.Access.InviteWithoutRole(ctx, in.Body.User)
			return v.invited(in.request, link, err)
		}
		link, err := v.Access.Invite(ctx, in.Body.User, in.Body.Role)
		return v.invited(in.request, link, err)
	})
	reset := op("POST /users/{id}/password-reset", "reset-password", "Create a link with which a user chooses a new password (session only)")
	create(v, http.StatusCreated, reset, func(ctx context.Context, in *struct {
		Origin
		ByID[string]
	},
	) (Invitation, string, error) {
		link, err := v.Access.PasswordLink(ctx, in.ID)
		return v.invited(in.request, link, err)
	})
	act(v, op("DELETE /invitations/{id}", "delete-invitation", "Revoke an invitation"), func(ctx context.Context, in *ByID[int64]) error {
		return v.Access.Withdraw(ctx, in.ID)
	})
}

// invited is the response for a new link.
func (v *v2) invited(r *http.Request, link string, err error) (Invitation, string, error) {
	var i *model.Invitation
	if err == nil {
		i, err = v.Access.Invited(r.Context(), link[strings.LastIndex(link, "/")+1:])
	}
	if err != nil {
		return Invitation{}, "", err
	}
	out := invitationOf(*i)
	out.URL = v.Access.Base(r) + link
	return out, fmt.Sprint("/invitations/", i.ID), nil
}
