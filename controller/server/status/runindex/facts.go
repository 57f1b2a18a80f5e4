package runindex

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/py/value"
)

// maxPackages bounds the packages of a host.
const maxPackages = 20_000

// addFacts records the latest facts and packages of hosts.
func (h *History) addFacts(ctx context.Context, tx *store.Tx, owner model.Owner, all []*record.Facts) error {
	type key struct{ kind, host string }
	latest := map[key]string{}
	var names []string
	for _, f := range all {
		if f.Kind == "" || f.Kind == record.PackageFacts {
			latest[key{f.Kind, f.Host}], names = f.Facts, append(names, f.Host)
		}
	}
	slices.Sort(names)
	hosts, err := tx.HostFacts(ctx, owner, slices.Compact(names))
	if err != nil {
		return err
	}
	for _, host := range hosts {
		if name := latest[key{"", host.Name}]; name != "" && name != host.Facts {
			if err := h.addSystem(ctx, tx, owner, host.Name, name); err != nil {
				return err
			}
		}
		if name := latest[key{record.PackageFacts, host.Name}]; name != "" && name != host.Packages {
			if err := h.addPackages(ctx, tx, owner, host.Name, name); err != nil {
				return err
			}
		}
	}
	return nil
}

func (h *History) addSystem(ctx context.Context, tx *store.Tx, owner model.Owner, host, name string) error {
	facts, _ := h.readFacts(ctx, name) // damaged facts count as missing
	// Facts without both of these are a subset that some task asked for.
	if facts == nil || !facts.Has("kernel") && !facts.Has("distribution") {
		return nil
	}
	text := func(key string) string { s, _ := facts.Str(key); return clipped(s, maxTitle) }
	system := strings.TrimSpace(text("distribution") + " " + text("distribution_version"))
	return tx.SetHostFacts(ctx, owner, host, name, system, text("kernel"))
}

func (h *History) addPackages(ctx context.Context, tx *store.Tx, owner model.Owner, host, set string) error {
	known, err := tx.HasPackageSet(ctx, set) // many hosts have the same packages
	if err == nil && !known {
		facts, _ := h.readFacts(ctx, set) // damaged facts count as missing
		if facts == nil {
			return nil
		}
		err = tx.AddPackageSet(ctx, set, packagesOf(facts))
	}
	if err != nil {
		return err
	}
	return tx.SetHostPackages(ctx, owner, host, set)
}

// packagesOf returns what package_facts found, sorted by name.
func packagesOf(facts *value.Dict) []model.Package {
	all, _ := facts.Lookup("packages").(*value.Dict)
	if all == nil {
		return nil
	}
	found := map[model.Package]bool{}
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
			found[model.Package{Name: clipped(name, maxTitle), Version: clipped(version, maxTitle)}] = true
		}
	}
	return slices.SortedFunc(maps.Keys(found), func(a, b model.Package) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Version, b.Version))
	})
}
