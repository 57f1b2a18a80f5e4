package undo

import (
	"bytes"
	"context"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/internal/migration"
	"volant/wire"
)

// namesRemovedByMigrations returns the names that the run's new migrations remove or rename, each
// with its file. Another host or the application may have applied them.
func namesRemovedByMigrations(ctx context.Context, p *plan) map[string]string {
	if p.host.Lockout { // the release may be the cause
		return nil
	}

	removedBy := map[string]string{}
	budget := maxMentionBytes
	for _, code := range changedCode(ctx, p) {
		if budget <= 0 {
			break
		}
		file := filepath.Join(code.dir, code.name)
		content := readStart(file)
		budget -= max(len(content), minMentionCost)
		statements := migration.Statements(code.name, string(content))
		for _, name := range migration.RemovedNames(statements, wire.MaxRemoved-len(removedBy)) {
			removedBy[name] = file
		}
	}

	// An application that migrates by itself may do so in a SQLite file.
	if len(removedBy) > 0 && isEvidentlyUnmigrated(p) {
		maps.DeleteFunc(removedBy, func(_, file string) bool { return migration.IsFile(file) })
	}
	return removedBy
}

// isEvidentlyUnmigrated reports whether the host has a database server whose tables are as they
// were before the run, and ran no command that may have reached another one.
func isEvidentlyUnmigrated(p *plan) bool {
	return !p.sim.req.UnknownEffects && len(mysqlDirs(p)) > 0 && len(migratedDatabases(p)) == 0
}

// changedCode returns the migrations and scripts that a run added or changed. The migrations come
// first.
func changedCode(ctx context.Context, p *plan) []codeFile {
	var migrations, scripts []codeFile
	add := func(dir, name string) {
		if migration.IsFile(name) {
			migrations = append(migrations, codeFile{dir, name})
		} else if mayAlterTables(name) {
			scripts = append(scripts, codeFile{dir, name})
		}
	}

	var releases []string
	for _, chain := range p.undecided(wire.ChangeFile) {
		if old, next, ok := switchedRelease(chain); ok {
			releases = append(releases, next)
			for _, name := range changedInRelease(ctx, old, next) {
				add(next, name)
			}
		}
	}
	for it, chain := range p.undecided(wire.ChangeCheckout) {
		for _, name := range system.CheckoutChangedFiles(ctx, it.Name, chain[0].Before) {
			add(it.Name, name)
		}
	}
	for it := range p.undecided(wire.ChangeFile) {
		inRelease := slices.ContainsFunc(releases, func(dir string) bool { return within(it.Name, dir) })
		if !inRelease && !it.Packaged {
			add("/", it.Name)
		}
	}
	return append(migrations, scripts...)
}

// codeFile is a file with its name in a release or working copy.
type codeFile struct{ dir, name string }

func mayAlterTables(name string) bool {
	return migration.IsFile(name) || slices.Contains(scriptSuffixes, filepath.Ext(name))
}

// changedInRelease returns the relative names of the migrations and scripts in which a release
// differs from its predecessor.
func changedInRelease(ctx context.Context, old, next string) (names []string) {
	budgets := map[bool]int{true: maxMentionBytes, false: maxMentionBytes} // of migrations and of scripts
	usage.Walk(ctx, next, maxDataDepth, maxDataEntries, func(path string, e fs.DirEntry) bool {
		name := strings.TrimPrefix(path, next)
		isMigration := migration.IsFile(name)
		if budgets[isMigration] > 0 && e.Type().IsRegular() && mayAlterTables(name) {
			content := readStart(path)
			budgets[isMigration] -= max(len(content), minMentionCost)
			if !bytes.Equal(content, readStart(old+name)) {
				names = append(names, name)
			}
		}
		return isOwnCode(path)
	})
	return names
}
