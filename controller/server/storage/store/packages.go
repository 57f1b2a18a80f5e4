package store

import (
	"context"
	"database/sql"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// HasPackageSet reports whether a set of packages is stored.
func (r Reader) HasPackageSet(ctx context.Context, digest string) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM package_sets WHERE digest = $1)", digest)
}

// AddPackageSet stores a set of packages.
func (tx *Tx) AddPackageSet(ctx context.Context, digest string, packages []model.Package) error {
	var ids []int
	for _, p := range packages {
		id, _, err := tx.ensureRow(ctx, "SELECT id FROM packages WHERE name = $1 AND version = $2",
			"INSERT INTO packages (name, version) VALUES ($1, $2)", []any{p.Name, p.Version})
		if err != nil {
			return err
		}
		ids = append(ids, int(id))
	}
	return tx.execute(ctx, "INSERT INTO package_sets (digest, members) VALUES ($1, $2) ON CONFLICT DO NOTHING", digest, record.Ranges(ids))
}

// SearchPackages returns the packages whose names contain text, the shortest names first.
func (r Reader) SearchPackages(ctx context.Context, text string, limit int) ([]model.FoundPackage, error) {
	places := map[int]int{} // by id
	candidates, restricted := limit, !model.PermissionsFrom(ctx).SeesAll()
	if restricted { // only their hosts show which packages are visible
		candidates = 10_000
	}
	found, err := selectAll(ctx, r, func(rows *sql.Rows, p *model.FoundPackage) error {
		var id int
		err := rows.Scan(&id, &p.Name, &p.Version)
		places[id] = len(places)
		return err
	}, "SELECT id, name, version FROM packages WHERE "+r.matches("name", "$1")+" ORDER BY length(name), name, version LIMIT $2", containing(text), candidates)
	if len(found) == 0 {
		return nil, err
	}
	err = r.each(ctx, func(rows *sql.Rows) error {
		var members, hosts string
		err := rows.Scan(&members, &hosts)
		for _, id := range record.Numbers(members, 1<<40) {
			if i, ok := places[id]; ok {
				found[i].Hosts = append(found[i].Hosts, strings.Split(hosts, "\n")...)
			}
		}
		return err
	}, "SELECT s.members, string_agg(h.name, '\n') FROM package_sets s JOIN hosts h ON h.packages = s.digest GROUP BY s.digest")
	if restricted {
		found = slices.DeleteFunc(found, func(p model.FoundPackage) bool { return len(p.Hosts) == 0 })
	}
	return found[:min(limit, len(found))], err
}
