package store

import (
	"context"
	"database/sql"

	"volant/controller/server/model"
)

// KeyUses returns the uses of controller keys that runs record, the latest first. With a user,
// it returns those of the keys that the user ran playbooks or sent records with. Runs that the
// server started for the user do not count: they used the server's key.
func (r Reader) KeyUses(ctx context.Context, user string) ([]model.KeyUse, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, u *model.KeyUse) error {
		return rows.Scan(&u.Fingerprint, &u.Who, &u.From, &u.Machine, unixMillis{&u.Last})
	}, `SELECT controller, who, origin, machine, max(begun) FROM runs WHERE controller <> ''
		AND ($1 = '' OR controller IN (SELECT controller FROM runs WHERE controller <> '' AND request = 0 AND (who = $1 OR origin = $1)))
		GROUP BY controller, who, origin, machine ORDER BY max(begun) DESC LIMIT 5000`, user)
}
