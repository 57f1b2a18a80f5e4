package union

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Candidates returns names of installed modules, written in the same form as name, among which a
// misspelled name may be found. A caller must still resolve the one that it chooses.
func (u *Union) Candidates(name string, scope Scope) []string {
	parts := strings.SplitN(name, ".", 3)
	if len(parts) < 3 {
		dirs := slices.Concat(u.opt.Adjacent, scope.Library, u.opt.ModulePath, []string{u.coreModules()})
		for _, collection := range scope.Collections {
			if dir, _ := u.collection(collection); dir != "" {
				dirs = append(dirs, dir)
			}
		}
		return moduleNames("", dirs...)
	}
	collection := parts[0] + "." + parts[1]
	if collection == "ansible.legacy" {
		return moduleNames(collection+".", u.coreModules())
	}
	if dir, _ := u.collection(collection); dir != "" {
		return moduleNames(collection+".", dir)
	}
	names := []string{"ansible.builtin." + parts[2], "ansible.legacy." + parts[2]}
	for _, place := range u.CollectionPlaces() {
		if filepath.Base(place) != "ansible_collections" {
			place = filepath.Join(place, "ansible_collections")
		}
		for _, namespace := range entryNames(place) {
			for _, other := range entryNames(filepath.Join(place, namespace)) {
				names = append(names, namespace+"."+other+"."+parts[2])
			}
		}
	}
	return names
}

// moduleNames returns the names of the modules in dirs, each with a prefix.
func moduleNames(prefix string, dirs ...string) []string {
	var names []string
	for _, dir := range dirs {
		for name := range listModules(dir, nil) {
			if !strings.Contains(name, ".") {
				names = append(names, prefix+name)
			}
		}
	}
	return names
}

func entryNames(dir string) []string {
	entries, _ := os.ReadDir(dir) // a directory that cannot be read has no collections
	names := make([]string, len(entries))
	for i, entry := range entries {
		names[i] = entry.Name()
	}
	return names
}
