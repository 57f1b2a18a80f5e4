package undo

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// systemDatabases are those of MariaDB and MySQL themselves.
var systemDatabases = []string{"mysql", "performance_schema", "sys"}

// mysqlDirs returns the data directories of this host's MariaDB or MySQL.
func mysqlDirs(p *plan) []string {
	dirs := append(dataDirs(p.services()), "/var/lib/mysql")
	slices.Sort(dirs)
	return slices.DeleteFunc(slices.Compact(dirs), func(dir string) bool { return !usage.IsDir(dir + "/mysql") })
}

// restoresRelease reports whether a plan brings back an earlier release or commit.
func restoresRelease(p *plan) bool {
	for i, it := range p.host.Items {
		if it.Done || p.decided.Items[i].Verb != decide.Restore {
			continue
		}
		_, _, switched := switchedRelease(p.sim.chains[subject{wire.ChangeFile, it.Name}])
		if switched || it.Kind == wire.ChangeCheckout {
			return true
		}
	}
	return false
}

// changedSchemas returns an entry for each local database that a person or the application may have
// migrated for a release that the undo replaces.
func changedSchemas(p *plan) (list []*entry) {
	alreadyMixed := p.sim.req.UnknownEffects
	if alreadyMixed || !restoresRelease(p) {
		return nil
	}

	for _, name := range migratedDatabases(p) {
		list = append(list, &entry{
			Kind: wire.ChangeExternal, Name: "tables of the database " + name, Reversal: wire.ReversalNone,
			Note: "they may have been migrated since the run started, so the restored release may not fit them",
		})
	}
	return list
}

// migratedDatabases returns the local databases in which a table was created, altered or dropped
// since the run started. That changes the time of the database's directory; writing rows does not.
func migratedDatabases(p *plan) (names []string) {
	for _, dir := range mysqlDirs(p) {
		databases, _ := os.ReadDir(dir) // an unreadable directory is no evidence
		for _, database := range databases {
			name := database.Name()
			isInternal := slices.Contains(systemDatabases, name) || strings.HasPrefix(name, "#")
			if !database.IsDir() || isInternal {
				continue
			}
			if st := usage.Stat(filepath.Join(dir, name)); st != nil && st.Mtim.Nano() > p.sim.h.steps[0].time {
				names = append(names, name)
			}
		}
	}
	return names
}
