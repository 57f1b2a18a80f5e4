package union

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/usererr"
)

// ErrNotFound says that no file stands for a module name. Whether an action
// plugin does is for the caller to know.
var ErrNotFound = errors.New("module not found")

// RemovedError is a module that its collection took out; the text is ansible-core's.
type RemovedError struct{ Msg, Version, Date, Collection string }

// Error is the tombstone's text.
func (e *RemovedError) Error() string { return e.Msg }

// found is where a name led.
type found struct {
	name       string // canonical
	path       string
	builtin    bool
	deprecated []usererr.Deprecation
}

// ignoredExts is the default of Options.IgnoredExts.
var ignoredExts = []string{".pyo", ".pyc", ".swp", ".bak", "~", ".rpm", ".md", ".txt", ".rst", ".yaml", ".yml", ".ini"}

// Resolve finds the module a task's name stands for and what it needs. The
// error wraps ErrNotFound when there is none, or is a *RemovedError. The module is
// shared and must not be changed.
func (u *Union) Resolve(name string, scope Scope) (*Module, error) {
	m, err := u.modules.get(name, scope, u.resolve)
	if err == nil && !m.from.current() {
		u.modules.answers.Delete(name)
		return u.modules.get(name, scope, u.resolve)
	}
	return m, err
}

func (u *Union) resolve(name string, scope Scope) (*Module, error) {
	f, err := u.find(name, scope)
	if err != nil {
		return nil, err
	}
	m, err := u.build(f, scope)
	if err != nil {
		return nil, err
	}
	m.Name, m.Deprecations = f.name, f.deprecated
	m.Short = f.name[strings.LastIndexByte(f.name, '.')+1:]
	return m, nil
}

// Has reports whether a file stands for the name.
func (u *Union) Has(name string, scope Scope) bool {
	_, err := u.find(name, scope)
	return err == nil
}

// File is the file that stands for the name, "" where there is none.
func (u *Union) File(name string, scope Scope) string {
	f, err := u.find(name, scope)
	if err != nil {
		return ""
	}
	return f.path
}

// Deprecations returns those of the names that routing passes on the way to a module.
func (u *Union) Deprecations(name string, scope Scope) []usererr.Deprecation {
	f, err := u.find(name, scope)
	if err != nil {
		return nil
	}
	return f.deprecated
}

// Names returns what a name leads to, the name itself first: what
// module_defaults and action groups may call it by.
func (u *Union) Names(name string, scope Scope) ([]string, error) {
	var names []string
	_, err := u.follow(name, scope, func(step string) { names = append(names, step) })
	return names, err
}

func (u *Union) find(name string, scope Scope) (*found, error) {
	return u.follow(name, scope, func(string) {})
}

const maxRedirects = 32

func (u *Union) follow(name string, scope Scope, step func(string)) (*found, error) {
	seen := []string{name}
	var deprecated []usererr.Deprecation
	collections := scope.Collections
	for {
		step(name)
		f, redirect, err := u.step(name, collections, scope, &deprecated)
		if err != nil {
			return nil, err
		}
		if redirect == "" {
			if f.name != name {
				step(f.name)
			}
			f.deprecated = deprecated
			return f, nil
		}
		if slices.Contains(seen, redirect) || len(seen) > maxRedirects {
			return nil, fmt.Errorf("plugin redirect loop resolving %s (path: ['%s'])", seen[0], strings.Join(seen, "', '"))
		}
		seen = append(seen, redirect)
		name = redirect
	}
}

// step looks a name up once: a file, or the name to go on with.
func (u *Union) step(name string, collections []string, scope Scope, deprecated *[]usererr.Deprecation) (*found, string, error) {
	dotted := strings.Count(name, ".") >= 2
	if !dotted && len(collections) == 0 {
		return u.legacy(name, scope, deprecated)
	}
	candidates := []string{name}
	if !strings.Contains(name, ".") {
		candidates = candidates[:0]
		for _, c := range collections {
			candidates = append(candidates, c+"."+name)
		}
	}
	for _, c := range candidates {
		var f *found
		var redirect string
		var err error
		if short, ok := strings.CutPrefix(c, "ansible.legacy."); ok {
			f, redirect, err = u.legacy(short, scope, deprecated)
		} else {
			f, redirect, err = u.qualified(c, deprecated)
		}
		if err == nil || !errors.Is(err, ErrNotFound) {
			return f, redirect, err
		}
	}
	if !dotted { // the collections keyword does not hide what is found without it
		return u.legacy(name, scope, deprecated)
	}
	return nil, "", fmt.Errorf("%w: %s", ErrNotFound, name)
}

