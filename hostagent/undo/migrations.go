package undo

import (
	"bytes"
	"context"
	"io/fs"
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
	for _, file := range newMigrations(ctx, p) {
		if budget <= 0 {
			break
		}
		content := readStart(file)
		budget -= max(len(content), minMentionCost)
		for _, name := range migration.RemovedNames(string(content), wire.MaxRemoved-len(removedBy)) {
			removedBy[name] = file
		}
	}

	if len(removedBy) == 0 || isEvidentlyUnmigrated(p) {
		return nil
	}
	return removedBy
}

// isEvidentlyUnmigrated reports whether the host has a database server whose tables are as they were
// before the run, and ran no command that may have reached another one.
func isEvidentlyUnmigrated(p *plan) bool {
	return !p.sim.req.UnknownEffects && len(mysqlDirs(p)) > 0 && len(migratedDatabases(p)) == 0
}

// newMigrations returns the migrations that a run added or changed.
func newMigrations(ctx context.Context, p *plan) (list []string) {
	var releases []string
	for _, chain := range p.undecided(wire.ChangeFile) {
		if old, next, ok := switchedRelease(chain); ok {
			releases = append(releases, next)
			list = append(list, migrationsOfRelease(ctx, old, next)...)
		}
	}
	for it, chain := range p.undecided(wire.ChangeCheckout) {
		for _, file := range system.CheckoutChangedFiles(ctx, it.Name, chain[0].Before) {
			if migration.IsFile(file) {
				list = append(list, filepath.Join(it.Name, file))
			}
		}
	}
	for it := range p.undecided(wire.ChangeFile) {
		inRelease := slices.ContainsFunc(releases, func(dir string) bool { return within(it.Name, dir) })
		if !inRelease && !it.Packaged && migration.IsFile(it.Name) {
			list = append(list, it.Name)
		}
	}
	return list
}

// migrationsOfRelease returns the migrations in which a release differs from its predecessor.
func migrationsOfRelease(ctx context.Context, old, next string) (list []string) {
	budget := maxMentionBytes
	usage.Walk(ctx, next, maxDataDepth, maxDataEntries, func(path string, e fs.DirEntry) bool {
		relative := strings.TrimPrefix(path, next)
		if budget > 0 && e.Type().IsRegular() && migration.IsFile(relative) {
			content := readStart(path)
			budget -= len(content)
			if !bytes.Equal(content, readStart(old+relative)) {
				list = append(list, path)
			}
		}
		return budget > 0 && isOwnCode(path)
	})
	return list
}
