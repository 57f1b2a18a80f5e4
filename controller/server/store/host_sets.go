package store

import "context"

// HostSet returns the id of the set with a digest, or 0.
func (r Reader) HostSet(ctx context.Context, digest string) (int64, error) {
	return selectValue[int64](ctx, r, "SELECT id FROM host_sets WHERE digest = $1", digest)
}

// HostSetMembers returns the hosts of a set in order.
func (r Reader) HostSetMembers(ctx context.Context, set int64) ([]int64, error) {
	return selectAll(ctx, r, scanValue[int64], "SELECT host FROM set_hosts WHERE host_set = $1 ORDER BY place", set)
}

// AddHostSet adds an ordered set of hosts and returns its id.
func (tx *Tx) AddHostSet(ctx context.Context, digest string, hosts []int64) (int64, error) {
	set, err := selectValue[int64](ctx, tx.Reader, "INSERT INTO host_sets (digest) VALUES ($1) RETURNING id", digest)
	for place := 0; place < len(hosts) && err == nil; place++ {
		err = tx.execute(ctx, "INSERT INTO set_hosts (host_set, place, host) VALUES ($1, $2, $3)", set, place, hosts[place])
	}
	return set, err
}
