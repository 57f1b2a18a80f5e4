package union

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

const embedModule = "ansible.module_utils.embed"

// embedded is a file that a module asks for with EmbedManager.embed.
type embedded struct {
	pkg, resource string
	pos           value.Pos
}

// scanEmbeds notes the files that a Python file embeds. fqn is its dotted name.
func (w *walk) scanEmbeds(file, fqn string) error {
	src, err := os.ReadFile(file) //nolint:gosec // a module or module_utils file of the project
	if err != nil {
		return fmt.Errorf("reading %s: %w", file, err)
	}
	var callees [][]string
	var imported value.Pos
	before := len(w.embeds)
	for _, statement := range statements(src) {
		if callee := embedCallee(statement); callee != nil {
			callees, imported = append(callees, callee), position(file, src, statement[0].at)
		}
		call := assigned(statement)
		i := slices.IndexFunc(callees, func(callee []string) bool { return startsWith(call, callee...) })
		if i < 0 {
			continue
		}
		pos, args := position(file, src, call[0].at), call[len(callees[i]):]
		if len(args) < 4 || !args[0].literal || !startsWith(args[1:], ",") || !args[2].literal ||
			!startsWith(args[3:], ")") && !startsWith(args[3:], ",", ")") {
			return &usererr.Error{Msg: "Invalid EmbedManager request: Embed requires exactly two inline literal strings.", Pos: pos}
		}
		pkg, _ := absolute(args[0].text, fqn, false)
		w.embeds = append(w.embeds, embedded{pkg, args[2].text, pos})
	}
	if callees != nil && len(w.embeds) == before {
		return &usererr.Error{Msg: "Module embedding support was imported, but no EmbedManager.embed calls were found.", Pos: imported}
	}
	return nil
}

// embedCallee returns the tokens with which a call of embed begins after this statement, if it imports that.
func embedCallee(statement []token) []string {
	name, callee := "embed", []string{".", "EmbedManager", ".", "embed", "("}
	switch {
	case startsWith(statement, "from", "ansible", ".", "module_utils", "import"):
		statement = statement[5:]
	case startsWith(statement, "from", "ansible", ".", "module_utils", ".", "embed", "import"):
		statement, name, callee = statement[7:], "EmbedManager", callee[2:]
	default:
		return nil
	}
	for i := range statement {
		if startsWith(statement[i:], name, "as") && i+2 < len(statement) {
			return append([]string{statement[i+2].text}, callee...)
		} else if startsWith(statement[i:], name) {
			return append([]string{name}, callee...)
		}
	}
	return nil
}

// addEmbeds adds the embedded files. It runs after the imports, whose packages keep their __init__.py.
func (w *walk) addEmbeds() error {
	for _, e := range w.embeds {
		parts := strings.Split(e.pkg, ".")
		root, rest := w.u.opt.Core.Path, parts[1:]
		switch {
		case parts[0] == "ansible_collections" && len(parts) >= 3:
			root, rest = w.u.CollectionDir(parts[1]+"."+parts[2]), parts[3:]
		case parts[0] != "ansible":
			return &usererr.Error{Msg: "Embed must be an ansible/ansible_collections resource.", Pos: e.pos}
		}
		dir := filepath.Join(root, filepath.Join(rest...))
		if root == "" || strings.Contains(e.pkg, "/") || slices.Contains(parts, "") || !isDir(dir) {
			cause := &usererr.Error{Msg: "No module named " + value.Repr(e.pkg), AsIs: true}
			return &usererr.Error{Msg: "Embed package not found while packaging module.", Pos: e.pos, Cause: cause}
		}
		file := filepath.Join(dir, e.resource)
		if st, err := os.Stat(file); err != nil || !st.Mode().IsRegular() || !filepath.IsLocal(e.resource) {
			return &usererr.Error{Msg: "Embed resource " + value.Repr(e.resource) + " not found while packaging module.", Pos: e.pos}
		}
		name := path.Join(path.Join(parts...), e.resource)
		if w.u.baseHas[name] {
			continue
		}
		if err := w.addFile(name, file); err != nil {
			return err
		}
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if _, have := w.extra[dir+"/__init__.py"]; !have && !w.u.baseHas[dir+"/__init__.py"] {
				w.add(dir+"/__init__.py", nil)
			}
		}
	}
	return nil
}
