package modules

import (
	"path/filepath"
	"strings"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/internal/lazyregexp"
)

// listedOption matches the options of tar, and their values, with which it writes
// nothing but the files that it lists.
var listedOption = lazyregexp.New(`^([^-].*|--(strip|strip-components|transform|xform|exclude|wildcards|no-anchored|anchored|` +
	`same-owner|no-same-owner|same-permissions|no-same-permissions|preserve-permissions|numeric-owner|xattrs|acls|selinux|` +
	`skip-old-files|keep-old-files|no-overwrite-dir|touch|gzip|xz|bzip2|zstd)(=.*)?)$`)

// otherChanges is Command.Changes for tar, which are unknown with other options.
func (t *tarball) otherChanges() []resource.Change {
	for _, o := range t.a.ExtraOpts {
		if !listedOption.MatchString(o) {
			return nil
		}
	}
	return native.NoLastingChange
}

// describe describes the extraction of files. A new directory stands for all that is in it.
func (t *tarball) describe(files []string) error {
	for _, name := range files {
		path := filepath.Join(native.Realpath(t.dest()), name)
		change := resource.File(path)
		if parents := t.NewParents(path); len(parents) > 0 {
			change = resource.Tree(parents[0].Name)
		} else if strings.HasSuffix(name, "/") && pathState(path) != "directory" {
			change = resource.Tree(path)
		}
		if err := t.Act(change); err != nil {
			return err
		}
	}
	return nil
}
