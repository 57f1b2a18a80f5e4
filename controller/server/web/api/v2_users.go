package api

import (
	"context"
	"maps"
	"slices"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

// User is an account, including a removed one.
type User struct {
	Name           string       `json:"name"`
	Role           model.Role   `json:"role,omitempty" enum:"member,viewer,operator,administrator" doc:"A user without one cannot log in"`
	Teams          List[string] `json:"teams"`
	PendingTeams   List[string] `json:"pending_teams" doc:"Teams that the user joins once the name is confirmed"`
	Confirmed      bool         `json:"confirmed" doc:"Whether the name is confirmed, and so matches teams that list it"`
	HasPassword    bool         `json:"has_password"`
	Provider       string       `json:"provider,omitempty" enum:"oidc,ldap"`
	ProviderGroups List[string] `json:"provider_groups" doc:"As of the last login"`
	CreatedAt      time.Time    `json:"created_at"`
	LastLoginAt    time.Time    `json:"last_login_at,omitzero"`
	RemovedAt      time.Time    `json:"removed_at,omitzero"`
}

// Account is the caller.
type Account struct {
	User
	Token string      `json:"token,omitempty" doc:"The name of the token that made the request"`
	Scope model.Scope `json:"token_scope,omitempty"`
}

// RoleChange is the input of update-user.
type RoleChange struct {
	Role model.Role `json:"role" enum:"member,viewer,operator,administrator"`
	Reason
}

// Team is a team of server.yml.
type Team struct {
	Name       string       `json:"name"`
	Users      List[string] `json:"users"`
	OIDCGroups List[string] `json:"oidc_groups"`
	LDAPGroups List[string] `json:"ldap_groups"`
	Grants     List[Grant]  `json:"grants"`
}

// Grant gives a team rights on a project or a job.
type Grant struct {
	Project string       `json:"project"`
	Job     string       `json:"job,omitempty"`
	Rights  List[string] `json:"rights" doc:"view, run, approve, adhoc"`
}

// ControllerKey is the use of a controller's key by one user on one machine.
type ControllerKey struct {
	Fingerprint string    `json:"fingerprint"`
	Who         string    `json:"user"`
	Machine     string    `json:"machine"`
	From        string    `json:"reported_by,omitempty"`
	Last        time.Time `json:"last_used_at"`
}

// AuditEntry is an entry of the audit log.
type AuditEntry struct {
	ID      int64     `json:"id"`
	At      time.Time `json:"created_at"`
	Who     string    `json:"user,omitempty"`
	Token   string    `json:"token,omitempty"`
	Address string    `json:"address,omitempty"`
	Action  string    `json:"action"`
	Target  string    `json:"target,omitempty"`
	Detail  string    `json:"detail,omitempty"`
}

func (v *v2) userOf(a model.Account) User {
	return User{
		Name: a.Name, Role: a.Role, Teams: v.Access.Policy().TeamsOf(&a.User), PendingTeams: v.Access.PendingGroups(a.User), Confirmed: !a.Unconfirmed,
		HasPassword: a.Password, Provider: a.Provider, ProviderGroups: a.Groups, CreatedAt: a.Created, LastLoginAt: a.LastLogin, RemovedAt: a.Removed,
	}
}

func (v *v2) account(ctx context.Context, name string) (*model.Account, error) {
	a, err := v.Access.DB.Account(ctx, name)
	if a == nil && err == nil {
		err = auth.ErrNoUser
	}
	return a, err
}

func (v *v2) users() {
	users := collection[User, string]{"user", func(u User) string { return u.Name }, func(ctx context.Context) ([]User, error) {
		list, err := v.Access.DB.Accounts(ctx)
		return each(list, v.userOf), err
	}}
	users.register(v, "/users", "user")
	respond(v, op("PATCH /users/{id}", "update-user", "Change the role of a user (session only)"), func(ctx context.Context, in *IDBody[string, RoleChange]) (User, error) {
		if err := v.Access.SetRole(ctx, in.ID, in.Body.Role, in.Body.text()); err != nil {
			return User{}, err
		}
		return users.find(ctx, in.ID)
	})
	act(v, op("POST /users/{id}/remove", "remove-user", "Remove a user's access; the account stays in the list"), func(ctx context.Context, in *IDBody[string, *Reason]) error {
		return v.Services.Remote.RemoveUser(ctx, in.ID, in.Body.text())
	})
	act(v, op("POST /users/{id}/restore", "restore-user", "Let a removed user log in with a provider again (session only)"), func(ctx context.Context, in *ByID[string]) error {
		return v.Access.Restore(ctx, in.ID)
	})
	act(v, op("POST /users/{id}/confirm", "confirm-user", "Confirm the name of a provider's user (session only)"), func(ctx context.Context, in *ByID[string]) error {
		return v.Access.Confirm(ctx, in.ID)
	})
	respond(v, op("GET /account", "get-account", "Get the caller"), func(ctx context.Context, _ *struct{}) (*Account, error) {
		me := auth.From(ctx)
		a, err := v.account(ctx, me.Name)
		if err != nil {
			return nil, err
		}
		return &Account{v.userOf(*a), me.Token, me.Scope}, nil
	})
	collection[Team, string]{"team", func(t Team) string { return t.Name }, v.teams}.register(v, "/teams", "team")
	listInOrder(v, op("GET /controller-keys", "list-controller-keys", "List the keys that controllers have used"), func(ctx context.Context, in *struct {
		Paging
		User string `query:"user"`
	},
	) ([]ControllerKey, error) {
		list, err := v.Access.DB.KeyUses(ctx, in.User)
		return each(list, func(k model.KeyUse) ControllerKey { return ControllerKey(k) }), err
	})
	respond(v, op("GET /audit-log", "list-audit-log", "List entries of the audit log, newest first"), v.auditLog)
}

func (v *v2) teams(context.Context) (out []Team, _ error) {
	policy := v.Access.Policy()
	for name, t := range policy.Teams {
		team := Team{Name: name, Users: t.Users, OIDCGroups: t.OIDC, LDAPGroups: t.LDAP}
		for _, project := range slices.Sorted(maps.Keys(policy.Restricted)) {
			for _, g := range policy.Restricted[project] {
				if g.Team == name {
					team.Grants = append(team.Grants, Grant{project, g.Job, rightNames(func(r model.Rights) bool { return g.Rights&r != 0 })})
				}
			}
		}
		out = append(out, team)
	}
	return out, nil
}

func rightNames(has func(model.Rights) bool) (names []string) {
	for i, right := range []model.Rights{model.RightView, model.RightRun, model.RightApprove, model.RightAdhoc} {
		if has(right) {
			names = append(names, []string{"view", "run", "approve", "adhoc"}[i])
		}
	}
	return names
}

func (v *v2) auditLog(ctx context.Context, in *struct {
	Paging
	User   string    `query:"user"`
	Action string    `query:"action"`
	Text   string    `query:"q" maxLength:"500" doc:"Text in the target, detail or address"`
	Since  time.Time `query:"since"`
	Until  time.Time `query:"until"`
},
) (Page[AuditEntry], error) {
	return pageFrom(in.Paging, func(e AuditEntry) int64 { return e.ID }, func(after int64, n int) ([]AuditEntry, error) {
		list, err := v.Access.Entries(ctx, model.AuditQuery{Who: in.User, Action: in.Action, Text: in.Text, Since: in.Since, Until: in.Until, Before: after, Most: n})
		return each(list, func(e model.AuditEntry) AuditEntry { return AuditEntry(e) }), err
	})
}
