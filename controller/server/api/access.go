package api

import (
	"context"
	"time"

	"volant/controller/server/model"
)

// person is a current or removed user.
type person struct {
	Name        string     `json:"name"`
	Role        model.Role `json:"role"`
	LastLogin   time.Time  `json:"last_login,omitzero"`
	Removed     time.Time  `json:"removed,omitzero" doc:"When the user was removed"`
	Unconfirmed bool       `json:"unconfirmed,omitempty" doc:"The name came from OIDC and does not match group members in server.yml until it is confirmed"`
	OIDCGroups  []string   `json:"oidc_groups,omitempty" doc:"The groups that the provider sent at the last login"`
}

// token describes an API token, without its secret.
type token struct {
	Name    string      `json:"name"`
	Person  string      `json:"person"`
	Scope   model.Scope `json:"scope"`
	Expires time.Time   `json:"expires,omitzero" doc:"Absent if the token never expires"`
	Used    time.Time   `json:"last_used,omitzero"`
}

// entry is an entry of the audit log.
type entry struct {
	ID      int64     `json:"id"`
	At      time.Time `json:"at"`
	Who     string    `json:"who,omitempty"`
	Token   string    `json:"token,omitempty"`
	Address string    `json:"address,omitempty"`
	Action  string    `json:"action"`
	Target  string    `json:"target,omitempty"`
	Detail  string    `json:"detail,omitempty"`
}

func (a *API) access() {
	respond(a, operation("list-people", "/access/people", "List current and removed users"),
		func(ctx context.Context, _ *struct{}) ([]person, error) {
			list, err := a.Access.DB.Accounts(ctx)
			return each(list, func(p model.Account) person {
				return person{p.Name, p.Role, p.LastLogin, p.Removed, p.Unconfirmed, p.OIDCGroups}
			}), err
		})
	respond(a, operation("list-tokens", "/access/tokens", "List the tokens of all users, without their secrets"),
		func(ctx context.Context, _ *struct{}) ([]token, error) {
			list, err := a.Access.DB.Tokens(ctx)
			return each(list, func(t model.Token) token { return token{t.Name, t.User, t.Scope, t.Expires, t.Used} }), err
		})
	respond(a, operation("list-log", "/access/log", "List audit log entries, newest first"),
		func(ctx context.Context, in *struct {
			Who    string    `query:"who" doc:"Filter by user"`
			Action string    `query:"action" doc:"Filter by action"`
			Text   string    `query:"text" doc:"Filter by text in the target, detail or address"`
			Since  time.Time `query:"since" doc:"Only entries at or after this time"`
			Until  time.Time `query:"until" doc:"Only entries before this time"`
			Before int64     `query:"before" minimum:"0" doc:"Only entries older than this ID, for paging"`
			Most   int       `query:"most" minimum:"1" maximum:"1000" default:"100" doc:"The maximum number of entries"`
		},
		) ([]entry, error) {
			list, err := a.Access.Entries(ctx, model.AuditQuery(*in))
			return each(list, func(e model.AuditEntry) entry { return entry(e) }), err
		})
}
