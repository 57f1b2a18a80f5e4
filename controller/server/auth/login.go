package auth

import (
	"context"
	"errors"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// errBadCredentials does not reveal whether the name or the password is wrong.
const errBadCredentials = InputError("Incorrect username or password.")

// knownFor is how long an address stays known as one that a user logs in from.
const knownFor = 60 * day

// Login returns the user for a name and a password. An unknown name takes as long and gets the same error.
//
// Attempts are counted by address and by account. Those from addresses that the user
// logs in from are counted apart, so that strangers cannot lock the user out.
func (a *Access) Login(ctx context.Context, typed, password string) (*model.User, error) {
	address := addressIn(ctx)
	name, nameErr := NameOf(typed) // "" for an invalid name
	account := "account " + name
	familiar, err := a.DB.LoggedInFrom(ctx, name, address, time.Now().Add(-knownFor))
	if err != nil {
		return nil, err
	}
	if familiar {
		account += " " + network(address)
	}
	counted := map[string]allowance{account: perAccount, "address " + network(address): perAddress}
	wait, err := a.takeAttempt(ctx, counted)
	if err != nil {
		return nil, err
	}
	if wait > 0 {
		return nil, inputErrorf("Too many attempts. Try again in %d seconds.", int(wait.Seconds())+1)
	}
	u, accountErr := a.DB.Account(ctx, name)
	hash, err := a.DB.PasswordHash(ctx, name)
	if err := errors.Join(accountErr, err); err != nil {
		return nil, err
	}
	ok, err := a.hasher.matches(ctx, hash, password)
	if err != nil {
		a.giveAttempt(ctx, counted)
		return nil, err
	}
	if a.HasLDAP() && nameErr == nil && (u == nil || u.Provider == model.ProviderLDAP) { // other users' passwords stay here
		user, err := a.loginLDAP(ctx, name, password)
		if err == nil { // attempts during an outage count too, as they do for local names
			a.giveAttempt(ctx, counted)
		}
		return user, err
	}
	if !ok || nameErr != nil || !u.Active() {
		a.failed(ctx, u)
		if nameErr != nil || password == "" { // the directory is not asked about these
			return nil, errBadCredentials
		}
		return nil, a.wrongLocalLogin(ctx)
	}
	a.giveAttempt(ctx, counted)
	if u.Restored {
		return nil, errRestored
	}
	return &u.User, nil
}

// failed logs a failed login. The typed name may be a password, so only names of existing users are stored.
func (a *Access) failed(ctx context.Context, u *model.Account) {
	if !u.Active() {
		a.logFailure(ctx, "", "unknown user")
		return
	}
	a.logFailure(ctx, u.Name, "wrong password")
}

// logFailure adds a failed login to the audit log, unless there is a flood of them.
func (a *Access) logFailure(ctx context.Context, name, reason string) {
	if a.attempts.take(map[string]allowance{"log": perLog}) <= 0 {
		a.Log(ctx, "login failed", name, reason)
	}
}

// SetPassword changes the password of the user who asks, and ends the other sessions.
func (a *Access) SetPassword(ctx context.Context, old, password string) error {
	p := From(ctx)
	if p == nil || p.Token != "" {
		return errToken
	}
	if p.Provider == model.ProviderLDAP {
		return errLDAPUser
	}
	if _, err := a.Login(With(ctx, nil), p.Name, old); err != nil {
		if errors.Is(err, errBadCredentials) {
			return model.AtField("old", inputErrorf("The current password is incorrect."))
		}
		return err
	}
	if err := checkPassword(p.Name, password); err != nil {
		return model.AtField("password", err)
	}
	hash, err := a.hasher.hash(ctx, password)
	if err != nil {
		return err
	}
	return a.endingSessions(ctx, p.ID, func(tx *store.Tx) error {
		return errors.Join(
			tx.SetUserPassword(ctx, p.ID, hash), tx.DeleteUserSessions(ctx, p.ID, current(ctx)), tx.DeleteInvitationsFor(ctx, p.Name),
			Audit(ctx, tx, "password changed", p.Name, "other sessions ended"),
		)
	})
}
