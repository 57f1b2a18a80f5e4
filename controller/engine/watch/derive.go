package watch

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
	"volant/internal/shorten"
	"volant/wire"
)

// Item is a task, or one item of its loop, that ran and may change its host.
type Item struct {
	Module       string // the resolved name
	Task         string // the task's name
	Args, Result *value.Dict
	Facts        *value.Dict // of the host; may be nil
	Files        []string    // the destinations, if the action has worked them out
	User         string      // whom the module ran as; "" if that is unknown
	Elsewhere    string      // why it did not act on its inventory host, if it did not
	NoLog        bool
	Age          time.Duration // since its first sub-task was sent, or zero
	// Acted says that it may have changed the host, also in ways that it does not name.
	Acted bool
}

// KindTask is the kind of a task whose resources are unknown. Its name is "MODULE: TASK".
const KindTask wire.ChangeKind = "task"

const (
	reasonPattern = "its name is a pattern"
	maxName       = 4096
)

// resource is what an item manages. Age is not set.
type resource struct {
	wire.Managed
	removes   bool // the item ensures that the file is absent
	temporary bool // the item has made the file under a random name
}

// deriver finds the resources of one item.
type deriver struct {
	*Item
	short string
	found []resource
}

func derive(it *Item) []resource {
	d := &deriver{Item: it, short: it.Module}
	for _, collection := range [...]string{"ansible.builtin.", "ansible.legacy.", "ansible.posix.", "community.general."} {
		d.short = strings.TrimPrefix(d.short, collection)
	}
	switch known := modules[d.short]; {
	case known != nil:
		known(d)
	case rooted(d.arg("dest", "path")):
		d.file(d.pathOf("dest", "path"))
	default:
		d.opaque()
	}
	if it.Elsewhere != "" && len(d.found) > 0 { // the names are not for this host to know
		d.found = nil
		d.task(it.Elsewhere)
	}
	return d.found
}

// add returns the added resource, which is valid until the next call.
func (d *deriver) add(r wire.Resource) *resource {
	d.found = append(d.found, resource{Managed: wire.Managed{Resource: r, Private: d.NoLog}})
	return &d.found[len(d.found)-1]
}

func (d *deriver) task(reason string) *resource {
	name := d.short
	if d.Task != "" && d.Task != d.short && d.Task != d.Module {
		name += ": " + d.Task
	}
	r := d.add(wire.Resource{Kind: KindTask, Name: strings.ToValidUTF8(shorten.Text(name, 200, ""), "")})
	r.Skip, r.Private = reason, false // no_log does not hide the names of tasks
	return r
}

func (d *deriver) opaque() { d.task("the task names no file, unit, account or package") }

func (d *deriver) named(kind wire.ChangeKind, name string) *resource {
	if name == "" || len(name) > maxName || strings.ContainsRune(name, 0) {
		d.opaque()
		return new(resource)
	}
	return d.add(wire.Resource{Kind: kind, Name: name})
}

func (d *deriver) file(name string) *resource {
	if name == "~" || strings.HasPrefix(name, "~/") { // the agent knows the homes, but not the task's user
		name = "~" + d.User + name[1:]
	}
	if rooted(name) && !strings.Contains(name, "$") {
		return d.named(wire.ChangeFile, path.Clean(name))
	}
	r := d.named(wire.ChangeFile, name)
	r.Skip = "its absolute path is unknown"
	return r
}

// sharedDirs hold much more than what one task puts there.
var sharedDirs = []string{"/usr/local", "/usr/share", "/usr/lib", "/usr/bin", "/usr/src", "/usr/local/share", "/usr/local/lib", "/var/tmp", "/var/lib", "/var/cache"}

// tree adds a directory that the task fills with files whose names are unknown.
func (d *deriver) tree(name string) {
	if dir := path.Clean(name); slices.Contains([]string{"/", "/home", "."}, path.Dir(dir)) || slices.Contains(sharedDirs, dir) {
		d.task("the names of its files are unknown, and they share a directory with others")
		return
	}
	d.file(name).Tree = true
}

// pathOf returns the path in one of the arguments, as the result has resolved it.
func (d *deriver) pathOf(keys ...string) string {
	if name := cmp.Or(d.result("dest"), d.result("path")); strings.HasPrefix(name, "/") {
		return name
	}
	name := d.arg(keys...)
	if strings.HasPrefix(name, "/") && !strings.Contains(name, "$") {
		return name
	}
	diff := d.Result.Lookup("diff")
	if list, ok := diff.(*value.List); ok && len(list.Items) > 0 {
		diff = list.Items[0]
	}
	if diff, ok := diff.(*value.Dict); ok {
		if header, _ := diff.Str("before_header"); strings.HasPrefix(header, "/") {
			return strings.TrimSuffix(header, " (content)")
		}
	}
	return name
}

func rooted(name string) bool { return strings.HasPrefix(name, "/") || strings.HasPrefix(name, "~") }

// below resolves a relative name in dir.
func below(dir, name string) string {
	if rooted(name) {
		return name
	}
	return path.Join(dir, name)
}

// value returns the first of the arguments that is set.
func (d *deriver) value(keys ...string) any {
	for _, key := range keys {
		if v := d.Args.Lookup(key); v != nil {
			return v
		}
	}
	return nil
}

func (d *deriver) arg(keys ...string) string {
	if v := d.value(keys...); v != nil {
		return value.Str(v)
	}
	return ""
}

func (d *deriver) flag(key string) bool {
	on, _ := playbook.ToBool(d.value(key))
	return on
}

// result returns a text of the result, unless the module has masked part of it.
func (d *deriver) result(key string) string {
	if text, _ := d.Result.Str(key); !strings.Contains(text, "********") {
		return text
	}
	return ""
}

func (d *deriver) fact(name string) string {
	short, _ := d.Facts.Str(name)
	long, _ := d.Facts.Str("ansible_" + name)
	return cmp.Or(short, long)
}
