package playbook

import (
	"os"
	"path/filepath"

	"volant/internal/py/value"
)

// PeekHosts returns the host patterns of each play of a playbook that will not run, and of the
// playbooks that it imports. It renders no template, shows no warning, and omits what it cannot
// read.
func (l *Loader) PeekHosts(path string) [][]string {
	quiet := *l
	quiet.quiet = true
	return quiet.peekHosts(l.Dir, path, map[string]bool{})
}

func (l *Loader) peekHosts(dir, path string, seen map[string]bool) (patterns [][]string) {
	if inCollection, _, ok := l.Plugins.PlaybookPath(path); ok {
		path = inCollection
	} else if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || seen[path] { // reading a pipe could block
		return nil
	}
	seen[path] = true
	data, _, err := l.file(path)
	list, isList := data.(*value.List)
	if err != nil || !isList {
		return nil
	}

	for _, item := range list.Items {
		entry, ok := item.(*value.Dict)
		if !ok {
			continue
		}
		if key := importKey(entry); key != "" {
			patterns = append(patterns, l.peekHosts(filepath.Dir(path), value.Str(entry.Lookup(key)), seen)...)
		} else if hosts := entry.Lookup("hosts"); value.Truth(hosts) {
			patterns = append(patterns, TextList(hosts))
		}
	}
	return patterns
}
