package auth

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
	"golang.org/x/oauth2"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// A provider does not tell the server that it has removed a user, so the server asks it with the
// user's refresh token. A refusal may also mean that this token has merely expired. The user's
// sessions and tokens are therefore suspended until the next login, and not deleted.

const (
	// OIDCRefresh is how often the provider is asked about a user.
	OIDCRefresh = 5 * time.Minute
	// oidcGrace is how long sessions and tokens work after the provider has last confirmed their
	// user.
	oidcGrace = day
)

const errUnverified = InputError("This token is suspended, because the identity provider has not confirmed its owner's account. " +
	"It works again once the owner logs in with single sign-on.")

// unverified reports whether a user depends on the OIDC provider, and that has not confirmed the
// user lately.
func unverified(u *model.User) bool { return u.OIDCOnly && time.Since(u.Verified) >= oidcGrace }

// Suspended reports whether a user is refused until the OIDC provider confirms the account, or an
// administrator does so after a restore.
func Suspended(u *model.User) bool { return u.Restored || unverified(u) }

// RefreshOIDC asks the provider about the users who are due and have a session, a token or an
// enrollment link.
func (a *Access) RefreshOIDC(ctx context.Context, now time.Time) error {
	if a.provider == nil {
		return nil
	}
	// A pass starts OIDCRefresh after the last one, so half of that excludes only other servers'
	// turns.
	due := now.Add(-OIDCRefresh / 2)
	users, err := a.DB.UsersToRefresh(ctx, a.provider.o.Issuer, due)
	if err != nil {
		return fmt.Errorf("listing the OIDC users: %w", err)
	}

	var first error
	for id, name := range users { // in random order, so that no user always comes last
		if ctx.Err() != nil {
			break
		}
		if err := a.provider.refresh(ctx, id, due); err != nil && first == nil {
			first = fmt.Errorf("refreshing %s: %w", name, err)
		}
	}
	return first
}

// refresh asks the provider about one user, and applies the answer.
func (p *Provider) refresh(ctx context.Context, user int64, due time.Time) error {
	// A provider that rotates refresh tokens revokes one that is used twice. So one server claims
	// it, and stores its successor even if it is stopping.
	ctx = With(context.WithoutCancel(ctx), &model.User{Name: "system"})
	var sealed string
	err := p.a.DB.Update(ctx, func(tx *store.Tx) (err error) {
		sealed, err = tx.ClaimRefreshToken(ctx, user, due, time.Now())
		return err
	})
	if err != nil || sealed == "" {
		return err
	}
	secret, err := p.open(sealed)
	if err != nil {
		return fmt.Errorf("decrypting the refresh token: %w", err)
	}

	request, cancel := p.context(ctx)
	defer cancel()
	config, provider, err := p.config(request, "")
	if err != nil {
		return err
	}
	token, codes, err := requestToken(config, func() (*oauth2.Token, error) {
		return config.TokenSource(request, &oauth2.Token{RefreshToken: secret}).Token()
	})
	if slices.Contains(codes, "invalid_grant") {
		return p.ifCurrent(ctx, user, sealed, func(tx *store.Tx, old *model.Account) error {
			return suspend(ctx, tx, old, "the provider has rejected the refresh token")
		})
	}
	if err != nil {
		return fmt.Errorf("requesting the token: %w", err)
	}

	next := sealed
	if token.RefreshToken != secret {
		next = cmp.Or(p.seal(token.RefreshToken), sealed)
	}
	hasIDToken := idTokenOf(token) != ""
	sent, problem := p.claimsOf(request, provider, token, nil)
	err = p.ifCurrent(ctx, user, sealed, func(tx *store.Tx, old *model.Account) error {
		if err := tx.SetRefreshToken(ctx, user, next); err != nil || problem != nil {
			return err
		}
		err := p.applyRefresh(ctx, tx, old, sent, hasIDToken)
		if isInputError(err) { // the new refresh token must be committed
			problem, err = err, nil
		}
		return err
	})
	return errors.Join(problem, err)
}

// ifCurrent calls do for a user who still has a refresh token. A login may have replaced it.
func (p *Provider) ifCurrent(ctx context.Context, user int64, sealed string, do func(*store.Tx, *model.Account) error) error {
	defer p.a.revoked(func(string, *login) bool { return false })
	return p.a.DB.Update(ctx, func(tx *store.Tx) error {
		account, err := tx.AccountWithRefreshToken(ctx, user, sealed)
		if err != nil || account == nil {
			return err
		}
		return do(tx, account)
	})
}

// applyRefresh applies the claims of a refresh as those of a login. An InputError means that they
// prove nothing, and that nothing was changed.
func (p *Provider) applyRefresh(ctx context.Context, tx *store.Tx, old *model.Account, sent claims, hasIDToken bool) error {
	id := p.identity(sent)
	linked, err := tx.AccountBySubject(ctx, id.subject)
	if err != nil {
		return err
	}
	if linked == nil || linked.ID != old.ID {
		return InputError("The provider's response is about another user.")
	}

	// Keycloak omits the claim for a user who has left the last group. Other providers may omit it
	// from every refresh, which must not delete the user's tokens.
	omitted := !id.overage && sent.get(p.o.GroupsClaim) == nil
	named := p.namedGroups()
	decides := func(group string) bool { return !isDomain(group) && slices.Contains(named, group) }
	if omitted && slices.ContainsFunc(old.Groups, decides) {
		if !hasIDToken { // the groups may only ever be in ID tokens
			return InputError("The provider's response has no groups.")
		}
		return suspend(ctx, tx, old, "the provider no longer sends the user's groups")
	}

	u := old.User
	u.Groups = id.groups
	return p.update(ctx, tx, &u, old, id)
}

// suspend refuses a user's sessions and tokens until the next login.
func suspend(ctx context.Context, tx *store.Tx, u *model.Account, cause string) error {
	return errors.Join(tx.SetUserVerified(ctx, u.ID, time.Time{}), tx.SetRefreshToken(ctx, u.ID, ""),
		tx.DeleteUserSessions(ctx, u.ID, ""), Audit(ctx, tx, "user suspended", u.Name, ByOIDC+": "+cause))
}

// seal returns the stored form of a refresh token, or "" if there is none. A failure does not
// refuse the login: the user then has to log in again within oidcGrace.
func (p *Provider) seal(secret string) string {
	if secret == "" {
		return ""
	}
	sealed, err := p.encrypt(secret)
	if err != nil {
		p.a.log.Error("Encrypting an OIDC refresh token failed", "error", err)
		return ""
	}
	return sealed
}

func (p *Provider) encrypt(secret string) (string, error) {
	key, err := p.a.o.RefreshKey()
	if err != nil {
		return "", err
	}
	var out bytes.Buffer
	w, err := age.Encrypt(&out, key.Recipient())
	if err != nil {
		return "", err
	}
	_, err = io.WriteString(w, secret)
	if err = errors.Join(err, w.Close()); err != nil {
		return "", err
	}
	return base64.StdEncoding.EncodeToString(out.Bytes()), nil
}

// open is the reverse of seal.
func (p *Provider) open(sealed string) (string, error) {
	key, err := p.a.o.RefreshKey()
	if err != nil {
		return "", err
	}
	r, err := age.Decrypt(base64.NewDecoder(base64.StdEncoding, strings.NewReader(sealed)), key)
	if err != nil {
		return "", err
	}
	secret, err := io.ReadAll(io.LimitReader(r, maxOIDC))
	return string(secret), err
}
