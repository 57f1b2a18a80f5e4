package plan

import (
	"path"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// pending is what earlier tasks will or may have done to a host at apply.
//
// A package or a program can do anything. Taking that literally would make every later value
// unknown, so they are taken to affect what their arguments name, and the tasks that converge by
// finding nothing. The other converged tasks after them are listed as precautions.
type pending struct {
	any      bool
	opaque   bool                // see Item.hasUnknownEffects
	broad    bool                // a package or a program
	command  bool                // even one that is known to only read
	refresh  bool                // of the lists of packages
	removal  bool                // of a package
	paths    map[string]reach    // what happens to files
	names    map[string]string   // of users, services and the like -> the module; "" for any
	edited   map[string][]string // by path: see editedLines
	lists    packageLists
	supplies supplies
	// foreseen leaves out the commands that run every time. A converged file has survived them so
	// far, so it is unlikely to change.
	foreseen *pending
}

// reach is how far a change of a path goes.
type reach uint8

const (
	attributes reach = iota + 1
	lines
	content
	tree
)

var (
	packageModules = []string{"apt", "dnf", "dnf5", "yum", "package", "apk", "pacman", "zypper", "pip", "snap", "gem", "npm", "apt_repository", "deb822_repository", "yum_repository"}
	editors        = []string{"lineinfile", "blockinfile", "replace", "ini_file", "xml", "pamd", "pam_limits", "sysctl"}
)

// base is the name of the module without its collection.
func (it *Item) base() string {
	name := it.short()
	name = name[strings.LastIndexByte(name, '.')+1:]
	if name == "systemd" || name == "systemd_service" {
		return "service"
	}
	return name
}

// subjects returns the paths and the other names in some arguments.
func (it *Item) subjects(args ...string) (paths, names []string) {
	for _, arg := range args {
		for _, text := range playbook.TextList(it.Args.Lookup(arg)) {
			if src, _ := it.Args.Str("src"); arg == "dest" && strings.HasSuffix(text, "/") && !strings.HasSuffix(src, "/") && it.base() != "unarchive" {
				text += path.Base(src)
			}
			if strings.HasPrefix(text, "/") || strings.HasPrefix(text, "~") {
				paths = append(paths, path.Clean(text))
			} else if text != "" && !hasUnknown(text) {
				names = append(names, strings.TrimSuffix(text, ".service"))
			}
		}
	}
	return paths, names
}

// words is subjects for a command line, without its program.
func (it *Item) words() (paths, names []string) {
	words := strings.FieldsFunc(it.commandLine(), func(r rune) bool { return strings.ContainsRune(" \t\n'\";&|<>()=", r) })
	for _, word := range words[min(1, len(words)):] {
		if word = strings.TrimSuffix(word, "/*"); strings.HasPrefix(word, "/") && len(word) > 1 {
			paths = append(paths, path.Clean(word))
		} else {
			names = append(names, strings.TrimSuffix(word, ".service"))
		}
	}
	return paths, names
}

func (it *Item) state() string { return value.Str(it.Args.Lookup("state")) }

// reach returns how far the item's change goes.
func (it *Item) reach() reach {
	switch module := it.base(); {
	case slices.Contains(editors, module):
		return lines
	case module == "template", module == "copy" && it.Args.Has("content"):
		return content
	case module == "file" && it.state() != "absent" && it.state() != "link" && !value.Truth(it.Args.Lookup("recurse")):
		return attributes
	}
	return tree
}

// add notes an item that will or may change the host. A removal of packages that is unlikely to
// happen is taken to affect only those, since the uncertainty would otherwise spread to all later tasks.
func (p *pending) add(it *Item, unlikely bool) {
	if p.foreseen == nil {
		p.foreseen = &pending{}
	}
	if !commands[it.base()] || it.Args.Has("creates") || it.Args.Has("removes") || it.Task.Handler {
		p.foreseen.note(it, unlikely)
	}
	p.note(it, unlikely)
}

func (p *pending) note(it *Item, unlikely bool) {
	if p.paths == nil {
		p.paths, p.names, p.edited = map[string]reach{}, map[string]string{}, map[string][]string{}
	}
	module := it.base()
	paths, names := it.subjects("dest", "path", "name", "pkg", "creates", "removes")
	p.any = true
	switch {
	case it.Task.Include != playbook.NotInclude:
		p.broad = true
	case it.knownReader():
		p.command = true
	case it.confined():
		more, _ := it.words()
		p.command, paths = true, append(paths, more...)
	case commands[module] && it.Task.Handler: // most only reload a service
		paths, _ = it.words()
	case module == "service" && (it.state() == "restarted" || it.state() == "reloaded"):
		names = nil
	case commands[module]:
		more, words := it.words()
		p.command, p.broad, paths, names, module = true, true, append(paths, more...), words, ""
	case slices.Contains(packageModules, module):
		removes := it.state() == "absent"
		p.broad, p.removal = p.broad || !removes || !unlikely, p.removal || removes && !unlikely
		p.refresh, module = true, ""
	}
	for _, name := range paths {
		p.paths[name] = max(p.paths[name], it.reach())
		if it.reach() == lines {
			p.edited[name] = append(p.edited[name], editedLines(it)...)
		}
	}
	for _, name := range names {
		if earlier, ok := p.names[name]; !ok || earlier != "" {
			p.names[name] = module
		}
	}
}

// touches returns how earlier tasks change the paths. With inside, changes below them count, too.
func (p *pending) touches(paths []string, inside bool) (r reach) {
	for _, name := range paths {
		r = max(r, p.paths[name])
		for dir := path.Dir(name); len(dir) > 1; dir = path.Dir(dir) {
			if p.paths[dir] == tree {
				return tree
			}
		}
		if !inside {
			continue
		}
		for other := range p.paths {
			if strings.HasPrefix(other, name+"/") {
				return tree
			}
		}
	}
	return r
}

func (p *pending) hasName(names []string, module string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		earlier, ok := p.names[name]
		return ok && (earlier == "" || module == "" || earlier == module)
	})
}

