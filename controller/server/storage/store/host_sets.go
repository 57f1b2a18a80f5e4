package store

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// HostSet returns the id of the set with a digest, or 0.
func (r Reader) HostSet(ctx context.Context, digest string) (int64, error) {
	return selectValue[int64](ctx, r, "SELECT id FROM host_sets WHERE digest = $1", digest)
}

// HostSetMembers returns the hosts of a set in order.
func (r Reader) HostSetMembers(ctx context.Context, set int64) ([]int64, error) {
	return selectAll(ctx, r, scanValue[int64], "SELECT host FROM set_hosts WHERE host_set = $1 ORDER BY place", set)
}

// HostSetPlaces returns some hosts of a set by their places.
func (r Reader) HostSetPlaces(ctx context.Context, set int64, among Among) (map[int]int64, error) {
	return selectMap[int, int64](ctx, r, "SELECT place, host FROM set_hosts WHERE host_set = $1 AND "+among.has("host"), set)
}

// AddHostSet adds an ordered set of hosts and returns its id.
func (tx *Tx) AddHostSet(ctx context.Context, digest string, hosts []int64) (int64, error) {
	set, err := selectValue[int64](ctx, tx.Reader, "INSERT INTO host_sets (digest) VALUES ($1) RETURNING id", digest)
	if err != nil {
		return 0, err
	}
	rows := make([]string, len(hosts))
	for place, host := range hosts {
		rows[place] = fmt.Sprintf("(%d, %d, %d)", set, place, host)
	}
	for batch := range slices.Chunk(rows, 1000) {
		if err := tx.execute(ctx, "INSERT INTO set_hosts (host_set, place, host) VALUES "+strings.Join(batch, ", ")); err != nil {
			return 0, err
		}
	}
	return set, nil
}
