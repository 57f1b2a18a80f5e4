package auth

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/server/auth/directory"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

const (
	errDirectory = InputError("The LDAP directory is unavailable or misconfigured. Try again later; the server's log has the cause. For a local account, check the name and password.")
	errLDAPUser  = InputError("This account is managed in the LDAP directory.")
	errSuspended = InputError("This token is suspended, because the server cannot verify its owner's account in the LDAP directory. The server's log has the remedy.")
)

// HasLDAP reports whether users can log in with the password of a directory.
func (a *Access) HasLDAP() bool { return a.o.LDAP != nil }

// loginLDAP checks a password in the directory, and creates or updates the user's account.
func (a *Access) loginLDAP(ctx context.Context, name, password string) (*model.User, error) {
	entry, err := a.o.LDAP.Authenticate(ctx, name, password)
	if refusal, ok := errors.AsType[directory.Refusal](err); ok {
		if refusal == directory.ErrNotFound || refusal == directory.ErrEmpty {
			name = "" // it may be a password
		}
		a.logFailure(ctx, name, ByLDAP+": "+string(refusal))
		return nil, errBadCredentials
	}
	if err != nil {
		a.log.Warn("An LDAP login failed", "error", err)
		return nil, errDirectory
	}
	u, err := a.applyEntry(ctx, model.LDAPSubject+entry.ID, name, entry, nil)
	if err == nil && u.Role == "" { // the loss of the role is committed
		err = InputError("None of your LDAP groups has a role or a team on this server. Ask its administrator which group you need.")
	}
	if err == nil && u.Restored {
		err = errRestored
	}
	if isInputError(err) {
		a.logFailure(ctx, name, ByLDAP+": "+err.Error())
	}
	if err != nil {
		return nil, err
	}
	return u, nil
}

// wrongLocalLogin returns the error that a name without a local account would get now.
func (a *Access) wrongLocalLogin(ctx context.Context) error {
	if !a.HasLDAP() {
		return errBadCredentials
	}
	_, err := a.o.LDAP.Authenticate(ctx, rand.Text(), rand.Text())
	if _, refused := errors.AsType[directory.Refusal](err); !refused {
		return errDirectory
	}
	return errBadCredentials
}

// withEntry returns u with the role and groups of a directory entry. Nil gives none.
func (a *Access) withEntry(u model.User, entry *directory.User) *model.User {
	u.Provider, u.Role, u.Groups = model.ProviderLDAP, "", nil
	if entry != nil {
		u.Groups = entry.Groups
		u.Role = a.roleOrMember(a.o.LDAP.Role(u.Groups), &u)
	}
	return &u
}

func isUnreadable(err error) bool { return errors.As(err, new(directory.Unreadable)) }

func sameRights(a, b *model.User) bool { return a.Role == b.Role && slices.Equal(a.Groups, b.Groups) }

// applyEntry stores the role and groups of an entry. If the subject has no account, it creates
// one with newName, unless that is "". cause says why entry is nil.
//
// A user without a role loses all sessions and tokens. If the entry is only unreadable, the user is
// suspended instead: they are kept, and work again when the role returns.
func (a *Access) applyEntry(ctx context.Context, subject, newName string, entry *directory.User, cause error) (u *model.User, err error) {
	why := ", by groups"
	if cause != nil {
		why = ", " + ByLDAP + ": " + cause.Error()
	}
	a.later.flush(ctx) // so that the user's newest session can be ended
	u = a.withEntry(model.User{Name: newName}, entry)
	defer a.revoked(func(_ string, l *login) bool { return l.User.ID == u.ID && !sameRights(&l.User, u) })
	err = a.DB.Update(ctx, func(tx *store.Tx) error {
		old, err := tx.AccountBySubject(ctx, subject)
		switch {
		case err != nil || old == nil && (newName == "" || u.Role == ""):
			return err
		case old == nil:
			return createLDAPUser(With(ctx, u), tx, u, subject)
		case !old.Active():
			return InputError("An administrator has removed your access to this server.")
		}
		u = a.withEntry(old.User, entry)
		// The directory also decides for the last administrator; volant serve admin creates another.
		err = errors.Join(storeRole(ctx, tx, old, u.Role, why), tx.SetUserOIDCGroups(ctx, u.ID, u.Groups))
		if u.Role == "" && !isUnreadable(cause) {
			err = errors.Join(err, revokeAll(ctx, tx, u))
		}
		return errors.Join(err, a.auditTeams(ctx, tx, &old.User, u, why))
	})
	return u, err
}

