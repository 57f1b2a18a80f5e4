package auth

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// Lifetimes of links.
const (
	invitedLasts = 7 * day
	linkLasts    = day // all others
)

// errLink does not distinguish used links from those that never existed.
const errLink = InputError("This link is no longer valid. It was used, revoked or replaced, or it has expired.")

// FirstLink creates the link with which the first administrator chooses a name and a password.
// If there is an administrator, path is "".
func (a *Access) FirstLink(ctx context.Context) (path string, expires time.Time, err error) {
	err = a.DB.Update(ctx, func(tx *store.Tx) error {
		if exists, err := tx.HasAdministrator(ctx, 0); err != nil || exists {
			return cmp.Or(err, tx.DeleteInvitationsFor(ctx, ""))
		}
		secret := newSecret()
		path, expires = "/first/"+secret, time.Now().Add(linkLasts)
		return tx.PutInvitation(ctx, digest(secret), model.Invitation{Kind: model.InviteFirst, Role: model.Administrator, Expires: expires})
	})
	return path, expires, err
}

// AdministratorLink creates a link with which a new or existing user chooses a password and
// becomes an administrator. It is for the command line on the server's machine.
func (a *Access) AdministratorLink(ctx context.Context, name string) (path string, expires time.Time, err error) {
	expires = time.Now().Add(linkLasts)
	path, err = a.createLink(ctx, model.Invitation{Kind: model.InviteAdmin, Name: name, Role: model.Administrator, Expires: expires},
		"invitation made", "as administrator, from the command line")
	return path, expires, err
}

// SetAdministrator creates the link of AdministratorLink, and uses it at once.
func (a *Access) SetAdministrator(ctx context.Context, name, password string) (*model.User, error) {
	if err := checkPassword(name, password); err != nil { // or an unused link would remain
		return nil, err
	}
	link, _, err := a.AdministratorLink(ctx, name)
	if err != nil {
		return nil, err
	}
	return a.Accept(ctx, strings.TrimPrefix(link, "/invite/"), name, password)
}

// Invite creates a link with which a new user chooses a password.
func (a *Access) Invite(ctx context.Context, name string, role model.Role) (path string, err error) {
	if !role.Valid() {
		return "", errRole
	}
	return a.createLink(ctx, model.Invitation{Kind: model.InviteNew, Name: name, Role: role, Expires: time.Now().Add(invitedLasts)}, "invitation made", "as "+string(role))
}

// PasswordLink creates a link with which a user chooses a new password. The old one works until then.
func (a *Access) PasswordLink(ctx context.Context, name string) (path string, err error) {
	return a.createLink(ctx, model.Invitation{Kind: model.InvitePassword, Name: name, Expires: time.Now().Add(linkLasts)}, "link for a new password made", "")
}

// createLink stores an invitation in place of the previous one for that name, with an audit entry.
func (a *Access) createLink(ctx context.Context, i model.Invitation, action, detail string) (path string, err error) {
	if by := From(ctx); by != nil {
		if by.Token != "" {
			return "", errToken
		}
		i.By = by.Name
	}
	if i.Name, err = NameOf(i.Name); err != nil {
		return "", err
	}
	secret := newSecret()
	return "/invite/" + secret, a.DB.Update(ctx, func(tx *store.Tx) error {
		u, err := invitee(ctx, tx, i.Kind, i.Name)
		if err != nil {
			return err
		}
		if i.Kind == model.InvitePassword {
			i.Role = u.Role
		}
		return errors.Join(tx.PutInvitation(ctx, digest(secret), i), Audit(ctx, tx, action, i.Name, detail))
	})
}

// invitee checks that a link of this kind may be created or used for a name. It returns the
// account that has the name, or nil.
func invitee(ctx context.Context, tx *store.Tx, kind model.InvitationKind, name string) (*model.Account, error) {
	u, err := tx.Account(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case kind == model.InvitePassword && !u.Active():
		return nil, ErrNoUser
	case kind == model.InvitePassword && u.Provider == model.ProviderLDAP:
		return nil, errLDAPUser
	case kind == model.InvitePassword && !u.Password:
		return nil, inputErrorf("%s logs in with OIDC and has no password here.", name)
	case !u.Active():
		return u, checkNewName(name)
	case kind == model.InviteNew || kind == model.InviteFirst:
		return nil, inputErrorf("%s already has access.", name)
	}
	return u, nil
}

// Withdraw deletes an invitation.
func (a *Access) Withdraw(ctx context.Context, id int64) error {
	return a.DB.Update(ctx, func(tx *store.Tx) error {
		name, err := tx.DeleteInvitation(ctx, id)
		if name == "" {
			return cmp.Or[error](err, model.NotFoundError("There is no such invitation."))
		}
		return Audit(ctx, tx, "invitation withdrawn", name, "")
	})
}

