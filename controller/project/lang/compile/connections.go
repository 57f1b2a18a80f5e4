package compile

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/controller/project/config"
	"volant/controller/project/lang/yaml"
	"volant/internal/fileio"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// ConnectionPlugins finds the connection plugins in Python of a project and its collections. It is
// safe for concurrent use.
type ConnectionPlugins struct {
	Have *Have

	replaced sync.Map // connectionSearch -> bool
}

// connectionSearch has the number of directories with plugins, since a role may add one.
type connectionSearch struct {
	name string
	dirs int
}

// Replaces reports whether the project, or a directory of the configuration, has a plugin that
// ansible-core would load for the name.
func (c *ConnectionPlugins) Replaces(name string) bool {
	name = strings.TrimPrefix(name, "ansible.legacy.")
	if strings.Contains(name, ".") {
		return false
	}
	search := connectionSearch{name, len(c.Have.Catalog.dirsWithPlugins())}
	if found, ok := c.replaced.Load(search); ok {
		return found.(bool)
	}
	hasPlugin := func(dir string) bool { return isFile(filepath.Join(dir, name+".py")) }
	found := slices.ContainsFunc(c.Have.Configured["connection"], hasPlugin) || c.Have.projectPlugin("connection", name) != ""
	c.replaced.Store(search, found)
	return found
}

var documentation = lazyregexp.New(`(?ms)^DOCUMENTATION\s*=\s*r?(?:"""(.*?)"""|'''(.*?)''')`)

// Options returns the names and sources of the options that a collection's plugin documents. It
// returns none if the documentation cannot be read. ok is false if the plugin is not installed.
func (c *ConnectionPlugins) Options(name string) (options []config.Setting, ok bool) {
	dot := strings.LastIndexByte(name, '.')
	dir := c.Have.Catalog.collection(name[:max(dot, 0)])
	file := filepath.Join(dir, "plugins", "connection", name[dot+1:]+".py")
	if dir == "" || !c.Have.Python || !isFile(file) {
		return nil, false
	}
	var source bytes.Buffer
	if fileio.CopyFile(&source, file, maxPlugin) != nil {
		return nil, true
	}
	match := documentation.FindStringSubmatch(source.String())
	if match == nil {
		return nil, true
	}
	doc, _ := yaml.LoadYAML([]byte(match[1]+match[2]), yaml.Options{})
	documented, isMapping := entryOf(doc, "options").(*value.Dict)
	if !isMapping {
		return nil, true
	}
	for option, sources := range documented.All() {
		s := config.Setting{Name: value.Str(option)}
		for _, source := range listOf(sources, "vars") {
			s.Vars = append(s.Vars, value.Str(entryOf(source, "name")))
		}
		for _, source := range listOf(sources, "env") {
			s.Env = append(s.Env, value.Str(entryOf(source, "name")))
		}
		for _, source := range listOf(sources, "ini") {
			s.Ini = append(s.Ini, config.Entry{Section: value.Str(entryOf(source, "section")), Key: value.Str(entryOf(source, "key"))})
		}
		options = append(options, s)
	}
	return options, true
}

// entryOf returns the value of a key, or nil if mapping is not a dict or lacks the key.
func entryOf(mapping any, key string) any {
	if d, ok := mapping.(*value.Dict); ok {
		return d.Lookup(key)
	}
	return nil
}

func listOf(mapping any, key string) []any {
	if l, ok := entryOf(mapping, key).(*value.List); ok {
		return l.Items
	}
	return nil
}
