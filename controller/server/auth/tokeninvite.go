package auth

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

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
