package system

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

func surveyAccounts() (end func() []resource.Observation) {
	before, err1 := readAccounts()
	return func() []resource.Observation {
		after, err2 := readAccounts()
		switch {
		case (err1 == nil) != (err2 == nil):
			return []resource.Observation{{Kind: wire.ChangeExternal, Name: "accounts", Unrestorable: "the account files cannot be read"}}
		case !slices.ContainsFunc(accountFiles[:], func(f string) bool { return !bytes.Equal(before[f].Data, after[f].Data) }):
			return compareAttributes(before, after)
		}
		return append(compareAttributes(before, after), compareAccounts(before, after)...)
	}
}

// compareAccounts lists the differences in an order that can be reversed from the end: groups
// exist while users belong to them, and users while they have a password.
func compareAccounts(before, after snapshot) (list []resource.Observation) {
	old, now := before.parse(), after.parse()
	users, groups := map[string]bool{}, map[string]bool{}
	for _, file := range accountFiles {
		for _, line := range slices.Concat(old[file].without(now[file]), now[file].without(old[file])) {
			if file != groupFile && file != gshadowFile {
				users[line[0]] = true
				continue
			}
			groups[line[0]] = true
			for _, l := range memberFields {
				if l.File == file {
					for _, member := range members(line[l.Field]) {
						users[member] = true
					}
				}
			}
		}
		if old[file].layout(now[file]) != now[file].layout(old[file]) {
			list = append(list, resource.Observation{
				Kind: wire.ChangeExternal, Name: file,
				Unrestorable: "lines that are not entries, or the order of entries, changed",
			})
		}
	}
	backups := before.backups()
	var newGroups, passwords, oldUsers, newUsers, oldGroups []resource.Observation
	add := func(to *[]resource.Observation, kind wire.ChangeKind, name string, a, b resource.State) {
		if a.Equal(b) {
			return
		}
		o := resource.Observation{Kind: kind, Name: name, Before: a, After: b}
		if len(*to) == 0 { // the last of its kind to be restored
			o.Content = backups
		}
		file := passwdFile
		if kind == wire.ChangeGroup {
			file = groupFile
		}
		if old[file].renames(now[file], name) || now[file].renames(old[file], name) {
			o.Unrestorable = "the account was renamed"
		}
		*to = append(*to, o)
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		if was := old.group(name); was.Exists() {
			add(&oldGroups, wire.ChangeGroup, name, was, now.group(name))
		} else {
			add(&newGroups, wire.ChangeGroup, name, was, now.group(name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		if was := old.user(name, false); was.Exists() {
			add(&passwords, wire.ChangePassword, name, old.password(name), now.password(name))
			add(&oldUsers, wire.ChangeUser, name, was, now.user(name, true))
		} else {
			add(&newUsers, wire.ChangeUser, name, was, now.user(name, true))
		}
	}
	return slices.Concat(list, newGroups, passwords, oldUsers, newUsers, oldGroups)
}

// without returns the entries that other does not have in the same form.
func (t *table) without(other *table) (entries [][]string) {
	has := map[string]bool{}
	for _, line := range other.lines {
		has[strings.Join(line, ":")] = true
	}
	for _, line := range t.lines {
		if t.name(line) != "" && !has[strings.Join(line, ":")] {
			entries = append(entries, line)
		}
	}
	return entries
}

// layout returns what restoring entries does not cover: the other lines, and the order of the entries that both tables have.
func (t *table) layout(other *table) string {
	common, seen := map[string]bool{}, map[string]bool{}
	for _, line := range other.lines {
		common[other.name(line)] = true
	}
	var b strings.Builder
	for _, line := range t.lines {
		switch name := t.name(line); {
		case name != "" && (t.file == subuidFile || t.file == subgidFile), len(line) == 1 && line[0] == "":
		case name == "" || seen[name]:
			b.WriteString(strings.Join(line, ":") + "\n")
		default:
			seen[name] = true
			if common[name] {
				b.WriteString(name + "\n")
			}
		}
	}
	return b.String()
}

// renames reports whether an entry is in other under a new name.
func (t *table) renames(other *table, name string) bool {
	line := t.entry(name)
	if line == nil || other.entry(name) != nil {
		return false
	}
	holder := other.holder(fieldID, line[fieldID], name, nil)
	return holder != "" && t.entry(holder) == nil
}
