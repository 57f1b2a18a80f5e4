package plan

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"volant/internal/plural"
)

// editArguments say where and how a module edits a file. A diff that is certain expresses them.
var editArguments = []string{
	"line", "value", "regexp", "regex", "search_string", "insertafter", "insertbefore", "backrefs", "firstmatch", "create", "state",
	"marker", "marker_begin", "marker_end", "replace", "after", "before", "section", "option",
}

// describePath describes an entry of the file module.
func describePath(d *draft, names []string) {
	d.Name = cmp.Or(d.args.take(names...).label(), oneLine(d.diff.path))
	change := d.diff.take("state")
	state := cmp.Or(d.args.get("state").text, change.after)
	d.args.takeIf("state", "file", "directory", "link", "touch", "absent")
	if change.before == "absent" || change.name == "" && state == "touch" && d.entry.Observed.Missing {
		d.Action = ActionAdd
	}
	switch state {
	case "absent":
		d.Action = ActionRemove
		if change.before == "directory" || change.before == "link" {
			d.Kind = change.before
		}
		if d.diff.children > 0 {
			d.attributes = append(d.attributes, "with "+plural.Count(d.diff.children, "item")+" in it")
		}
	case "touch":
		d.diff.take("atime")
		d.diff.take("mtime")
		d.attributes = append(d.attributes, "touch")
	case "directory":
		d.Kind = state
	case "link", "hard":
		d.Kind = "link"
	}
	old := d.diff.take("src")
	if d.Kind == "link" && state != "absent" || old.name != "" {
		d.Kind = "link"
		if target := cmp.Or(d.args.take("src").label(), old.after); target != "" {
			d.attributes = append(d.attributes, "-> "+target)
		}
		if old.before != "" {
			d.attributes = append(d.attributes, "was "+old.before)
		}
	}
	if d.Action == ActionChange && change.name != "" && state != "touch" {
		d.attributes = append(d.attributes, "replaces a "+change.before)
	}
	d.describePermissions()
}

// describeCopy describes an entry of copy or template.
func describeCopy(d *draft, names []string) {
	seen, src := d.entry.Observed, d.args.get("src").label()
	if d.diff.content {
		d.args.drop("content")
	}
	dest := d.args.take(names...).label()
	inside := dest != "" && src != "" && (seen.InDirectory || seen.Files > 0 || strings.HasSuffix(dest, "/"))
	if inside && !strings.HasSuffix(src, "/") && !strings.Contains(src, UnknownValue) {
		dest = strings.TrimSuffix(dest, "/") + "/" + path.Base(src)
	}
	d.Name = cmp.Or(dest, oneLine(d.diff.path))
	if d.Name == "" {
		d.args.add("src", d.diff.source)
	} else if d.diff.content && seen.Files == 0 && d.args.get("remote_src").name == "" {
		d.args.drop("src")
	}
	if seen.Files > 0 { // check mode does not say whether the directory exists, or which files differ
		d.Kind, d.attributes = "directory", append(d.attributes, "copy of "+plural.Count(seen.Files, "item"))
		d.normalizeMode()
		return
	}
	if seen.Missing || d.diff.source != "" {
		d.Action = ActionAdd
	}
	d.describePermissions()
}

// describeEdit describes an entry of a module that edits or downloads a file.
func describeEdit(d *draft, names []string) {
	d.Name = cmp.Or(d.args.take(names...).label(), oneLine(d.diff.path))
	d.args.takeIf("state", "present")
	if d.entry.Observed.Missing {
		d.Action = ActionAdd
	}
	if d.diff.content {
		d.args.drop("block", "content")
		if d.entry.certain() {
			d.args.drop(editArguments...)
		} else if slices.Contains(d.diff.lines, "+"+d.args.get("line").text) {
			d.args.drop("line")
		}
	}
	d.describePermissions()
}

// normalizeMode writes a mode in octal if YAML has made a number of it.
func (d *draft) normalizeMode() {
	mode := d.args.get("mode")
	if n, err := strconv.ParseUint(mode.text, 10, 32); err == nil && mode.structured {
		d.args[d.args.find("mode")].text = octal(uint32(n))
	}
}

// describePermissions adds the mode and the owner: as in "0644 root:root", or as changes if those are known.
func (d *draft) describePermissions() {
	d.normalizeMode()
	seen, mode := d.entry.Observed, d.args.get("mode").text
	if seen.OldMode != "" && d.Action != ActionRemove && !slices.ContainsFunc(d.diff.changes, func(c attributeChange) bool { return c.name == "mode" }) {
		d.diff.changes = append(d.diff.changes, attributeChange{"mode", seen.OldMode, cmp.Or(seen.Mode, mode)})
	}
	for i := range d.diff.changes {
		c := &d.diff.changes[i]
		if c.name == "owner" || c.name == "group" { // the diff has IDs
			c.after = cmp.Or(d.args.get(c.name).label(), c.after)
			if c.before == "0" {
				c.before = "root"
			}
		}
		d.args.drop(c.name)
	}
	if len(d.diff.changes) > 0 {
		return
	}
	take := func(name string) string {
		if text := d.args.get(name).text; text == UnknownValue || quote(text) != text {
			return ""
		}
		return d.args.take(name).text
	}
	fallback := func(name, text string) string {
		if d.Action != ActionAdd || d.args.find(name) >= 0 {
			return ""
		}
		return text
	}
	mode = take("mode")
	mode = cmp.Or(fallback("mode", seen.Mode), mode)
	owner := take("owner")
	if seen.ByRoot {
		owner = cmp.Or(owner, fallback("owner", "root"))
	}
	if owner != "" {
		owner = strings.TrimSuffix(owner+":"+take("group"), ":")
	}
	if text := strings.TrimSpace(mode + " " + owner); text != "" {
		d.attributes = append(d.attributes, text)
	}
}
