package lock

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Part is a copy of a role or collection in a directory.
type Part struct {
	Kind string // "role" or "collection"
	Name string
	Dir  string
}

// Parts returns the roles and collections of an environment.
func Parts(environment string) (parts []Part) {
	for _, kind := range []string{kindRole, kindCollection} {
		for _, name := range installedNames(environment, kind) {
			parts = append(parts, Part{Kind: kind, Name: name, Dir: installPath(environment, kind, name)})
		}
	}
	return parts
}

// IsRole reports whether the part is a role.
func (p Part) IsRole() bool { return p.Kind == kindRole }

// At returns the part as it would be in one directory of roles_path or collections_path.
func (p Part) At(searchDir string) Part {
	switch {
	case p.IsRole():
		p.Dir = filepath.Join(searchDir, p.Name)
	case filepath.Base(searchDir) == "ansible_collections":
		return p.At(filepath.Dir(filepath.Clean(searchDir)))
	default:
		p.Dir = filepath.Join(searchDir, "ansible_collections", strings.Replace(p.Name, ".", "/", 1))
	}
	return p
}

// Find returns the first copy of the part in a search path.
func (p Part) Find(searchPath []string) (Part, bool) {
	for _, dir := range searchPath {
		other := p.At(dir)
		if info, err := os.Stat(other.Dir); err == nil && info.IsDir() {
			return other, true
		}
	}
	return Part{}, false
}

// Version returns the version that ansible-galaxy has recorded, or "".
func (p Part) Version() string {
	var info struct {
		Version    string
		Collection struct{ Version string } `yaml:"collection_info"`
	}
	for _, name := range []string{installInfo, "MANIFEST.json", "galaxy.yml"} {
		if decodeFile(filepath.Join(p.Dir, name), &info) == nil {
			return info.Version + info.Collection.Version // a file has only one of them
		}
	}
	return ""
}

// SameContent reports whether two copies have the same files, apart from generated ones. It is
// false if one of them cannot be read.
func (p Part) SameContent(other Part) bool {
	generated := func(name string) bool {
		return path.Base(name) == "__pycache__" || slices.Contains([]string{installInfo, "MANIFEST.json", "FILES.json", ".git", Name}, name)
	}
	own, err := treeHash(p.Dir, generated)
	others, otherErr := treeHash(other.Dir, generated)
	return err == nil && otherErr == nil && own == others
}
