// Package require tells from the arguments of a task which state of the host it asks for, whether
// or not it has to change anything. It makes no system call.
package require

import (
	"crypto/sha256"
	"encoding/binary"
	"os"
	"path"
	"slices"
	"strings"

	"volant/internal/argspec"
	"volant/internal/py/value"
	"volant/wire"
)

// Condition is what a task asks of a resource. The numbers are part of stored keys.
type Condition byte

// Conditions of a resource.
const (
	Present Condition = 1 // of a service: it runs
	Absent  Condition = 2 // of a service: it is stopped
	Content Condition = 3 // a file, link or working copy has its present content
	Enabled Condition = 4
	Tree    Condition = 5 // a directory has its present files
	line    Condition = 6
)

// Key is the digest of a requirement.
type Key uint64

// KeyOf returns the key for a condition of a resource, which is named as in a wire.Change.
func KeyOf(c Condition, kind wire.ChangeKind, name string) Key {
	text := append(make([]byte, 0, 256), byte(c))
	text = append(append(text, kind...), 0)
	sum := sha256.Sum256(append(text, name...))
	return Key(binary.BigEndian.Uint64(sum[:]))
}

// KeyOfLine returns the key for a line in a file. The line may be secret, so only two bytes of its
// digest count.
func KeyOfLine(file, text string) Key {
	sum := sha256.Sum256([]byte(strings.TrimSpace(text)))
	return KeyOf(line, wire.ChangeFile, string(sum[:2])+file)
}

func shortName(t *wire.Task) string {
	return strings.TrimPrefix(strings.TrimPrefix(t.Module, "ansible.builtin."), "ansible.legacy.")
}

func managesPackages(t *wire.Task) bool {
	return slices.Contains([]string{"apt", "dnf", "dnf5", "yum", "community.general.zypper"}, shortName(t))
}

// RemovesPackages reports whether a sub-task asks for packages to be absent.
func RemovesPackages(t *wire.Task) bool {
	if t.Args.Dict == nil || !managesPackages(t) {
		return false
	}
	state := (&reader{args: t.Args.Dict}).text("state")
	return state == "absent" || state == "removed"
}

// Of returns the requirements of a sub-task.
func Of(t *wire.Task) []Key {
	if t.Args.Dict == nil || t.Check {
		return nil
	}

	r := reader{args: t.Args.Dict}
	state := r.text("state")
	if managesPackages(t) && !RemovesPackages(t) {
		r.packages()
	}
	switch shortName(t) {
	case "user":
		r.add(presence(state), wire.ChangeUser, r.text("name", "user"))
		for _, group := range r.list("group", "groups") {
			r.add(Present, wire.ChangeGroup, group)
		}
	case "group":
		r.add(presence(state), wire.ChangeGroup, r.text("name"))
	case "service", "systemd", "systemd_service", "sysvinit":
		r.service(state)
	case "stat": // the first step of copy and template
		if t.Then != nil {
			r.file(r.path("path"), t.Then.Checksum != "")
		}
	case "copy", "assemble":
		r.file(r.path("dest"), r.text("force") == "" || r.on("force"))
	case "file":
		name := r.path("path", "dest", "name")
		if state == "absent" {
			r.add(Absent, wire.ChangeFile, name)
		} else {
			r.file(name, state == "link" || r.text("_original_basename") != "") // copy found it equal
		}
	case "lineinfile", "blockinfile", "replace", "get_url", "unarchive", "community.general.ini_file":
		if state != "absent" {
			r.edit(r.path("path", "dest", "destfile", "name"))
		}
	case "git":
		r.add(Content, wire.ChangeCheckout, r.path("dest"))
		r.add(Tree, wire.ChangeFile, r.path("dest"))
	case "ansible.posix.mount":
		if state == "mounted" {
			r.add(Present, wire.ChangeMount, r.path("path", "name"))
		}
	case wire.TreeModule:
		r.tree()
	}
	r.add(Present, wire.ChangeFile, r.path("creates"))
	return r.keys
}

func presence(state string) Condition {
	if state == "absent" {
		return Absent
	}
	return Present
}

// reader collects keys from arguments that the module has not validated.
type reader struct {
	args *value.Dict
	keys []Key
}

func (r *reader) add(c Condition, kind wire.ChangeKind, name string) {
	if name != "" {
		r.keys = append(r.keys, KeyOf(c, kind, name))
	}
}

// text returns the option that has these aliases, or "".
func (r *reader) text(names ...string) string {
	for _, name := range names {
		if v := r.args.Lookup(name); v != nil {
			return value.Str(v)
		}
	}
	return ""
}

func (r *reader) on(name string) bool {
	text := r.text(name)
	if text == "" {
		return false
	}
	on, err := argspec.Boolean(text)
	return on && err == nil
}

// list returns the elements of options that are lists, or texts with commas.
func (r *reader) list(names ...string) (all []string) {
	for _, name := range names {
		items := []any{r.args.Lookup(name)}
		if list, ok := items[0].(*value.List); ok {
			items = list.Items
		}
		for _, item := range items {
			text, _ := value.Text(item)
			for element := range strings.SplitSeq(text, ",") {
				all = append(all, strings.TrimSpace(element))
			}
		}
	}
	return all
}

// path is text for an absolute path.
func (r *reader) path(names ...string) string {
	name := r.text(names...)
	if strings.HasPrefix(name, "~/") {
		name = os.Getenv("HOME") + name[1:]
	}
	if !path.IsAbs(name) {
		return ""
	}
	return path.Clean(name)
}

func (r *reader) packages() {
	for _, name := range r.list("name", "package", "pkg") {
		if end := strings.IndexAny(name, "=<>:/ "); end >= 0 { // a version, architecture or release
			name = name[:end]
		}
		r.add(Present, wire.ChangePackage, name)
	}
}

func (r *reader) service(state string) {
	name := strings.TrimSuffix(r.text("name", "service", "unit"), ".service")
	if state == "stopped" {
		r.add(Absent, wire.ChangeUnit, name)
	} else if state != "" {
		r.add(Present, wire.ChangeUnit, name)
	}
	if r.on("enabled") {
		r.add(Enabled, wire.ChangeUnit, name)
	}
}

func (r *reader) file(name string, content bool) {
	r.add(Present, wire.ChangeFile, name)
	if content {
		r.add(Content, wire.ChangeFile, name)
	}
	r.add(Present, wire.ChangeUser, r.text("owner"))
	r.add(Present, wire.ChangeGroup, r.text("group"))
}

func (r *reader) edit(file string) {
	r.file(file, false)
	for text := range strings.Lines(r.text("line", "block")) {
		if len(strings.TrimSpace(text)) > 1 { // not a bracket
			r.keys = append(r.keys, KeyOfLine(file, text))
		}
	}
}

// tree adds the files of a directory that is copied.
func (r *reader) tree() {
	dest := r.path("dest")
	entries, ok := r.args.Lookup("entries").(*value.List)
	if !ok || dest == "" {
		return
	}
	for _, entry := range entries.Items {
		if fields, ok := entry.(*value.List); ok && fields.Len() > 0 {
			r.file(path.Join(dest, value.Str(fields.Items[0])), r.args.Bool("force"))
		}
	}
}
