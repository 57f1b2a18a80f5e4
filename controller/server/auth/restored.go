package auth

import (
	"context"
	"errors"
	"fmt"

	"volant/controller/server/storage/store"
)

// A restore brings back the users and tokens that were removed since the backup. One of them may
// be an administrator, so only the command line on the server can confirm them.

// RestoredAdvice says what an administrator must do before restored users and tokens work.
const RestoredAdvice = "The database was restored, so its users and tokens are refused until an administrator has reviewed them " +
	"and has run volant serve confirm-users on the server."

const errRestored = InputError(RestoredAdvice)

// ConfirmRestored lets the users and tokens of a restored database work again, and returns their
// numbers.
func (a *Access) ConfirmRestored(ctx context.Context) (users, tokens int, err error) {
	defer a.revoked(func(string, *login) bool { return false })
	err = a.DB.Update(ctx, func(tx *store.Tx) (err error) {
		if users, tokens, err = tx.RestoredAccess(ctx); err != nil || users+tokens == 0 {
			return err
		}
		detail := fmt.Sprintf("after a restore; users: %d, tokens: %d", users, tokens)
		return errors.Join(tx.ConfirmRestoredAccess(ctx), Audit(ctx, tx, "users confirmed", "", detail))
	})
	return users, tokens, err
}
