package lock

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/union"
	"volant/internal/lazyregexp"
)

// Installation is what a project runs with where it has no lock. Directories are in the order in
// which ansible-core searches them.
type Installation struct {
	Core        *union.Core // may be nil
	Roles       []string
	Collections []string // each with or without /ansible_collections
	PythonPath  []string
	ScanSysPath bool // the directories of Python packages may have collections too
}

// Replacement is an installed role, collection or Python package whose place a lock gives to other
// content.
type Replacement struct {
	Kind, Name string
	From, To   string // versions; From is "" if none is recorded
	Dir        string // where it is installed
	Reason     string
}

// Reasons for a replacement.
const (
	reasonUpgrade    = "--upgrade was given"
	reasonNotAllowed = "the requirements do not allow that version"
	reasonNoRelease  = "the installed copy names no release"
	reasonGone       = "its source does not have that version"
	reasonNoCommit   = "no commit of its branch has the installed files"
)

// installedCopy is an installed role, collection or Python package.
type installedCopy struct {
	dir          string // for a Python package, that of its metadata
	version      string // "" if none is recorded
	dependencies map[string]string
}

// entryKey identifies an entry among those of all kinds.
type entryKey struct{ kind, name string }

// installedCopies has the copy of each entry that ansible-core finds first.
type installedCopies map[entryKey]installedCopy

func (c installedCopies) add(kind, name string, found installedCopy) {
	if !versionForm.MatchString(found.version) {
		found.version = ""
	}
	if _, hidden := c[entryKey{kind, name}]; !hidden {
		c[entryKey{kind, name}] = found
	}
}

// packageMetadata matches the metadata of a Python package, and captures its name and version.
var packageMetadata = lazyregexp.New(`^([\w.]+)-([^-]+)(?:-py[\d.]+)?\.(?:dist|egg)-info$`)

// packageDirs returns the directories from which the installed ansible-core imports.
func (t *tools) packageDirs(ctx context.Context, in Installation) []string {
	if in.Core == nil {
		return in.PythonPath
	}
	dirs := append(slices.Clone(in.PythonPath), filepath.Dir(in.Core.Path))
	if in.Core.Python == "" {
		return dirs
	}
	const printPath = union.WithoutWorkingDirectory + `print(*sys.path, sep="\n")`
	out, _ := t.run(ctx, in.Core.Environ, in.Core.Python, "-c", printPath) // a broken Python shows no more
	return append(dirs, slices.DeleteFunc(strings.Split(out, "\n"), func(dir string) bool { return !filepath.IsAbs(dir) })...)
}

// scan lists what is installed. A directory that cannot be read has nothing, as for ansible-core.
func (in Installation) scan(packageDirs []string) installedCopies {
	copies := installedCopies{}
	for _, dir := range in.Roles {
		for _, name := range directories(dir) {
			role := filepath.Join(dir, name)
			copies.add(kindRole, name, installedCopy{dir: role, version: roleVersion(role)})
		}
	}
	collectionDirs := in.Collections
	if in.ScanSysPath {
		collectionDirs = slices.Concat(collectionDirs, packageDirs)
	}
	for _, dir := range collectionDirs {
		dir = filepath.Join(strings.TrimSuffix(filepath.Clean(dir), "/ansible_collections"), "ansible_collections")
		for _, namespace := range directories(dir) {
			for _, name := range directories(filepath.Join(dir, namespace)) {
				if collectionName.MatchString(namespace + "." + name) {
					copies.add(kindCollection, namespace+"."+name, readCollection(filepath.Join(dir, namespace, name)))
				}
			}
		}
	}
	for _, dir := range packageDirs {
		entries, _ := os.ReadDir(dir)
		for _, entry := range entries {
			if m := packageMetadata.FindStringSubmatch(entry.Name()); m != nil {
				copies.add(kindPackage, normalize(m[1]), installedCopy{dir: filepath.Join(dir, entry.Name()), version: m[2]})
			}
		}
	}
	if core := (entryKey{kindPackage, corePackage}); in.Core != nil && copies[core].version != in.Core.Version {
		copies[core] = installedCopy{dir: in.Core.Path, version: in.Core.Version} // a checkout has no metadata
	}
	return copies
}

// directories returns the names of the directories in dir, and of links to directories.
func directories(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // there may be none
	for _, entry := range entries {
		if info, err := os.Stat(filepath.Join(dir, entry.Name())); err == nil && info.IsDir() {
			names = append(names, entry.Name())
		}
	}
	return names
}

// roleVersion returns the version that ansible-galaxy recorded for a role, or "".
func roleVersion(dir string) string {
	var info struct{ Version string }
	_ = decodeFile(filepath.Join(dir, installInfo), &info) // a role that was copied has none
	return info.Version
}