// legacy searches library directories, then the core.
func (u *Union) legacy(name string, scope Scope, deprecated *[]usererr.Deprecation) (*found, string, error) {
	if f := u.inLibraries(name, scope); f != nil {
		return f, "", nil
	}
	if path := u.inDir(u.coreModules(), name); path != "" {
		_, runtime := u.collection("ansible.builtin")
		if r, err := u.cache.routing(runtime); err == nil { // the module is usable without its routing
			if to := r.Modules.get(name); to != nil && to.Deprecated != nil {
				*deprecated = append(*deprecated, to.Deprecated.deprecation(name, "ansible.builtin"))
			}
		}
		return &found{name: "ansible.builtin." + name, path: path, builtin: true}, "", nil
	}
	if !strings.HasPrefix(name, "_") {
		if f := u.inLibraries("_"+name, scope); f != nil {
			*deprecated = append(*deprecated, usererr.Deprecation{Version: "2.23", Error: usererr.Error{
				Msg:  fmt.Sprintf("Plugin '%s' automatically redirected to '_%[1]s'.", name),
				Help: fmt.Sprintf("Use '_%s' instead of '%[1]s' to refer to the plugin.", name),
			}})
			return f, "", nil
		}
		if path := u.inDir(u.coreModules(), "_"+name); path != "" {
			return &found{name: "ansible.builtin._" + name, path: path, builtin: true}, "", nil
		}
	}
	if strings.Contains(name, ".") {
		return nil, "", fmt.Errorf("%w: %s", ErrNotFound, name)
	}
	return u.qualified("ansible.builtin."+name, deprecated)
}

// inLibraries searches the library directories. It returns nil if none has the module.
func (u *Union) inLibraries(name string, scope Scope) *found {
	for _, dirs := range [][]string{u.opt.Adjacent, scope.Library, u.opt.ModulePath} {
		for _, dir := range dirs {
			if path := u.inLibrary(dir, name); path != "" {
				return &found{name: "ansible.legacy." + name, path: path}
			}
		}
	}
	return nil
}

func (u *Union) coreModules() string { return filepath.Join(u.opt.Core.Path, "modules") }

// qualified looks up NAMESPACE.COLLECTION.[SUBDIRS.]NAME.
func (u *Union) qualified(name string, deprecated *[]usererr.Deprecation) (*found, string, error) {
	parts := strings.Split(name, ".")
	if len(parts) < 3 || slices.ContainsFunc(parts, func(p string) bool { return !identifier(p) }) {
		return nil, "", fmt.Errorf("%w: %s", ErrNotFound, name)
	}
	collection, rest := parts[0]+"."+parts[1], parts[2:]
	root, runtime := u.collection(collection)
	if root == "" {
		return nil, "", fmt.Errorf("%w: %s", ErrNotFound, name)
	}
	r, err := u.cache.routing(runtime)
	if err != nil {
		return nil, "", err
	}
	if to := r.Modules.get(strings.Join(rest, ".")); to != nil {
		if t := to.Tombstone; t != nil {
			return nil, "", &RemovedError{Msg: t.removed(name, "module", collection), Version: t.Version, Date: t.Date, Collection: collection}
		}
		if d := to.Deprecated; d != nil {
			*deprecated = append(*deprecated, d.deprecation(name, collection))
		}
		if to.Redirect != "" {
			if strings.Count(to.Redirect, ".") < 2 {
				return nil, "", fmt.Errorf("Collection %s contains invalid redirect for %s: %s. Redirects must use fully qualified collection names.", //nolint:staticcheck // ansible-core's text
					collection, name, to.Redirect)
			}
			return nil, to.Redirect, nil
		}
	}
	dir := filepath.Join(append([]string{root}, rest[:len(rest)-1]...)...)
	if path := u.inDir(dir, rest[len(rest)-1]); path != "" {
		return &found{name: name, path: path, builtin: collection == "ansible.builtin"}, "", nil
	}
	if to := r.Actions.get(strings.Join(rest, ".")); to != nil && to.Tombstone != nil {
		t := to.Tombstone
		return nil, "", &RemovedError{Msg: t.removed(name, "action plugin", collection), Version: t.Version, Date: t.Date, Collection: collection}
	}
	return nil, "", fmt.Errorf("%w: %s", ErrNotFound, name)
}

// deprecation is what is shown of a name that will go.
func (n *notice) deprecation(name, collection string) usererr.Deprecation {
	text := name + " has been deprecated."
	if n.Text != "" {
		text += " " + n.Text
	}
	return usererr.Deprecation{
		Error: usererr.Error{Msg: text}, Version: n.Version, Date: n.Date, By: &usererr.Deprecator{Collection: collection},
	}
}

