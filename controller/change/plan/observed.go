package plan

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"volant/controller/report/events"
	"volant/internal/py/value"
)

// Observed is the state of an entry's resource before the task, as far as check mode reported it.
// It has no text from the playbook, which could be secret.
type Observed struct {
	// Missing says that the resource does not exist.
	Missing bool `json:"missing,omitempty"`
	// Mode is the mode that a file gets if the arguments have none, or have "preserve".
	Mode string `json:"mode,omitempty"`
	// OldMode is the mode of a file that a copy replaces with another mode.
	OldMode string `json:"old_mode,omitempty"`
	// ByRoot says that root creates the file.
	ByRoot bool `json:"by_root,omitempty"`
	// InDirectory says that the destination of a copy is a directory that receives the file.
	InDirectory bool `json:"in_directory,omitempty"`
	// Files is the number of files, directories and links in a directory that is copied.
	Files int `json:"files,omitempty"`
	// Packages has a diff line for each package that dnf installs or removes.
	Packages string `json:"packages,omitempty"`
	// Versions is set for apt and dnf. With VersionsFixed, PackageVersions replaces Packages:
	// it has a line "NAME OLD NEW" for each package, with "-" for no version.
	Versions        Versions `json:"versions,omitempty"`
	PackageVersions string   `json:"package_versions,omitempty"`
	// MoreRemovals says that earlier tasks may leave further packages for this one to remove.
	MoreRemovals bool `json:"more_removals,omitempty"`
	// Unneeded are those of them that apt has named, separated by commas.
	Unneeded string `json:"unneeded,omitempty"`
}

// observe returns what check mode reported about the resource of an item.
func observe(it *Item, t *Trial) (o Observed) {
	result := it.Outcome.Value
	if it.Args == nil || it.Outcome.Status != events.OK || t.NoLog {
		return o
	}
	o.observeDestinations(it)
	if !t.Changed {
		return o
	}
	switch formOf(it.short()).kind {
	case "user", "group": // check mode returns before it describes an account that it would create
		o.Missing = !result.Has("name") && !result.Has("state")
	case kindPackage:
		o.Packages = shortened(events.PackageDiff(result), maxDiff)
	case "file", "git":
		o.observeModes(it)
	}
	return o
}

func (o *Observed) observeDestinations(it *Item) {
	paths := slices.Compact(slices.Sorted(slices.Values(it.Destinations)))
	src, _ := it.Args.Str("src")
	dest, _ := it.Args.Str("dest")
	_, inHome, _ := strings.Cut(dest, "/")
	switch {
	case len(paths) == 0 || src == "":
	case len(paths) > 1:
		o.Files = len(paths)
	case paths[0] == dest, strings.HasPrefix(dest, "~") && inHome != "" && strings.HasSuffix(paths[0], "/"+inHome):
	case path.Base(paths[0]) == path.Base(src) && !strings.HasSuffix(src, "/"):
		o.InDirectory = true
	default:
		o.Files = 1
	}
}

func (o *Observed) observeModes(it *Item) {
	files, written := it.Outcome.Files, it.Args.Lookup("mode")
	if files == nil || len(files.Seen) != 1 || o.Files > 0 {
		return
	}
	state, _ := it.Args.Str("state")
	o.Missing = files.Seen[0] == 0
	if state == "link" || state == "hard" {
		return
	}
	o.ByRoot = o.Missing && it.ByRoot
	mode, known := numericMode(written)
	switch {
	case written == "preserve" && files.Preserved != nil:
		mode, known = *files.Preserved&0o7777, true
		o.Mode = octal(mode)
	case written == nil && o.Missing && files.Umask != nil && state == "directory":
		o.Mode = octal(0o777 &^ *files.Umask)
	case written == nil && o.Missing && files.Umask != nil:
		o.Mode = octal(0o666 &^ *files.Umask)
	}
	if old := files.Seen[0]; known && old&syscall.S_IFMT == syscall.S_IFREG && old&0o7777 != mode {
		o.OldMode = octal(old & 0o7777)
	}
}

// numericMode returns the argument mode, unless it is symbolic.
func numericMode(arg any) (mode uint32, ok bool) {
	if n, ok := arg.(int64); ok {
		return uint32(n & 0o7777), true
	}
	text, _ := value.Text(arg)
	n, err := strconv.ParseUint(text, 8, 12)
	return uint32(n), err == nil
}

func octal(mode uint32) string { return fmt.Sprintf("%04o", mode) }
