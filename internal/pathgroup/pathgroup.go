// Package pathgroup summarizes a long list of absolute paths by their directories.
package pathgroup

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// Group is one path, or several that are Path itself or below it.
type Group struct {
	Path  string
	Count int
}

// maxParts is how many groups a directory has before they become one.
const maxParts = 5

// Of returns groups that cover all paths, in the order of their names. Up to limit paths stay separate.
// Directories that many programs share, such as /etc, only group the paths that no subdirectory does.
func Of(paths []string, limit int) []Group {
	paths = slices.Compact(slices.Sorted(slices.Values(paths)))
	if len(paths) <= limit {
		groups := make([]Group, len(paths))
		for i, p := range paths {
			groups[i] = Group{p, 1}
		}
		return groups
	}
	return below("/", paths, limit)
}

// below groups paths that are dir or below it.
func below(dir string, paths []string, limit int) (groups []Group) {
	prefix, children := strings.TrimSuffix(dir, "/")+"/", map[string][]string{}
	for _, p := range paths {
		rest, inside := strings.CutPrefix(p, prefix)
		name, _, _ := strings.Cut(rest, "/")
		if !inside || name == "" || len(paths) == 1 {
			groups = append(groups, Group{p, 1})
		} else {
			children[prefix+name] = append(children[prefix+name], p)
		}
	}
	for _, child := range slices.Sorted(maps.Keys(children)) {
		groups = append(groups, below(child, children[child], limit)...)
	}
	if !shared(dir) && len(groups) > maxParts {
		return []Group{{dir, len(paths)}}
	}
	if dir == "/" && len(groups) <= 10*limit {
		return groups
	}
	larger := slices.DeleteFunc(slices.Clone(groups), func(g Group) bool { return g.Count == 1 })
	if singles := len(groups) - len(larger); singles > max(limit, maxParts) {
		return slices.Insert(larger, 0, Group{dir, singles})
	}
	return groups
}

func shared(dir string) bool {
	return slices.Contains([]string{"/", "/usr", "/usr/local", "/var"}, path.Dir(dir))
}