// affectsReader reports whether a task that only reads may find something else at apply.
func (p *pending) affectsReader(it *Item) bool {
	if !p.any || p.broad {
		return p.any
	}
	paths, names := it.subjects("path", "paths", "src", "name", "key")
	switch module := it.base(); {
	case module == "setup" || module == "gather_facts":
		paths, _ = it.subjects("fact_path")
		return p.touches(append(paths, "/etc/ansible/facts.d"), true) > 0
	case module == "package_facts": // only packages and programs affect it
		return false
	case commands[module]:
		paths, names = it.words()
	case len(paths)+len(names) == 0:
		return len(p.names) > 0
	}
	// A change inside a directory matters to stat only if it may create the directory.
	stat, _ := it.Outcome.Value.Lookup("stat").(*value.Dict)
	exists := it.base() == "stat" && stat.Bool("exists")
	return p.touches(paths, !exists) > 0 || p.hasName(names, "")
}

// managed is subjects for what the item changes, including each file of a copied directory.
func (it *Item) managed() (paths, names []string) {
	paths, names = it.subjects("dest", "path", "name", "creates", "removes")
	for _, name := range it.Destinations {
		paths = append(paths, path.Clean(name))
	}
	return paths, names
}

// managesInside reports whether the item may change any file below its paths.
func (it *Item) managesInside() bool {
	switch it.base() {
	case "file":
		return it.reach() == tree
	case "copy":
		return it.enabled("remote_src")
	case "git":
		return it.enabled("force")
	case "unarchive":
		return !it.Args.Has("creates")
	}
	return false
}

// mayPreempt reports whether earlier tasks may already make the change that check mode found for
// an item, so that it reports none at apply.
func (p *pending) mayPreempt(it *Item) bool {
	if it.reach() == lines { // affects compares the lines
		return false
	}
	paths, names := it.managed()
	inside := it.managesInside() || it.state() == "directory" // it may be created as a parent
	return p.touches(paths, inside) > 0 || p.hasName(names, it.base())
}

// cause says what may affect a later task.
func (p *pending) cause() string {
	if p.command && !p.refresh {
		return "follows a command"
	}
	return "follows an earlier change"
}

// affects reports whether earlier changes may alter what a task does, beyond the state that it starts from.
// changed says that check mode found a change.
func (p *pending) affects(it *Item, changed bool) bool {
	if !p.any {
		return false
	}
	module, own := it.base(), it.reach()
	paths, names := it.managed()
	var sources []string
	if value.Truth(it.Args.Lookup("remote_src")) || module == "assemble" || module == "fetch" {
		sources, _ = it.subjects("src")
	}
	files := p.foreseen
	if changed {
		files = p
	}
	inside := it.managesInside()
	earlier := files.touches(paths, inside)
	switch {
	case p.touches(sources, true) > 0, own == lines && (files.broad || changed && p.command || earlier >= content):
		return true
	case changed: // an earlier task may change the same line first
		return own == lines && slices.ContainsFunc(paths, func(name string) bool { return it.editsAnyOf(files.edited[name]) })
	case own == lines && slices.ContainsFunc(paths, func(name string) bool { return it.dependsOnLines(files.edited[name]) }):
		return true
	case p.removal, earlier >= content, earlier == lines && (own >= content || module == "replace"), earlier == attributes && own != lines:
		return true
	}
	enabled, given := playbook.ToBool(it.Args.Lookup("enabled"))
	findsNothing := it.state() == "absent" || it.state() == "stopped" || given && !enabled || it.Args.Has("removes") || value.Truth(it.Args.Lookup("recurse"))
	return findsNothing && (p.broad || p.touches(paths, inside) > 0) || p.hasName(names, module) || p.broad && it.followsPackages()
}
