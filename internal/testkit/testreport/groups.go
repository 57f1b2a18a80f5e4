package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// The groups of packages of make test. A package is in the first one that describes it.
const (
	groupChanged   = "changed"   // it has changed, or imports a package that has
	groupAffected  = "affected"  // its tests cover a change indirectly
	groupOmitted   = "omitted"   // it is slow, and no change concerns it
	groupPrograms  = "programs"  // its tests run programs of this repository
	groupUnchanged = "unchanged" // it may pass from Go's cache
)

// slowPackages maps each slow package to patterns of the paths that it tests without importing.
type slowPackages map[string][]string

// readSlowPackages reads a file in the format of scripts/slow.txt.
func readSlowPackages(file string) (slowPackages, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	slow := slowPackages{}
	for i, line := range strings.Split(string(data), "\n") {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		for _, pattern := range fields {
			if found, err := filepath.Glob(pattern); err != nil || len(found) == 0 {
				return nil, fmt.Errorf("%s:%d: %s matches no file or directory", file, i+1, pattern)
			}
		}
		slow[fields[0]] = append(slow[fields[0]], fields[1:]...)
	}
	return slow, nil
}

// changes describes how the tree differs from the last one that passed.
type changes struct {
	dependencies bool            // go.mod or go.sum has changed
	packages     map[string]bool // with any changed file
	code         map[string]bool // packages with a changed file that is not only for their tests
	files        []string        // other than Go tests
}

func newChanges(m module, files []string) changes {
	c := changes{packages: map[string]bool{}, code: map[string]bool{}}
	for _, file := range files {
		if file == "go.mod" || file == "go.sum" {
			c.dependencies = true
		}
		c.packages[m.owner(file)] = true
		if strings.HasSuffix(file, "_test.go") {
			continue
		}

		c.files = append(c.files, file)
		if !strings.Contains(file, "/testdata/") {
			c.code[m.owner(file)] = true
			c.code[path.Dir(file)] = true // differs from the owner if the package was deleted
		}
	}
	return c
}

func (c changes) hasCode(dir string) bool { return c.code[dir] }

// match reports whether a pattern matches a changed file or a directory above one.
func (c changes) match(pattern string) bool {
	for _, file := range c.files {
		for name := file; name != "."; name = path.Dir(name) {
			if matches, _ := path.Match(pattern, name); matches {
				return true
			}
		}
	}
	return false
}

func group(m module, slow slowPackages, c changes, dir string) (string, error) {
	if c.packages[dir] || slices.ContainsFunc(m.imported(dir), c.hasCode) {
		return groupChanged, nil
	}

	patterns, isSlow := slow[dir]
	linksChange := c.dependencies || slices.ContainsFunc(m.linked(dir), c.hasCode)
	if linksChange || slices.ContainsFunc(patterns, c.match) {
		return groupAffected, nil
	}
	if isSlow {
		return groupOmitted, nil
	}

	if runsPrograms, err := m.runsPrograms(dir); runsPrograms || err != nil {
		return groupPrograms, err
	}
	return groupUnchanged, nil
}

// printGroups reads the changed files, one on each line, and prints each package after its group.
func printGroups(in io.Reader, out io.Writer, slowFile string) error {
	slow, err := readSlowPackages(slowFile)
	if err != nil {
		return err
	}
	m, err := loadModule()
	if err != nil {
		return err
	}
	files, err := io.ReadAll(in)
	if err != nil {
		return err
	}

	c := newChanges(m, strings.Split(string(files), "\n"))
	for _, dir := range slices.Sorted(maps.Keys(m)) {
		name, err := group(m, slow, c, dir)
		if err != nil {
			return err
		}
		fmt.Fprintln(out, name, "./"+dir)
	}
	return nil
}