func identifier(s string) bool {
	for i, c := range s {
		if c == '_' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c > 0x7f || i > 0 && c >= '0' && c <= '9' {
			continue
		}
		return false
	}
	return s != ""
}

// collection returns where a collection's modules and routing are, or "".
func (u *Union) collection(name string) (modules, runtime string) {
	if name == "ansible.builtin" {
		return u.coreModules(), filepath.Join(u.opt.Core.Path, "config", "ansible_builtin_runtime.yml")
	}
	dir := u.CollectionDir(name)
	if dir == "" {
		return "", ""
	}
	return filepath.Join(dir, "plugins", "modules"), filepath.Join(dir, "meta", "runtime.yml")
}

// CollectionPlaces are the directories that collections are searched in, in
// order.
func (u *Union) CollectionPlaces() []string {
	places := slices.Clone(u.opt.Collections)
	if !u.opt.NoSysPath {
		places = slices.Concat(places, u.opt.PythonPath, []string{filepath.Dir(u.opt.Core.Path)}, u.opt.Activated)
	}
	return places
}

// InternalCollection is the collection of debugging plugins that ansible-core ships.
const InternalCollection = "ansible._protomatter"

// CollectionDir returns the directory of an installed collection, or "".
func (u *Union) CollectionDir(name string) string {
	if name == InternalCollection {
		return filepath.Join(u.opt.Core.Path, "_internal", "ansible_collections", "ansible", "_protomatter")
	}
	dir, _ := u.collections.get(name, Scope{}, u.findCollection) // "" after an error
	return dir
}

// findCollection searches for the directory of a collection. A missing one is an error, so that it
// is not remembered: a task may be about to install it.
func (u *Union) findCollection(name string, _ Scope) (string, error) {
	ns, coll, ok := strings.Cut(name, ".")
	if !ok {
		return "", os.ErrNotExist
	}
	for _, p := range u.CollectionPlaces() {
		if filepath.Base(p) != "ansible_collections" {
			p = filepath.Join(p, "ansible_collections")
		}
		dir := filepath.Join(p, ns, coll)
		if st, err := os.Stat(dir); err == nil && st.IsDir() {
			return dir, nil
		}
	}
	return "", os.ErrNotExist
}

// inLibrary looks in a library directory and two levels below it.
func (u *Union) inLibrary(dir, name string) string {
	if path := u.inDir(dir, name); path != "" {
		return path
	}
	for _, d := range u.below(dir) {
		if path := u.inDir(d, name); path != "" {
			return path
		}
	}
	return ""
}

// below lists what is in a library directory and one level deeper. It is
// looked at once a run: every task of every host asks.
func (u *Union) below(dir string) []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	list, ok := u.subdirs[dir]
	if !ok {
		for _, pattern := range []string{"*", "*/*"} {
			found, _ := filepath.Glob(filepath.Join(dir, pattern))
			list = append(list, found...)
		}
		u.subdirs[dir] = list
	}
	return list
}

// inDir finds the file of a module name in one directory: with any extension,
// or the name as it is.
func (u *Union) inDir(dir, name string) string {
	u.mu.Lock()
	defer u.mu.Unlock()
	names, ok := u.dirs[dir]
	if !ok {
		names = listModules(dir, u.opt.IgnoredExts)
		u.dirs[dir] = names
	}
	file := names[name]
	if file == "" {
		return ""
	}
	return filepath.Join(dir, file)
}

// listModules returns the names of a directory's files by module name. ignored is
// Options.IgnoredExts.
func listModules(dir string, ignored []string) map[string]string {
	if ignored == nil {
		ignored = ignoredExts
	}
	ignored = append(slices.Clip(ignored), ".ps1") // agents run no PowerShell
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil
	}
	names := make(map[string]string, 2*len(entries))
	for _, e := range entries {
		file := e.Name()
		if file == "__init__.py" || slices.ContainsFunc(ignored, func(x string) bool { return strings.HasSuffix(file, x) }) {
			continue
		}
		if !e.Type().IsRegular() { // it may be a link to a file
			if st, err := os.Stat(filepath.Join(dir, file)); err != nil || !st.Mode().IsRegular() {
				continue
			}
		}
		base := strings.TrimSuffix(file, filepath.Ext(file))
		if _, taken := names[base]; !taken {
			names[base] = file
		}
		if _, taken := names[file]; !taken {
			names[file] = file
		}
	}
	return names
}