// readCollection reads the metadata of an installed collection, or of a checkout in its place.
func readCollection(dir string) installedCopy {
	var m manifest
	text, err := readText(filepath.Join(dir, "MANIFEST.json"))
	if err != nil || json.Unmarshal(text, &m) != nil {
		_ = decodeFile(filepath.Join(dir, "galaxy.yml"), &m.Info) // then it has no version
	}
	return installedCopy{dir: dir, version: m.Info.Version, dependencies: m.Info.Dependencies}
}

// wasLocked reports whether the previous lock has an entry. The project runs with that one.
func (r *Request) wasLocked(kind, name string) bool {
	return r.Old != nil && slices.ContainsFunc(r.Old.Sections(), func(s Section) bool {
		_, found := find(s.Entries, name)
		return found && s.Kind == kind
	})
}

// upgrades reports whether an entry must get the newest allowed version.
func (r *Request) upgrades(kind, name string) bool {
	return r.UpgradeAll || slices.ContainsFunc(r.Upgrade, func(given string) bool { return refersTo(given, kind, name) })
}

// refersTo reports whether a name from the user is that of an entry.
func refersTo(given, kind, name string) bool {
	return given == name || (kind == kindPackage && normalize(given) == name)
}

// toKeep returns the installed copies of one kind that the lock starts from, by name.
func (r *resolver) toKeep(kind string) map[string]installedCopy {
	copies := map[string]installedCopy{}
	for key, found := range r.installed {
		if key.kind == kind && !r.request.wasLocked(kind, key.name) && !r.request.upgrades(kind, key.name) {
			copies[key.name] = found
		}
	}
	return copies
}

// compareWithInstalled records which new entries of f keep an installed copy, and which replace it.
func (r *resolver) compareWithInstalled(f *File) {
	f.Kept = map[string]int{}
	for _, s := range f.Sections() {
		for _, e := range s.Entries {
			have, ok := r.installed[entryKey{s.Kind, e.Name}]
			if !ok || r.request.wasLocked(s.Kind, e.Name) {
				continue
			}
			reason := r.replacementReason(s.Kind, e, have)
			if reason == "" {
				f.Kept[s.Kind]++
				continue
			}
			f.Replaced = append(f.Replaced, Replacement{Kind: s.Kind, Name: e.Name, From: have.version, To: e.Pin(), Dir: have.dir, Reason: reason})
		}
	}
}

// replacementReason returns why an entry differs from its installed copy, or "" if it does not.
func (r *resolver) replacementReason(kind string, e Entry, have installedCopy) string {
	version := e.Version
	if version == "" {
		version = e.Ref
	}
	otherVersion := have.version != "" && version != "" && have.version != version
	var file string
	var err error
	switch {
	case kind == kindRole:
		file, err = differingFile(kind, have.dir, installPath(r.contentRoot(), kind, e.Name))
		otherVersion = otherVersion && file != "" // a branch and a tag may name the same files
	case otherVersion:
	case kind == kindPackage:
		file = editedPackageFile(have.dir)
	case e.Type != typePath || inDir(r.project.dir, filepath.Clean(e.Source)) != have.dir:
		file, err = differingFile(kind, have.dir, installPath(r.trees[e.Name], kind, e.Name))
	}
	switch reason := r.reasons[entryKey{kind, e.Name}]; {
	case err != nil:
		return "the installed files cannot be compared: " + err.Error()
	case file == "" && !otherVersion:
		return ""
	case r.request.upgrades(kind, e.Name):
		return reasonUpgrade
	case reason != "":
		return reason
	case otherVersion:
		return reasonNotAllowed
	case have.version == "" && e.Type == "":
		return reasonNoRelease
	}
	return fmt.Sprintf("the installed files differ from those of its source, such as %q", file)
}

// differingFile returns a file that differs between two copies of a role or collection, or "".
func differingFile(kind, dir, other string) (string, error) {
	ours, err := blobs(kind, dir, sha256.New)
	if err != nil {
		return "", err
	}
	theirs, err := blobs(kind, other, sha256.New)
	if err != nil {
		return "", err
	}
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(ours)), slices.Sorted(maps.Keys(theirs))) {
		if ours[name] != theirs[name] {
			return name, nil
		}
	}
	return "", nil
}

// editedPackageFile returns a module of a Python package that has changed since it was installed,
// or "". Some distributions remove the list of files.
func editedPackageFile(metadata string) string {
	text, _ := readText(filepath.Join(metadata, "RECORD"))
	rows, _ := csv.NewReader(strings.NewReader(string(text))).ReadAll()
	for _, row := range rows {
		if len(row) < 2 || filepath.Ext(row[0]) != ".py" || !filepath.IsLocal(row[0]) {
			continue
		}
		encoded, hashed := strings.CutPrefix(row[1], "sha256=")
		recorded, _ := base64.RawURLEncoding.DecodeString(encoded)
		actual, err := fileHash(filepath.Join(filepath.Dir(metadata), row[0]))
		if hashed && err == nil && len(recorded) == sha256.Size && actual != fmt.Sprintf("sha256:%x", recorded) {
			return row[0]
		}
	}
	return ""
}
