package relay

import (
	"context"

	"volant/controller/server/auth"
)

// Remove removes an enrolled host for the user of ctx, and ends its connection. An unknown name
// is not an error.
func (r *Relay) Remove(ctx context.Context, audit *auth.Access, name string) error {
	key, err := r.Hosts.Remove(ctx, name)
	if err == nil && key != nil {
		r.Withdraw(key)
		audit.Log(ctx, "host removed", name, "the host is no longer enrolled")
	}
	return err
}
