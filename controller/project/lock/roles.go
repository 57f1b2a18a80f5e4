package lock

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// roles pins the project's roles, and then their dependencies. As in ansible-galaxy, the first
// requirement for a name wins.
func (r *resolver) roles(ctx context.Context) (all []Entry, err error) {
	root := r.contentRoot()
	toKeep := r.toKeep(kindRole)
	for wanted := r.project.roles; len(wanted) > 0; {
		done := len(all)
		for _, e := range wanted {
			if _, ok := find(all, e.Name); ok {
				continue
			}
			old, _ := find(r.old.Roles, e.Name)
			switch {
			case e.Type != typePath && old.Type == e.Type && old.Source == e.Source && old.Ref == e.Ref && (e.Version == "" || e.Version == old.Version):
				e = old
			case e.Type == typeGit:
				if e.Commit, err = r.commit(ctx, e); err != nil {
					return nil, err
				}
			}
			all = append(all, e)
		}
		if len(all) > maxEntries {
			return nil, fmt.Errorf("more than %d roles are required", maxEntries)
		}
		if done == 0 {
			r.report("Resolving roles")
		}
		if err := r.galaxy(ctx, root, kindRole, all[done:], "--no-deps"); err != nil {
			return nil, err
		}
		wanted = nil
		for i := done; i < len(all); i++ {
			if have, ok := toKeep[all[i].Name]; ok {
				if err := r.keepRole(ctx, root, &all[i], have); err != nil {
					return nil, err
				}
			}
			if err := r.pinRole(root, &all[i]); err != nil {
				return nil, err
			}
			wanted = append(wanted, r.roleDependencies(installPath(root, kindRole, all[i].Name))...)
		}
	}
	return all, nil
}

// pinRole records the version and hash of an installed role, or verifies those that it has.
func (r *resolver) pinRole(root string, e *Entry) (err error) {
	if e.Hash != "" {
		return r.old.verify(root, kindRole, *e)
	}
	if e.Type == "" {
		var info struct{ Version string }
		if err := decodeFile(filepath.Join(installPath(root, kindRole, e.Name), installInfo), &info); err != nil {
			return err
		}
		e.Version = info.Version
	}
	if e.Type == "" && !isRelease(e.Version) {
		r.request.Warn(fmt.Sprintf("The role %s follows a branch, and Galaxy serves only its newest commit. The lock cannot be installed "+
			"after the branch moves. Require a release of the role, or its git repository.", e.Name))
	}
	e.Hash, err = contentHash(root, kindRole, *e)
	return err
}

// roleDependencies returns the dependencies of an installed role that must be downloaded.
func (r *resolver) roleDependencies(dir string) (entries []Entry) {
	var meta struct{ Dependencies []yaml.Node }
	var listed []yaml.Node
	for _, extension := range []string{".yml", ".yaml"} { // the files are optional, and a run reports errors in them
		_ = decodeFile(filepath.Join(dir, "meta", "main"+extension), &meta)
		_ = decodeFile(filepath.Join(dir, "meta", "requirements"+extension), &listed)
	}
	for _, n := range slices.Concat(meta.Dependencies, listed) {
		spec, _ := decodeRole(&n)
		r.project.credentials.collect([]byte(spec.Src))
		e := spec.entry()
		onGalaxy := e.Type == "" && strings.Count(e.Source, ".") == 1 // neither a role of the project nor one of a collection
		remote := e.Type != "" && e.Type != typePath
		if (onGalaxy || remote) && filepath.IsLocal(e.Name) {
			entries = append(entries, e)
		}
	}
	return entries
}
