package template

import (
	"os"
	"slices"
	"strings"

	"volant/internal/py"
)

// globFiles returns the regular files that a Python glob pattern names, sorted. As in Python, the
// paths are not cleaned.
func globFiles(pattern string) []string {
	files := slices.DeleteFunc(glob(pattern), func(path string) bool {
		info, err := os.Stat(path)
		return err != nil || !info.Mode().IsRegular()
	})
	slices.Sort(files)
	return files
}

func hasWildcard(pattern string) bool { return strings.ContainsAny(pattern, "*?[") }

// glob expands the wildcards of a pattern. The parts without one are kept, whether they exist or
// not.
func glob(pattern string) []string {
	if !hasWildcard(pattern) {
		return []string{pattern}
	}
	dirPattern, name := splitPath(pattern)
	var paths []string
	for _, dir := range glob(dirPattern) {
		if !hasWildcard(name) {
			paths = append(paths, py.Join(dir, name))
			continue
		}
		entries, _ := os.ReadDir(py.Join(dir, ".")) // Python, too, skips what it cannot list
		for _, entry := range entries {
			hidden := strings.HasPrefix(entry.Name(), ".") && !strings.HasPrefix(name, ".")
			if !hidden && py.Fnmatch(name, entry.Name()) {
				paths = append(paths, py.Join(dir, entry.Name()))
			}
		}
	}
	return paths
}
