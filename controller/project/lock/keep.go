package lock

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

// This file gives new entries of a lock the versions of the installed roles and collections.

var (
	semanticVersion = lazyregexp.New(`^\d+\.\d+\.\d+([-+][0-9A-Za-z.+-]+)?$`)
	// versionIsGone matches the errors of ansible-galaxy for a version that a server does not have.
	versionIsGone = lazyregexp.New(`Could\s+not\s+satisfy\s+the\s+following|not\s+found\s+in\s+the\s+list\s+of\s+available|HTTP\s+Error\s+404`)
)

// isRelease reports whether the version of a role from Galaxy is a release, and not a branch.
func isRelease(version string) bool { return strings.ContainsAny(version, "0123456789") }

// fetchInstalledVersion downloads the version of an entry that is installed, and reports whether
// its source has it. Other failures are errors, so that a timeout cannot cause an upgrade.
func (r *resolver) fetchInstalledVersion(ctx context.Context, root, kind string, e Entry) (bool, error) {
	err := r.galaxy(ctx, root, kind, []Entry{e}, "--no-deps")
	switch {
	case err == nil:
		return true, nil
	case versionIsGone.MatchString(err.Error()):
		r.reasons[entryKey{kind, e.Name}] = reasonGone
		return false, nil
	}
	return false, fmt.Errorf("%w\nThe %s %s %s is the installed one. To lock the newest instead, run `volant lock --upgrade %[3]s`", err, kind, e.Name, e.Pin())
}

// keepRole replaces the newest version of a role below root with the installed version, if the
// requirement e allows that and the source has it.
func (r *resolver) keepRole(ctx context.Context, root string, e *Entry, have installedCopy) (err error) {
	dir := installPath(root, kindRole, e.Name)
	kept := *e
	switch {
	case e.Type == typeGit:
		if kept.Commit, err = r.installedRoleCommit(ctx, *e, have, dir); err != nil || kept.Commit == e.Commit {
			return err
		}
	case e.Type != "", e.Version != "", have.version == roleVersion(dir):
		return nil
	case !isRelease(have.version):
		r.reasons[entryKey{kindRole, e.Name}] = reasonNoRelease
		return nil
	default:
		kept.Version = have.version
	}
	other, err := os.MkdirTemp(r.temp, "role-")
	if err != nil {
		return err
	}
	if found, err := r.fetchInstalledVersion(ctx, other, kindRole, kept); !found {
		return err
	}
	*e = kept
	return errors.Join(os.RemoveAll(dir), os.Rename(installPath(other, kindRole, e.Name), dir))
}

// installedRoleCommit returns the commit of an installed role, or else that of e, which is in dir.
func (r *resolver) installedRoleCommit(ctx context.Context, e Entry, have installedCopy, dir string) (string, error) {
	if file, _ := differingFile(kindRole, have.dir, dir); file == "" { // an error is reported as a replacement
		return e.Commit, nil
	}
	h, err := r.cloneBranch(ctx, e)
	if h == nil {
		return e.Commit, err
	}
	commit, err := h.roleCommit(ctx, have)
	if commit == "" {
		r.reasons[entryKey{kindRole, e.Name}] = reasonNoCommit
		return e.Commit, err
	}
	return commit, nil
}

// keepRepository returns the collections of a git repository at the commit that is installed, or
// else the given ones, which are at its newest commit.
func (r *resolver) keepRepository(ctx context.Context, source Entry, newest []Entry) ([]Entry, error) {
	toKeep := r.toKeep(kindCollection)
	have := map[string]installedCopy{}
	differs := false
	for _, e := range newest {
		if r.request.wasLocked(kindCollection, e.Name) || r.request.upgrades(kindCollection, e.Name) {
			return newest, nil // they share one commit
		}
		if found, ok := toKeep[e.Name]; ok {
			file, err := differingFile(kindCollection, found.dir, installPath(r.trees[e.Name], kindCollection, e.Name))
			have[e.Name] = found
			differs = differs || (err == nil && (file != "" || found.version != e.Version))
		}
	}
	if !differs {
		return newest, nil
	}
	source.Commit = newest[0].Commit
	h, err := r.cloneBranch(ctx, source)
	if h == nil {
		return newest, err
	}
	if source.Commit, err = h.collectionCommit(ctx, have); source.Commit == "" {
		for name := range have {
			r.reasons[entryKey{kindCollection, name}] = reasonNoCommit
		}
		return newest, err
	}
	return r.fetchSource(ctx, source)
}

// installedCollections returns entries without a hash for the installed collections that have no
// pin. Galaxy may have them.
func (r *resolver) installedCollections(pins []Entry) (entries []Entry) {
	toKeep := r.toKeep(kindCollection)
	for _, name := range slices.Sorted(maps.Keys(toKeep)) {
		have := toKeep[name]
		switch _, pinned := find(pins, name); {
		case pinned:
		case semanticVersion.MatchString(have.version):
			entries = append(entries, Entry{Name: name, Version: have.version, Dependencies: have.dependencies})
		default:
			r.reasons[entryKey{kindCollection, name}] = reasonNoRelease
		}
	}
	return entries
}

// fetchInstalledCollections replaces the manifests of installed collections below root with their
// releases from Galaxy, or with nothing where it has none.
func (r *resolver) fetchInstalledCollections(ctx context.Context, root string, entries []Entry) error {
	if err := removeCollections(root, entries); err != nil {
		return err
	}
	if len(entries) > 1 && r.galaxy(ctx, root, kindCollection, entries, "--no-deps") == nil {
		return nil
	}
	for _, e := range entries {
		if _, err := r.fetchInstalledVersion(ctx, root, kindCollection, e); err != nil {
			return err
		}
	}
	return nil
}

// conflictingCollections returns the installed collections to give up after an error of
// ansible-galaxy, which never replaces one because of its dependencies. If a conflict names none,
// any of them may have led to it.
func conflictingCollections(err error, installed []Entry) []Entry {
	text := strings.Join(strings.Fields(err.Error()), " ")
	if !strings.Contains(text, "(dependency of ") {
		return nil
	}
	named := slices.DeleteFunc(slices.Clone(installed), func(e Entry) bool {
		return !strings.Contains(text, "(dependency of "+e.Name+":"+e.Version+")")
	})
	if len(named) > 0 {
		return named
	}
	return installed
}

func removeCollections(root string, entries []Entry) (err error) {
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(installPath(root, kindCollection, e.Name)))
	}
	return err
}

// without returns the entries whose names are not among the others.
func without(entries, others []Entry) []Entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool {
		_, found := find(others, e.Name)
		return found
	})
}

// emptyCollection returns a requirement that is not installed below root. With one, ansible-galaxy
// also checks the dependencies of those that are.
func (r *resolver) emptyCollection(root string) (Entry, error) {
	const metadata = "{namespace: volant_lock, name: empty, version: 1.0.0, readme: README.md, authors: []}"
	dir, err := os.MkdirTemp(r.temp, "empty-")
	if err != nil {
		return Entry{}, err
	}
	err = errors.Join(os.WriteFile(filepath.Join(dir, "galaxy.yml"), []byte(metadata), 0o600), os.RemoveAll(installPath(root, kindCollection, "volant_lock.empty")))
	return Entry{Type: typePath, Source: dir}, err
}
