package decide

import (
	"path"
	"slices"
	"strings"
)

// NewPlugins returns the plugins that only the present content loads. Their names are in lower
// case, and lack the prefix and suffix of their files: ha_archive.so becomes archive.
func NewPlugins(old, now []byte) []string {
	before := plugins(old)
	return slices.DeleteFunc(plugins(now), func(name string) bool { return slices.Contains(before, name) })
}

func plugins(content []byte) (names []string) {
	const minName, maxNames = 4, 100
	for _, fields := range ruleLines(content) {
		if !IsPluginOption(fields[0]) {
			continue
		}
		for _, word := range Words([]byte(strings.ToLower(strings.Join(fields[1:], " ")))) {
			name := strings.TrimSuffix(path.Base(word), ".so")
			name = strings.TrimPrefix(strings.TrimPrefix(name, "ha_"), "auth_")
			if len(name) >= minName {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names[:min(len(names), maxNames)]
}
