package runner

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/internal/argspec"
	"volant/internal/mounts"
	"volant/internal/py/value"
	"volant/wire"
)

// fileModule is a Python module that changes only the file that its arguments name, the target of
// a link of that name, and missing directories above it.
type fileModule struct {
	keys     string // the argument and its aliases
	fallback string // its default
	// inside is the argument with the file's name, if the first names its directory.
	inside string
	// into says that the path may be a directory, in which the file gets the name of its source.
	into       bool
	attributes bool // the content stays
	states     bool // it has the states of the module file
}

var fileModules = map[string]fileModule{
	"ansible.builtin.assemble":    {keys: "dest"},
	"ansible.builtin.blockinfile": {keys: "path dest destfile name"},
	"ansible.builtin.copy":        {keys: "dest", into: true},
	"ansible.builtin.file":        {keys: "path dest name", into: true, states: true},
	"ansible.builtin.get_url":     {keys: "dest"},
	"ansible.builtin.known_hosts": {keys: "path", fallback: "~/.ssh/known_hosts"},
	"ansible.builtin.lineinfile":  {keys: "path dest destfile name"},
	"ansible.builtin.replace":     {keys: "path dest destfile name"},

	"ansible.posix.acl":                 {keys: "path name", attributes: true},
	"community.general.capabilities":    {keys: "path key", attributes: true},
	"community.general.crypttab":        {keys: "path", fallback: "/etc/crypttab"},
	"community.general.htpasswd":        {keys: "path dest destfile"},
	"community.general.ini_file":        {keys: "path dest"},
	"community.general.interfaces_file": {keys: "dest", fallback: "/etc/network/interfaces"},
	"community.general.pam_limits":      {keys: "dest", fallback: "/etc/security/limits.conf"},
	"community.general.pamd":            {keys: "path", fallback: "/etc/pam.d", inside: "name"},
	"community.general.sudoers":         {keys: "sudoers_path", fallback: "/etc/sudoers.d", inside: "name"},
	"community.general.xattr":           {keys: "path name", attributes: true},
	"community.general.xml":             {keys: "path dest file"},
}

// maxExpected is the size up to which a file is saved before a module that may leave it as it is.
const maxExpected = 4 << 20

func enabled(args *value.Dict, keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool {
		on, _ := argspec.Boolean(args.Lookup(key)) // the module reports a bad value
		return on
	})
}

// expected returns the changes that the module may make, and whether it makes no others that undo would miss.
func (m fileModule) expected(env *native.Env, args *value.Dict, scope *wire.UndoScope) (changes []resource.Change, all bool) {
	path := m.path(env, args)
	if path == "" {
		return nil, false
	}
	state, _ := args.Str("state")
	if m.states && state == "absent" {
		return []resource.Change{resource.Tree(path)}, true
	}
	keeps := m.attributes || m.states && state != "link" && state != "hard"
	recurse := enabled(args, "recurse", "recursive")
	info, err := os.Stat(path)
	if err == nil && !keeps && !m.states && (!info.Mode().IsRegular() || info.Size() > maxExpected) {
		return nil, false
	}
	// Only its times can change. Saving it would change its access time, and so the result of the task.
	if m.states && keeps && belongsToAnother(path) {
		return nil, true
	}
	names := []string{path}
	if native.IsLink(path) {
		names = append(names, native.Realpath(path))
	}
	for i, name := range names {
		c := resource.File(name)
		c.Metadata, c.Tree = keeps || i > 0 && m.states, recurse
		changes = append(append(changes, env.NewParents(name)...), c)
	}
	// A backup's name is not known before, and recursion follows links out of the tree.
	if enabled(args, "backup") && !observed(names, scope) || recurse && !nofollow(args) && holdsLinks(path) {
		return changes, false
	}
	return changes, true
}

// path returns the file that the arguments name, or "" if that is not certain.
func (m fileModule) path(env *native.Env, args *value.Dict) string {
	path := m.fallback
	for key := range strings.FieldsSeq(m.keys) { // an alias wins over the name
		if v := args.Lookup(key); v != nil {
			path, _ = value.Text(v)
		}
	}
	if path == "" {
		return ""
	}
	path = env.AbsPath(env.ArgEnv().ExpandPath(path))
	if m.inside != "" {
		name, _ := args.Str(m.inside)
		if name == "" || strings.Contains(name, "/") {
			return ""
		}
		path += "/" + name
	}
	if mounts.Current().Within(path) { // it may not answer, and only the module can be killed
		return ""
	}
	src, _ := args.Str("src")
	state, _ := args.Str("state")
	original, _ := args.Str("_original_basename")
	switch {
	case !m.into:
	case m.states:
		name := cmp.Or(original, filepath.Base(src))
		if state != "link" && state != "absent" && original+src != "" && native.IsDir(path) {
			path += "/" + name
		}
	case native.IsDir(env.AbsPath(env.ArgEnv().ExpandPath(src))):
		return ""
	case strings.HasSuffix(path, "/") || native.IsDir(path):
		if original == "" {
			original = filepath.Base(src)
		}
		path += "/" + original
	}
	return path
}

// belongsToAnother reports whether path is a regular file whose attributes this process may not set.
func belongsToAnother(path string) bool {
	var st syscall.Stat_t
	uid := os.Geteuid()
	return uid != 0 && syscall.Lstat(path, &st) == nil && st.Mode&syscall.S_IFMT == syscall.S_IFREG && int(st.Uid) != uid
}

func disabled(args *value.Dict, key string) bool { return args.Has(key) && !enabled(args, key) }

func nofollow(args *value.Dict) bool { return disabled(args, "follow") }

// holdsLinks reports whether there may be a symbolic link below dir.
func holdsLinks(dir string) bool {
	const limit = 10000
	paths, complete := files.Walk(native.Realpath(dir), limit)
	return !complete || slices.ContainsFunc(paths, native.IsLink)
}

// observed reports whether all files are in tracked directories.
func observed(paths []string, scope *wire.UndoScope) bool {
	return scope != nil && !slices.ContainsFunc(paths, func(path string) bool {
		return !slices.ContainsFunc(scope.Tracked, func(dir string) bool {
			return strings.HasPrefix(files.Resolve(path), native.Realpath(dir)+"/")
		})
	})
}
