package lock

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/internal/plural"
)

const installInfo = "meta/.galaxy_install_info" // has the time of a role's installation

// installPath returns the directory of an entry below a root that has collections and roles.
func installPath(root, kind, name string) string {
	if kind == kindRole {
		return filepath.Join(root, "roles", name)
	}
	return filepath.Join(root, "collections", "ansible_collections", strings.Replace(name, ".", "/", 1))
}

// galaxy installs roles or collections below root. It considers nothing that is installed elsewhere.
func (t *tools) galaxy(ctx context.Context, root, kind string, entries []Entry, options ...string) error {
	var specs []json.RawMessage
	for _, e := range entries {
		spec, err := json.Marshal(t.galaxySpec(kind, e))
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(specs, func(s json.RawMessage) bool { return slices.Equal(s, spec) }) { // a repository may have several collections
			specs = append(specs, spec)
		}
	}
	if len(specs) == 0 {
		return nil
	}
	text, err := json.Marshal(map[string]any{kind + "s": specs})
	if err != nil {
		return err
	}
	file, err := t.tempFile(".yml", text)
	if err != nil {
		return err
	}
	if kind == kindCollection {
		options = append(options, "--no-cache")
	}
	environ := []string{
		"ANSIBLE_COLLECTIONS_PATH=" + filepath.Join(root, "collections"), "ANSIBLE_ROLES_PATH=" + filepath.Join(root, "roles"),
		"ANSIBLE_COLLECTIONS_SCAN_SYS_PATH=false", "ANSIBLE_LOCAL_TEMP=" + t.temp, "ANSIBLE_NOCOLOR=true", "ANSIBLE_FORCE_COLOR=false",
		"ANSIBLE_DEPRECATION_WARNINGS=false", "ANSIBLE_LOG_PATH=" + os.DevNull, "PYTHONUNBUFFERED=1",
	}
	if os.Getenv("GIT_CONFIG_COUNT") == "" { // the user's settings must not change the files
		environ = append(environ, "GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=core.autocrlf", "GIT_CONFIG_VALUE_0=false")
	}
	args := []string{filepath.Join(t.venv, "bin", "ansible-galaxy"), kind, "install", "-r", file, "-p", filepath.Join(root, kind+"s")}
	if _, err := t.run(ctx, environ, filepath.Join(t.venv, "bin", "python3"), append(args, options...)...); err != nil {
		return fmt.Errorf("installing %ss: %w", kind, err)
	}
	return nil
}

// galaxySpec returns an entry of a requirements file for ansible-galaxy.
func (t *tools) galaxySpec(kind string, e Entry) map[string]any {
	source, version := t.project.credentials.restore(e.Source), cmp.Or(e.Commit, e.Ref)
	if e.Type == typeGit || e.Type == typeHg {
		source = e.Type + "+" + source
	}
	switch {
	case kind == kindRole:
		return map[string]any{"name": e.Name, "src": source, "version": cmp.Or(version, e.Version)}
	case e.Type != "":
		return map[string]any{"name": source, "version": cmp.Or(version, "*")}
	}
	spec := map[string]any{"name": e.Name, "version": cmp.Or(e.Version, "*")}
	if source != "" {
		spec["source"] = source
	}
	if len(e.signatures) > 0 {
		spec["signatures"] = e.signatures
	}
	return spec
}

// contentHash identifies the installed files of an entry, apart from those that ansible-galaxy generates.
func contentHash(root, kind string, e Entry) (string, error) {
	var generated []string
	switch {
	case kind == kindRole:
		generated = []string{installInfo}
	case e.Type == typeGit, e.Type == typePath:
		generated = []string{"MANIFEST.json", "FILES.json", Name}
	}
	return treeHash(installPath(root, kind, e.Name), func(name string) bool { return slices.Contains(generated, name) })
}

// verify compares installed entries with their hashes in the lock.
func (f *File) verify(root, kind string, entries ...Entry) error {
	for _, e := range entries {
		hash, err := contentHash(root, kind, e)
		if err != nil {
			return f.errorAt(e.line, "the %s %s was not installed: %s", kind, e.Name, err)
		}
		if hash != e.Hash {
			return f.errorAt(e.line, "the %s %s %s has the hash %s, but the lock has %s. Its source has changed since it was locked. "+
				"If you trust the new content, run `volant lock --upgrade %[2]s`", kind, e.Name, e.Pin(), hash, e.Hash)
		}
	}
	return nil
}

// fetch installs and verifies the collections and roles of the lock below root.
func (f *File) fetch(ctx context.Context, t *tools, root string) error {
	for _, s := range f.Sections()[:2] {
		if len(s.Entries) == 0 {
			continue
		}
		t.report("Installing %s", plural.Count(len(s.Entries), s.Kind))
		var err error
		if t.Offline == "" {
			err = t.galaxy(ctx, root, s.Kind, s.Entries, "--no-deps")
		}
		for _, e := range s.Entries {
			if t.Offline != "" && err == nil { // only what is verified
				err = os.CopyFS(installPath(root, s.Kind, e.Name), os.DirFS(installPath(t.Offline, s.Kind, e.Name)))
			}
		}
		if err != nil {
			return err
		}
		if err := f.verify(root, s.Kind, s.Entries...); err != nil {
			return err
		}
		for _, name := range installedNames(root, s.Kind) {
			if _, ok := find(s.Entries, name); !ok && s.Kind == kindCollection {
				return fmt.Errorf("%s does not list the collection %s, which one of its sources contains", f.Path, name)
			}
		}
	}
	return nil
}

// installedNames returns the roles or collections below root.
func installedNames(root, kind string) (names []string) {
	top := installPath(root, kind, "")
	entries, _ := os.ReadDir(top) // there may be none
	for _, entry := range entries {
		if kind == kindRole {
			names = append(names, entry.Name())
			continue
		}
		collections, _ := os.ReadDir(filepath.Join(top, entry.Name()))
		for _, c := range collections {
			if name := entry.Name() + "." + c.Name(); collectionName.MatchString(name) {
				names = append(names, name)
			}
		}
	}
	return names
}
