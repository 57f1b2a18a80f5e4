package store

import (
	"context"
	"database/sql"
	"strings"

	"volant/controller/server/model"
)

const selectAccounts = "SELECT id, name, role, unconfirmed, password <> '', subject IS NOT NULL, oidc_groups, made, login, removed FROM people"

func scanAccount(r *sql.Rows, a *model.Account) error {
	var groups string
	err := r.Scan(&a.ID, &a.Name, &a.Role, &a.Unconfirmed, &a.Password, &a.OIDC, &groups, unixMillis{&a.Created}, unixMillis{&a.LastLogin}, unixMillis{&a.Removed})
	if groups != "" {
		a.OIDCGroups = strings.Split(groups, "\n")
	}
	return err
}

// Account returns the account with a name, even a removed one, or nil.
func (r Reader) Account(ctx context.Context, name string) (*model.Account, error) {
	return selectOne(ctx, r, scanAccount, selectAccounts+" WHERE name = $1", name)
}
