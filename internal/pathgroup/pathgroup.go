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

const (
	maxParts   = 5  // groups of a directory, before they become one
	maxSingles = 50 // separate paths of a shared directory, before they become one group
)

// Of returns groups that cover all paths, in the order of their names. Up to limit paths stay separate.
// Directories that many programs share, such as /etc, are named only for very many paths that no subdirectory groups.
func Of(paths []string, limit int) []Group {
	paths = slices.Compact(slices.Sorted(slices.Values(paths)))
	if len(paths) <= limit {
		groups := make([]Group, len(paths))
		for i, p := range paths {
			groups[i] = Group{p, 1}
		}
		return groups
	}
	return below("/", paths, maxParts)
}

// below groups paths that are dir or below it. Unless dir is shared, it returns at most parts groups.
func below(dir string, paths []string, parts int) (groups []Group) {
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
	childParts := maxParts
	if shared(dir) && len(children) > 2*maxParts {
		childParts = 1
	}
	for _, child := range slices.Sorted(maps.Keys(children)) {
		groups = append(groups, below(child, children[child], childParts)...)
	}
	if !shared(dir) && len(groups) > parts {
		return []Group{{dir, len(paths)}}
	}
	larger := slices.DeleteFunc(slices.Clone(groups), func(g Group) bool { return g.Count == 1 })
	singles := len(groups) - len(larger)
	if singles > maxSingles && (dir != "/" || len(children) > maxSingles) {
		return slices.Insert(larger, 0, Group{dir, singles})
	}
	return groups
}

func shared(dir string) bool {
	return slices.Contains([]string{"/", "/usr", "/usr/local", "/var"}, path.Dir(dir))
}
