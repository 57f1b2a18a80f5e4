package decide

import (
	"slices"
	"strings"

	"volant/wire"
)

// activeFiles are the prefixes, with or without /usr, of the files that the system runs or applies
// on its own.
var activeFiles = []string{
	"/etc/cron", "/lib/NetworkManager/", "/lib/modprobe.d/", "/lib/modules", "/lib/sysctl.d/", "/lib/systemd/", "/lib/udev/",
}

// IsPassivePackage reports whether an item is a package whose own files cannot cause a lockout,
// such as a library or a plugin.
func (it *Item) IsPassivePackage() bool {
	return it.Kind == wire.ChangePackage && len(it.Files) > 0 && !slices.ContainsFunc(it.Files, isActiveFile)
}

func isActiveFile(name string) bool {
	file := Item{Key: Key{wire.ChangeFile, name}, New: true}
	begins := func(prefix string) bool { return strings.HasPrefix(strings.TrimPrefix(name, "/usr"), prefix) }
	return file.AffectsAccess(nil) || IsServiceFile(name) || slices.ContainsFunc(activeFiles, begins)
}

// mayCauseLockout reports whether a package, or a new one that it needs, is not passive.
func (d *decision) mayCauseLockout(pkg int) bool {
	seen := map[int]bool{pkg: true}
	for queue := []int{pkg}; len(queue) > 0; queue = queue[1:] {
		it := &d.Items[queue[0]]
		if !it.IsPassivePackage() {
			return true
		}
		for _, key := range it.Requires {
			needed, isNew := d.findNew(key.Kind, key.Name)
			if isNew && key.Kind == wire.ChangePackage && !seen[needed] {
				seen[needed] = true
				queue = append(queue, needed)
			}
		}
	}
	return false
}
