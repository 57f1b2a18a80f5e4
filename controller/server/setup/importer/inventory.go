package importer

import (
	"maps"
	"strings"

	"volant/controller/project/lang/playbook"
)

// folder is the directory for inventories. Its name is unusual, so that an ansible.cfg that names an inventory
// directory does not pick them up.
const folder = "imported-inventories"

// file adds an inventory to the project, once for each key. Unless it is plain, the whole file is
// encrypted: that keeps types and templates, and no run can get the hosts without their variables.
func (p *project) file(key, title, ending string, text []byte, plain bool) string {
	if name, ok := p.paths[key]; ok {
		return name
	}
	name := folder + "/" + p.folder.free(slug(title), "-") + ending
	p.paths[key] = name
	put(&p.private, name, !plain)
	p.files = append(p.files, File{Path: name, Text: text})
	return name
}

// structured writes an inventory from its values. It returns the names of what was left out.
func structured(vars map[string]any) (text []byte, out []string, err error) {
	for _, r := range strip(vars, "") {
		out = append(out, r.path)
	}
	m := newMapping()
	vars = maps.Clone(vars)         // the caller keeps all
	if all, ok := vars["all"]; ok { // first, as is customary
		m.add("all", all)
		delete(vars, "all")
	}
	rest := newMapping()
	if err := rest.Encode(vars); err != nil {
		return nil, nil, err
	}
	m.Content = append(m.Content, rest.Content...)
	text, err = m.bytes()
	return text, out, err
}

// iniInventory removes the known secrets from an inventory in INI format. plain says that the rest
// has only plain values, and no comment.
func (c *conversion) iniInventory(text string) (clean string, left []string, plain bool) {
	var b strings.Builder
	plain = true
	variables := false // in a section of variables
	for raw := range strings.SplitSeq(strings.ReplaceAll(text, "\r\n", "\n"), "\n") {
		trimmed := strings.TrimSpace(raw)
		switch {
		case trimmed == "":
			b.WriteByte('\n')
			continue
		case trimmed[0] == '#' || trimmed[0] == ';':
			if !secretNames.MatchString(trimmed) && !secretValues.MatchString(trimmed) {
				b.WriteString(trimmed + "\n")
				plain = plain && c.isPublic("#")
			}
			continue
		case trimmed[0] == '[':
			section, _, _ := strings.Cut(trimmed, "]")
			variables = strings.HasSuffix(section, ":vars")
			b.WriteString(section + "]\n")
			continue
		case variables:
			name, v, pair := strings.Cut(trimmed, "=")
			if name = strings.TrimSpace(name); holdsSecret(name, strings.TrimSpace(v)) {
				left = append(left, name)
			} else {
				b.WriteString(trimmed + "\n")
				plain = plain && pair && c.isPlain(name, strings.Trim(v, ` "'`))
			}
			continue
		}
		parts, err := playbook.SplitArgs(trimmed)
		if err != nil { // nothing can be said about what follows the name
			parts = strings.Fields(trimmed)[:1]
			left = append(left, "all variables of "+parts[0])
		}
		var keep []string
		for i, part := range parts {
			if strings.HasPrefix(part, "#") {
				break
			}
			name, v, pair := strings.Cut(part, "=")
			if i > 0 && (pair && holdsSecret(name, strings.Trim(v, `"'`)) || !pair && (secretNames.MatchString(part) || secretValues.MatchString(part))) {
				left = append(left, parts[0]+"."+name)
				continue
			}
			keep = append(keep, part)
			plain = plain && (i == 0 || (pair && c.isPlain(name, strings.Trim(v, `"'`))))
		}
		b.WriteString(strings.Join(keep, " ") + "\n")
	}
	return strings.TrimRight(b.String(), "\n") + "\n", left, plain
}
