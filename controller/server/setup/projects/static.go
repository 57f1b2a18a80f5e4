package projects

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/controller/project/lang/yaml"
	"volant/internal/py/value"
	"volant/internal/source"
)

// maxStaticFile bounds an inventory file that is parsed. A larger one counts as dynamic.
const maxStaticFile = 16 << 20

// StaticInventory reports whether the project's files alone determine the hosts and variables of
// some inventory sources. In doubt, they do not.
func (m *Manager) StaticInventory(p *Project, sources []string) (static bool) {
	_ = m.state(p.Name).user.Do(func() error { // if it fails, static stays false
		root, err := filepath.EvalSymlinks(p.Path)
		static = err == nil && !slices.ContainsFunc(sources, func(name string) bool { return !staticSource(root, name) })
		return nil
	})
	return static
}

// staticSource reports whether a source is a list of hosts, or has only static files below root.
func staticSource(root, name string) bool {
	if _, err := os.Lstat(filepath.Join(root, name)); err != nil {
		return strings.Contains(name, ",")
	}

	w := &walk{root: root, visited: map[[2]uint64]bool{}}
	if !filepath.IsLocal(name) || w.visit(name) != nil || len(w.entries) == 0 {
		return false
	}
	return !slices.ContainsFunc(w.entries, func(e entry) bool { return !staticEntry(root, name, e) })
}

// staticEntry reports whether a file or directory of the source name is static.
func staticEntry(root, name string, e entry) bool {
	path, err := filepath.EvalSymlinks(filepath.Join(root, e.path))
	if err != nil {
		return false
	}
	if inside, err := filepath.Rel(root, path); err != nil || !filepath.IsLocal(inside) {
		return false // it can change without a commit
	}

	below, _ := filepath.Rel(name, e.path) // the walk has joined the two
	isVariables := slices.ContainsFunc(strings.Split(below, "/"), func(part string) bool { return part == "group_vars" || part == "host_vars" })
	if e.mode.IsDir() || isVariables {
		return true
	}

	const executable fs.FileMode = 0o111
	if !e.mode.IsRegular() || e.mode&executable != 0 {
		return false
	}
	data, err := source.Read(nil, path, maxStaticFile)
	return err == nil && staticFile(e.path, data)
}

// staticFile reports whether a file is known not to configure an inventory plugin.
func staticFile(name string, data []byte) bool {
	data = bytes.TrimPrefix(data, []byte(source.BOM))
	if yaml.IsEncrypted(bytes.TrimSpace(data)) || source.Wide(data) || !utf8.Valid(data) {
		return false
	}

	document, err := yaml.Load(data, yaml.Options{File: name})
	if err != nil {
		// INI and TOML files are seldom valid YAML, and cannot name a plugin.
		return !slices.Contains([]string{".yml", ".yaml", ".json", ".config"}, filepath.Ext(name))
	}
	mapping, ok := document.(*value.Dict)
	return !ok || !mapping.Has("plugin")
}
