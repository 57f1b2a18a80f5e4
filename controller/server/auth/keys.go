package auth

import (
	"cmp"
	"context"

	"volant/controller/server/model"
)

// Key is a controller's key, which agents accept. It is known from the records of runs.
type Key struct {
	Fingerprint string
	Uses        []model.KeyUse // the latest first
}

// Command removes the key from the hosts of an inventory.
func (k Key) Command() string { return "volant agent keys --revoke " + k.Fingerprint }

// Others are users other than name who use the key: they cannot reach hosts either once
// it is revoked, until their controllers log in over SSH again.
func (k Key) Others(name string) []string {
	var out []string
	seen := map[string]bool{name: true}
	for _, u := range k.Uses {
		who := cmp.Or(u.From, u.Who)
		if !seen[who] && u.Who != name {
			seen[who] = true
			out = append(out, who)
		}
	}
	return out
}

// Keys returns the keys of all controllers, or those that a user has used.
func (a *Access) Keys(ctx context.Context, user string) ([]Key, error) {
	uses, err := a.DB.KeyUses(ctx, user)
	var out []Key
	place := map[string]int{}
	for _, use := range uses {
		i, ok := place[use.Fingerprint]
		if !ok {
			i = len(out)
			place[use.Fingerprint] = i
			out = append(out, Key{Fingerprint: use.Fingerprint})
		}
		out[i].Uses = append(out[i].Uses, use)
	}
	return out, err
}
