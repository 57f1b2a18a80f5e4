package explain

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"volant/controller/link/reach"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/project/lang/yaml"
	"volant/internal/py/value"
)

// factCache is the source of cached facts.
const factCache = "<fact cache>"

// definition is a Definition before it is masked and encoded.
type definition struct {
	raw    any
	from   *value.Dict // nil for a magic or connection variable
	level  vars.Level
	pos    value.Pos
	group  string
	secret bool // its file is encrypted
	merged bool
	whole  bool
}

// context returns the variables that a read saw, or nil.
func (s *site) context(host string) *vars.Context {
	if host == "" {
		return s.vars
	}
	c, err := s.store.Host(host, s.basedir)
	if err != nil {
		return nil
	}
	return c
}

// definitions returns the places where a variable is written, the winner first. keys selects a
// part of it.
func (s *site) definitions(r read, keys []string) []*definition {
	c := s.context(r.host)
	if c == nil {
		return nil
	}
	var out []*definition
	merging := s.merge
	for _, layer := range c.Definitions(r.name) {
		found := []*definition{{raw: layer.Value, level: layer.Level}}
		found[0].secret = len(s.hidden) > 0 && layer.Level == vars.Magic && (strings.Contains(r.name, "role") || r.name == "ansible_search_path")
		if facts, ok := layer.Value.(*template.Facts); ok {
			if facts.Dict.Len() == 0 {
				continue
			}
			found[0] = &definition{raw: facts.Dict, level: vars.HostFacts, pos: value.Pos{File: factCache}}
		} else if layer.From != nil {
			found = s.expand(layer.From, r.name, layer.Level)
		}
		for _, d := range found {
			if d.from == nil || !slices.ContainsFunc(out, func(o *definition) bool { return o.from == d.from }) {
				_, isDict := d.raw.(*value.Dict)
				merging = merging && (isDict || layer.Replaced)
				d.merged = merging && len(out) > 0 && !layer.Replaced
				out = append(out, d)
			}
		}
	}
	if len(out) == 0 && r.host == "" && reach.HasVariable(r.name) {
		return []*definition{s.connectionDefault(r.name)}
	}
	return narrow(out, keys)
}

// expand returns the definitions of name in the files and lines that a layer was combined from.
func (e *explainer) expand(layer *value.Dict, name string, level vars.Level) []*definition {
	var out []*definition
	for _, part := range e.project.Trace.Parts(layer, name) {
		d := &definition{raw: part.Vars.Lookup(name), from: part.Vars, level: level}
		own := part.Vars.KeyPos(name)
		d.pos = cmp.Or(part.Pos, own, value.PosOf(d.raw))
		if d.pos.Line == 0 && !part.Vars.EntryPos(name).IsZero() { // a vars plugin loaded a file
			d.pos = own
		}
		d.secret = e.secrets.encrypted(d.pos.File) || e.secrets.encrypted(value.PosOf(d.raw).File) || e.computedFromSecrets(part)
		// A plugin such as sops decrypts its values, and nothing else shows that they are secret.
		d.secret = d.secret || (part.OfVarsPlugin && !isRegular(d.pos.File))
		switch {
		case level == vars.InventoryGroup:
			d.group = part.Owner
		case level == vars.HostFacts:
			d.pos = value.Pos{File: factCache}
		case level == vars.ExtraVars && d.pos.IsZero():
			d.pos.File = "<CLI option '-e'>"
		case level == vars.InventoryHost && part.Pos.IsZero() && own.IsZero(): // such as inventory_dir
			d.level = vars.Magic
		}
		out = append(out, d)
	}
	return out
}

// computedFromSecrets reports whether an inventory plugin may have derived a variable from vault content.
func (e *explainer) computedFromSecrets(part inventory.Part) bool {
	return e.secrets.inInventory && part.Owner != "" && part.Pos.Line == 0
}

// connectionDefault is the origin of a connection variable that no variable sets.
func (s *site) connectionDefault(name string) *definition {
	d := &definition{level: vars.CommandLine, pos: value.Pos{File: "<connection option, setting or alias>"}}
	for suffix, keyword := range map[string]playbook.Keyword{"_user": playbook.RemoteUser, "_connection": playbook.Connection} {
		if strings.HasSuffix(name, suffix) && s.keywords.Has(keyword) {
			d.raw, d.pos = s.keywords.Value(keyword), s.keywords.PosOf(keyword)
			d.secret = s.secrets.encrypted(d.pos.File)
		}
	}
	return d
}

// narrow reduces definitions to the part that keys select, where that is written in them.
func narrow(defs []*definition, keys []string) []*definition {
	if len(keys) == 0 {
		return defs
	}
	merged := len(contributing(defs))
	var out []*definition
	for i, d := range defs {
		raw, pos, rest := descend(d.raw, d.pos, keys)
		_, lacks := raw.(*value.Dict)
		switch {
		case len(rest) == 0:
			d.raw, d.pos = raw, pos
		case lacks && merged > 1 && i < merged:
			continue
		default:
			d.whole = true
		}
		if d.merged { // below the top, only mappings are merged
			_, isDict := d.raw.(*value.Dict)
			d.merged = isDict && len(out) > 0 && len(contributing(out)) == len(out)
		}
		out = append(out, d)
	}
	return out
}

// descend follows keys through lists and mappings, and returns those that it could not follow.
func descend(v any, pos value.Pos, keys []string) (any, value.Pos, []string) {
	for ; len(keys) > 0; keys = keys[1:] {
		var at value.Pos
		d, _ := v.(*value.Dict)
		list, _ := v.(*value.List)
		if i, err := strconv.Atoi(keys[0]); err == nil && list != nil && i >= 0 && i < list.Len() {
			v, at = list.Items[i], list.ItemPos(i)
		} else if item, ok := d.Get(keys[0]); ok {
			v, at = item, d.KeyPos(keys[0])
		} else {
			break
		}
		if at.Line > 0 {
			pos = at
		}
	}
	return v, pos, keys
}

// contributing returns the definitions that the value is made of.
func contributing(defs []*definition) []*definition {
	n := min(1, len(defs))
	for n < len(defs) && defs[n].merged {
		n++
	}
	return defs[:n]
}

// shown masks and encodes a definition of name.
func (d *definition) shown(name string) *Definition {
	out := &Definition{Location: locate(d.pos), LevelName: d.level.String(), Group: d.group, Merged: d.merged, Whole: d.whole}
	if d.level != vars.Magic {
		out.Level = int(d.level)
	}
	if d.from != nil || d.raw != nil && d.level == vars.CommandLine {
		out.Written = written(d.raw, d.secret)
	}
	if places := d.from.Pos(); out.Line == 0 && places.File == out.File && strings.HasPrefix(out.File, "/") {
		out.Line = lineInJSON(out.File, name)
	}
	return out
}

// lineInJSON returns the line of a key in a JSON file, or 0. Only the YAML parser keeps lines.
func lineInJSON(file, key string) int {
	v, _ := yaml.LoadYAML(readRegular(file), yaml.Options{File: file}) // nil after an error
	d, _ := v.(*value.Dict)
	if !d.Has(key) {
		return 0
	}
	return d.KeyPos(key).Line
}