func createLDAPUser(ctx context.Context, tx *store.Tx, u *model.User, subject string) error {
	taken, err := tx.Account(ctx, u.Name)
	if err := cmp.Or(err, checkNewName(u.Name)); err != nil {
		return err
	}
	if taken != nil && (taken.Active() || taken.Provider != model.ProviderLDAP) {
		return inputErrorf("The name %s belongs to another account on this server. Ask its administrator.", u.Name)
	}
	if err := tx.PutUser(ctx, u, ""); err != nil {
		return err
	}
	return errors.Join(tx.SetUserSubject(ctx, u.ID, subject), tx.SetUserOIDCGroups(ctx, u.ID, u.Groups),
		Audit(ctx, tx, "account made", u.Name, string(u.Role)+", "+ByLDAP))
}

// RefreshLDAP looks up every LDAP user who has a role or is suspended, and applies the result to the
// user's sessions and tokens. An outage changes nothing for ldapGrace. Without a directory, all lose their rights.
func (a *Access) RefreshLDAP(ctx context.Context, now time.Time) error {
	users, err := a.DB.LDAPUsers(ctx)
	if err != nil || len(users) == 0 {
		return err
	}
	if !a.HasLDAP() {
		for subject := range users {
			_, failed := a.applyEntry(ctx, subject, "", nil, directory.Refusal("LDAP is not configured"))
			err = cmp.Or(err, failed)
		}
		return err
	}
	conn, outage := a.o.LDAP.Connect(ctx)
	if outage == nil {
		defer conn.Close()
	}
	otherAdministrator, err := a.hasAdministratorWithoutLDAP(ctx)
	if err != nil {
		return err
	}
	var first error
	for subject, u := range users { // in random order, so that one slow lookup does not always block the same others
		var entry *directory.User
		err := outage
		if outage == nil {
			entry, err = conn.Lookup(strings.TrimPrefix(subject, model.LDAPSubject))
		}
		if directory.Unavailable(err) {
			outage = err
		}
		// Suspending these users would leave nobody who can pause runs or create a local account.
		lastAccess := outage != nil && u.Role == model.Administrator && !otherAdministrator
		if !lastAccess {
			err = a.refreshUser(ctx, subject, u, entry, err, now)
		}
		if err != nil && first == nil {
			first = fmt.Errorf("refreshing %s: %w", u.Name, err)
		}
	}
	return first
}

// hasAdministratorWithoutLDAP reports whether an administrator can log in while the directory is
// down.
func (a *Access) hasAdministratorWithoutLDAP(ctx context.Context) (bool, error) {
	accounts, err := a.DB.Accounts(ctx)
	return slices.ContainsFunc(accounts, func(account model.Account) bool {
		return account.Active() && account.Role == model.Administrator && account.Provider != model.ProviderLDAP
	}), err
}

// ldapGrace is how long users keep their rights while no refresh can verify them.
const ldapGrace = 24 * time.Hour

// refreshUser applies the result of a lookup. The entry may be known although the lookup has a problem.
func (a *Access) refreshUser(ctx context.Context, subject string, u model.User, entry *directory.User, problem error, now time.Time) (err error) {
	refused := errors.As(problem, new(directory.Refusal))
	if problem == nil || refused || u.Role == "" {
		a.unverified.Delete(subject)
	} else if since, _ := a.unverified.LoadOrStore(subject, now); now.Sub(since.(time.Time)) >= ldapGrace {
		a.unverified.Delete(subject) // a login verifies the account, and starts another period
		entry, problem = nil, directory.Unreadable("not verified for 24 hours: "+problem.Error())
	}
	switch {
	case refused:
		_, err = a.applyEntry(ctx, subject, "", nil, problem)
		return err
	case u.Role == "" && problem != nil: // it stays suspended
	case isUnreadable(problem):
		_, err = a.applyEntry(ctx, subject, "", nil, problem)
	case entry != nil && (u.Role == "" || !sameRights(&u, a.withEntry(u, entry))):
		_, err = a.applyEntry(ctx, subject, "", entry, nil)
	}
	return errors.Join(problem, err)
}
