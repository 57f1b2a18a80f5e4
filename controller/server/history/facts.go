package history

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/record"
	"volant/internal/py/value"
)

// maxPackages bounds what is kept of a host.
const maxPackages = 20_000

// addFacts notes which facts of hosts are the latest, and what hosts are found by.
func (h *History) addFacts(ctx context.Context, tx *sql.Tx, all []*record.Facts) error {
	latest := map[[2]string]string{}
	for _, f := range all {
		latest[[2]string{f.Kind, f.Host}] = f.Facts
	}
	err := dropKnown(ctx, tx, latest)
	if err != nil {
		return err
	}
	read := map[string]*value.Dict{} // many hosts have the same packages
	for key, name := range latest {
		kind, host := key[0], key[1]
		if kind != "" && kind != record.PackageFacts {
			continue
		}
		facts, ok := read[name]
		if !ok {
			if facts, err = h.readFacts(ctx, name); err != nil {
				facts = nil // damaged ones are as good as none
			}
			read[name] = facts
		}
		if facts == nil {
			continue
		}
		if kind == record.PackageFacts {
			err = packagesOf(ctx, tx, host, name, facts)
		} else {
			err = factsOf(ctx, tx, host, name, facts)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// hostsPerQuery saves round trips to PostgreSQL, during which other servers cannot write.
const hostsPerQuery = 100

// dropKnown removes from latest, which is by kind and host, the facts that hosts have already.
func dropKnown(ctx context.Context, tx *sql.Tx, latest map[[2]string]string) error {
	var hosts []any
	for key := range latest {
		hosts = append(hosts, key[1])
	}
	for batch := range slices.Chunk(hosts, hostsPerQuery) {
		var w where
		w.add("name IN (?"+strings.Repeat(", ?", len(batch)-1)+")", batch...)
		err := rows(ctx, tx, func(r *sql.Rows) error {
			var host, facts, packages string
			err := r.Scan(&host, &facts, &packages)
			for kind, name := range map[string]string{"": facts, record.PackageFacts: packages} {
				if key := [2]string{kind, host}; latest[key] == name {
					delete(latest, key)
				}
			}
			return err
		}, "SELECT name, facts, packages FROM hosts"+w.String(), w.args...)
		if err != nil {
			return err
		}
	}
	return nil
}

func factsOf(ctx context.Context, tx *sql.Tx, host, name string, facts *value.Dict) error {
	if !facts.Has("kernel") && !facts.Has("distribution") { // a part that some task asked for
		return nil
	}
	text := func(key string) string { s, _ := facts.Str(key); return clipped(s, maxTitle) }
	return execute(ctx, tx, "UPDATE hosts SET facts = $1, system = $2, kernel = $3 WHERE name = $4",
		name, words(text("distribution"), text("distribution_version")), text("kernel"), host)
}

// packagesOf notes the packages of a host.
func packagesOf(ctx context.Context, tx *sql.Tx, host, name string, facts *value.Dict) error {
	known, err := one[string](ctx, tx, "SELECT digest FROM package_sets WHERE digest = $1", name)
	if err != nil {
		return err
	}
	if known == "" {
		var ids []int64
		for _, p := range Packages(facts) {
			id, err := one[int64](ctx, tx, "SELECT id FROM packages WHERE name = $1 AND version = $2", p.Name, p.Version)
			if id == 0 && err == nil {
				id, err = one[int64](ctx, tx, "INSERT INTO packages (name, version) VALUES ($1, $2) RETURNING id", p.Name, p.Version)
			}
			if err != nil {
				return err
			}
			ids = append(ids, id)
		}
		if err := execute(ctx, tx, "INSERT INTO package_sets (digest, members) VALUES ($1, $2)", name, rangesOf(ids)); err != nil {
			return err
		}
	}
	return execute(ctx, tx, "UPDATE hosts SET packages = $1 WHERE name = $2", name, host)
}

// Package is an installed package.
type Package struct {
	Name    string `json:"name"`
	Version string `json:"version"`
}

// Packages are those that package_facts found, by name.
func Packages(facts *value.Dict) []Package {
	all, _ := facts.Lookup("packages").(*value.Dict)
	if all == nil {
		return nil
	}
	found := map[Package]bool{}
	for k, v := range all.All() {
		name, _ := value.Text(k)
		list, _ := v.(*value.List)
		if list == nil {
			continue
		}
		for _, it := range list.Items {
			d, _ := it.(*value.Dict)
			if d == nil || len(found) >= maxPackages {
				continue
			}
			version, _ := d.Str("version")
			if release, _ := d.Str("release"); release != "" {
				version += "-" + release
			}
			if epoch := d.Lookup("epoch"); epoch != nil && fmt.Sprint(epoch) != "0" {
				version = fmt.Sprint(value.Str(epoch), ":", version)
			}
			found[Package{clipped(name, maxTitle), clipped(version, maxTitle)}] = true
		}
	}
	return slices.SortedFunc(maps.Keys(found), func(a, b Package) int {
		if c := strings.Compare(a.Name, b.Name); c != 0 {
			return c
		}
		return strings.Compare(a.Version, b.Version)
	})
}
