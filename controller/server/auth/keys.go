package auth

import (
	"context"
	"database/sql"
	"time"
)

// Key is the key of a controller: agents serve who has it. It is known from the records
// of runs.
type Key struct {
	Fingerprint string
	Uses        []KeyUse // the latest first
}

// KeyUse says who has run something with a key, and where.
type KeyUse struct {
	Who     string // the user who ran it
	Machine string
	From    string // who sent the records; "" for runs of the server's own machine
	Last    time.Time
	Runs    int
}

// Command takes the key off the hosts of an inventory.
func (k Key) Command() string { return "volant agent keys --revoke " + k.Fingerprint }

// Others are people other than name who use the key: they cannot reach hosts either once
// it is revoked, until their controllers log in over SSH again.
func (k Key) Others(name string) []string {
	var out []string
	seen := map[string]bool{name: true}
	for _, u := range k.Uses {
		who := u.Who
		if u.From != "" {
			who = u.From
		}
		if !seen[who] && u.Who != name {
			seen[who] = true
			out = append(out, who)
		}
	}
	return out
}

// Keys are the keys of all controllers, or of those that a person used: as the user who
// ran something, or by sending the records. What the server ran for a person used the key
// of the server.
func (a *Access) Keys(ctx context.Context, person string) ([]Key, error) {
	type row struct {
		key string
		use KeyUse
	}
	rows, err := list(ctx, a.db.Read(), func(r *sql.Rows, v *row) error {
		var last int64
		err := r.Scan(&v.key, &v.use.Who, &v.use.From, &v.use.Machine, &last, &v.use.Runs)
		v.use.Last = timeOf(last)
		return err
	}, `SELECT controller, who, origin, machine, max(begun), count(*) FROM runs WHERE controller <> ''
		AND ($1 = '' OR controller IN (SELECT controller FROM runs WHERE controller <> '' AND request = 0 AND (who = $1 OR origin = $1)))
		GROUP BY controller, who, origin, machine ORDER BY max(begun) DESC LIMIT 5000`, person)
	if err != nil {
		return nil, err
	}
	var out []Key
	place := map[string]int{}
	for _, r := range rows {
		i, ok := place[r.key]
		if !ok {
			i = len(out)
			place[r.key] = i
			out = append(out, Key{Fingerprint: r.key})
		}
		out[i].Uses = append(out[i].Uses, r.use)
	}
	return out, nil
}