// Invited returns the invitation of a link.
func (a *Access) Invited(ctx context.Context, secret string) (*model.Invitation, error) {
	i, err := a.DB.Invitation(ctx, digest(secret))
	if i == nil {
		return nil, cmp.Or[error](err, errLink)
	}
	if i.Kind == model.InviteFirst {
		if exists, err := a.DB.HasAdministrator(ctx, 0); err != nil || exists { // one has logged in with LDAP or OIDC
			return nil, cmp.Or[error](err, errLink)
		}
	}
	// The link would give a suspended administrator another account.
	switch by, err := a.DB.Account(ctx, i.By); {
	case err != nil:
		return nil, err
	case by != nil && unverified(&by.User):
		return nil, errLink
	}
	return i, nil
}

// Accept uses up a link and sets the user's password. Only the first administrator chooses a name.
func (a *Access) Accept(ctx context.Context, secret, name, password string) (*model.User, error) {
	i, err := a.Invited(ctx, secret)
	if err != nil {
		return nil, err
	}
	u := &model.User{Role: i.Role}
	if u.Name, err = NameOf(cmp.Or(i.Name, name)); err != nil {
		return nil, model.AtField("name", err)
	}
	if err := checkPassword(u.Name, password); err != nil {
		return nil, model.AtField("password", err)
	}
	hash, err := a.hasher.hash(ctx, password)
	if err != nil {
		return nil, err
	}
	err = a.DB.Update(ctx, func(tx *store.Tx) error {
		if still, err := tx.Invitation(ctx, digest(secret)); still == nil { // used or withdrawn meanwhile
			return cmp.Or[error](err, errLink)
		}
		if err := tx.DeleteInvitationsFor(ctx, i.Name); err != nil {
			return err
		}
		return accept(With(ctx, u), tx, i, u, hash)
	})
	if err != nil {
		return nil, err
	}
	a.revoked(func(_ string, l *login) bool { return l.User.ID == u.ID })
	return u, nil
}

func accept(ctx context.Context, tx *store.Tx, i *model.Invitation, u *model.User, hash string) error {
	old, err := invitee(ctx, tx, i.Kind, u.Name)
	if err != nil {
		return err
	}
	detail := "invited by " + i.By
	switch i.Kind {
	case model.InvitePassword:
		*u = old.User
		return errors.Join(tx.SetUserPassword(ctx, u.ID, hash), tx.DeleteUserSessions(ctx, u.ID, ""),
			Audit(ctx, tx, "password changed", u.Name, "with a link created by "+i.By))
	case model.InviteFirst:
		if exists, err := tx.HasAdministrator(ctx, 0); err != nil || exists { // one has logged in with OIDC meanwhile
			return cmp.Or[error](err, errLink)
		}
		detail = "the first administrator"
	case model.InviteAdmin:
		detail = "invited from the command line"
	}
	if old != nil && (!old.Active() || old.Unconfirmed || old.Provider == model.ProviderLDAP) { // whoever had the name may be someone else
		if err := errors.Join(tx.SetUserSubject(ctx, old.ID, ""), revokeAll(ctx, tx, &old.User)); err != nil {
			return err
		}
	}
	if err := tx.PutUser(ctx, u, hash); err != nil {
		return err
	}
	return errors.Join(tx.DeleteUserSessions(ctx, u.ID, ""), Audit(ctx, tx, "account made", u.Name, string(u.Role)+", "+detail))
}

// ErrNoRole tells a user why a correct password does not log in.
const ErrNoRole = InputError("Your account has no role yet. Ask an administrator to give you one.")

const errNameTaken = InputError("An account or an invitation with this name already exists.")

// InviteWithoutRole creates a link for a new user who cannot log in until an administrator sets a
// role, which needs a session. A token may do this, because the link grants nothing by itself. The
// link expires no later than the token.
func (a *Access) InviteWithoutRole(ctx context.Context, name string) (path string, err error) {
	by := From(ctx)
	if name, err = NameOf(name); err != nil {
		return "", err
	}
	i := model.Invitation{Kind: model.InviteNew, Name: name, By: by.Name, Expires: time.Now().Add(invitedLasts)}
	secret := newSecret()
	return "/invite/" + secret, a.DB.Update(ctx, func(tx *store.Tx) error {
		account, accountErr := tx.Account(ctx, name) // a removed one counts: a token may not restore it
		links, linksErr := tx.Invitations(ctx)
		tokens, tokensErr := tx.UserTokens(ctx, by.ID)
		if err := cmp.Or(accountErr, linksErr, tokensErr, checkNewName(name)); err != nil {
			return err
		}
		if account != nil || slices.ContainsFunc(links, func(l model.Invitation) bool { return l.Name == name }) {
			return errNameTaken
		}
		for _, t := range tokens {
			if t.Name == by.Token && !t.Expires.IsZero() && t.Expires.Before(i.Expires) {
				i.Expires = t.Expires
			}
		}
		return errors.Join(tx.PutInvitation(ctx, digest(secret), i), Audit(ctx, tx, "invitation made", name, "without a role"))
	})
}
