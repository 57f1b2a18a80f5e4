package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// ErrNoUser is returned for a name that no user has.
const ErrNoUser = InputError("There is no such user.")

const (
	errLastAdministrator = InputError("This is the only administrator. Make another user an administrator first.")
	errRole              = InputError("Choose a role.")
)

// PendingGroups returns the groups of server.yml that a user joins once the name is confirmed.
func (a *Access) PendingGroups(u model.User) []string {
	policy, confirmed := a.Policy(), u
	confirmed.Unconfirmed = false
	return slices.DeleteFunc(policy.TeamsOf(&confirmed), func(team string) bool { return policy.Teams[team].Has(&u) })
}

// roleOrMember returns the role of a provider's user at login: the one that the groups give, or
// else member if the user is in a team and a project has access.
func (a *Access) roleOrMember(role model.Role, u *model.User) model.Role {
	if p := a.Policy(); role == "" && len(p.Restricted) > 0 && len(p.TeamsOf(u)) > 0 {
		return model.Member
	}
	return role
}

// changeUser calls do for an active user. The change applies to the next request on any server.
func (a *Access) changeUser(ctx context.Context, name string, do func(*store.Tx, *model.Account) error) error {
	a.later.flush(ctx) // so that do sees the user's newest session
	defer a.revoked(func(_ string, l *login) bool { return l.User.Name == name })
	return a.DB.Update(ctx, func(tx *store.Tx) error {
		u, err := tx.Account(ctx, name)
		if err != nil || !u.Active() {
			return cmp.Or[error](err, ErrNoUser)
		}
		return do(tx, u)
	})
}

// keepAdministrator returns errLastAdministrator if u is the only administrator.
func keepAdministrator(ctx context.Context, tx *store.Tx, u *model.Account) error {
	if u.Role != model.Administrator {
		return nil
	}
	if others, err := tx.HasAdministrator(ctx, u.ID); err != nil || others {
		return err
	}
	return errLastAdministrator
}

// SetRole changes a user's role.
func (a *Access) SetRole(ctx context.Context, name string, role model.Role, reason string) error {
	if !role.Valid() {
		return errRole
	}
	return a.changeUser(ctx, name, func(tx *store.Tx, u *model.Account) error {
		return setRole(ctx, tx, u, role, because(reason))
	})
}

// setRole is storeRole, but refuses to demote the only administrator.
func setRole(ctx context.Context, tx *store.Tx, u *model.Account, role model.Role, why string) error {
	if u.Role == role {
		return nil
	}
	if err := keepAdministrator(ctx, tx, u); err != nil {
		return err
	}
	return storeRole(ctx, tx, u, role, why)
}

// storeRole is the only way to change a role, whether an administrator or a provider's groups do so.
func storeRole(ctx context.Context, tx *store.Tx, u *model.Account, role model.Role, why string) error {
	if u.Role == role {
		return nil
	}
	err := tx.SetUserRole(ctx, u.ID, role)
	switch {
	case !u.LDAP() && (role == "" || u.Role == ""): // earlier releases kept the credentials of users without a role
		err = errors.Join(err, revokeAll(ctx, tx, &u.User))
	case role == "": // applyEntry decides on the credentials
		err = errors.Join(err, revokeLinks(ctx, tx, u.Name))
	case u.Role == model.Administrator:
		err = errors.Join(err, tx.DemoteTokens(ctx, u.ID, role), revokeLinks(ctx, tx, u.Name))
	case !role.May(cmp.Or(u.Role, model.Administrator)): // a suspended user may have had any role
		err = errors.Join(err, tx.DemoteTokens(ctx, u.ID, role))
	}
	return errors.Join(err, Audit(ctx, tx, "role changed", u.Name, fmt.Sprintf("from %s to %s%s", cmp.Or(u.Role, "none"), cmp.Or(role, "none"), why)))
}

// revokeLinks ends the links that a user created who has just lost the role for them.
func revokeLinks(ctx context.Context, tx *store.Tx, name string) error {
	return errors.Join(tx.DeleteInvalidInvitations(ctx), tx.RevokeEnrollmentsBy(ctx, name))
}

// revokeAll also ends the user's sessions and tokens, and any link to the user's account.
func revokeAll(ctx context.Context, tx *store.Tx, u *model.User) error {
	return errors.Join(revokeLinks(ctx, tx, u.Name), tx.DeleteUserSessions(ctx, u.ID, ""), tx.DeleteUserTokens(ctx, u.ID), tx.DeleteInvitationsFor(ctx, u.Name))
}

func because(reason string) string {
	if reason == "" {
		return ""
	}
	return "; reason: " + reason
}

// Remove ends a user's password, sessions, tokens and links. Agents accept the keys of the
// user's controllers until they are revoked on the hosts; the audit log lists them.
func (a *Access) Remove(ctx context.Context, name, reason string) error {
	keys, err := a.Keys(ctx, name)
	if err != nil {
		return err
	}
	return a.changeUser(ctx, name, func(tx *store.Tx, u *model.Account) error {
		if err := keepAdministrator(ctx, tx, u); err != nil {
			return err
		}
		err := errors.Join(tx.RemoveUser(ctx, u.ID), revokeAll(ctx, tx, &u.User),
			Audit(ctx, tx, "person removed", name, "login, sessions, tokens, invitations and enrollment links"+because(reason)))
		for _, k := range keys {
			err = errors.Join(err, Audit(ctx, tx, "key to revoke", k.Fingerprint, fmt.Sprintf("used by %s; on the hosts: %s", name, k.Command())))
		}
		return err
	})
}

// Restore lets a removed user log in with OIDC again. Other users need a new invitation.
func (a *Access) Restore(ctx context.Context, name string) error {
	return a.DB.Update(ctx, func(tx *store.Tx) error {
		if found, err := tx.RestoreUser(ctx, name); !found {
			return cmp.Or[error](err, ErrNoUser)
		}
		return Audit(ctx, tx, "person let in again", name, "")
	})
}

// Confirm records that an OIDC user is the one whom the groups of server.yml mean by that name.
func (a *Access) Confirm(ctx context.Context, name string) error {
	return a.changeUser(ctx, name, func(tx *store.Tx, u *model.Account) error {
		return errors.Join(tx.ConfirmUser(ctx, u.ID), Audit(ctx, tx, "name confirmed", name, ""))
	})
}
