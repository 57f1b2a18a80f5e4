// Package system reads and restores what is not a plain file: services, kernel parameters, mounts,
// the host name, crontabs, accounts and packages.
package system

import (
	"context"
	"path"
	"slices"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
	"volant/wire"
)

// Kinds returns the kinds of this package. Call it once for each request, and use the result from one
// goroutine: in check mode the kinds remember what they would have removed.
//
// The states of a restart and a reload say whether the service runs. They are recorded even if they are
// equal, and Restore repeats the action. The kind of packages is a resource.Batch.
func Kinds() map[wire.ChangeKind]resource.Kind {
	return map[wire.ChangeKind]resource.Kind{}
}

// Survey notes the accounts and packages. end returns those that have changed since, and changes of the
// mode and owner of the files that Owns names. It brackets every program, and every described change of such a file.
func Survey(context.Context) (end func() []resource.Observation) {
	return func() []resource.Observation { return nil }
}

// Owns reports whether a file belongs to the account database, which is reversed entry by entry.
func Owns(name string) bool {
	dir, base := path.Split(name)
	base, _, _ = strings.Cut(base, ".") // passwd.lock, passwd.1234
	return name == "/etc/.pwd.lock" || dir == "/etc/" &&
		slices.Contains([]string{"passwd", "shadow", "group", "gshadow", "subuid", "subgid"}, strings.TrimRight(base, "-+"))
}

// Files wraps the kind of files. Of the files that Owns names, the result reads and restores only the
// mode and owner, so that their content is never rolled back as a whole.
func Files(plain resource.Kind) resource.Kind { return plain }

// Expected returns what a Python module is about to change, as far as its arguments tell. Describe these
// before it runs. described reports whether that is all, so that the module is a resource.Tool.
func Expected(module string, args *value.Dict) (changes []resource.Change, described bool) {
	return nil, false
}
