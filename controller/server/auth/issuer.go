package auth

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// An account belongs to a subject at an issuer. A new issuer may be the same provider at another
// address, or another provider whose subjects are other people. Only an administrator knows which.

// CheckIssuer applies oidc.moved_from. It then refuses an issuer that would lock all OIDC users
// out.
func (a *Access) CheckIssuer(ctx context.Context) error {
	if a.provider == nil {
		return nil
	}
	o := a.provider.o
	if o.MovedFrom != "" {
		ctx := With(ctx, &model.User{Name: "system"})
		err := a.DB.Update(ctx, func(tx *store.Tx) error {
			if moved, err := tx.MoveSubjects(ctx, o.MovedFrom, o.Issuer); err != nil || !moved {
				return err
			}
			return Audit(ctx, tx, "issuer changed", o.Issuer, "from "+o.MovedFrom)
		})
		if err != nil {
			return fmt.Errorf("moving the accounts of %s: %w", o.MovedFrom, err)
		}
	}

	accounts, err := a.DB.AccountsByIssuer(ctx)
	if err != nil {
		return fmt.Errorf("reading the issuers of the accounts: %w", err)
	}
	if len(accounts) == 0 || accounts[o.Issuer] > 0 || accounts[o.Replaces] > 0 {
		return nil
	}
	earlier := slices.MaxFunc(slices.Sorted(maps.Keys(accounts)), func(x, y string) int { return accounts[x] - accounts[y] })
	return fmt.Errorf("oidc.issuer is %s, but the accounts belong to %s, so their users could not log in; "+
		"under oidc in server.yml, add \"moved_from: %[2]s\" if this is the same provider, or \"replaces: %[2]s\" if it is another one", o.Issuer, earlier)
}

// isFormer reports whether an account is linked to another issuer than the present one.
func (p *Provider) isFormer(a *model.Account) bool { return a.OIDC && a.Issuer != p.o.Issuer }

// CanLink reports whether the user of an account can link it to the provider.
func (p *Provider) CanLink(a *model.Account) bool {
	return a.Provider == "" || (a.Password && p.isFormer(a))
}
