package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
)

// goPackage has the fields of `go list -json` that decide whether a package's tests must run.
type goPackage struct {
	ImportPath                         string
	GoFiles, TestGoFiles, XTestGoFiles []string
	Imports, TestImports, XTestImports []string
}

// module maps the directories of this module to their packages.
type module map[string]goPackage

func loadModule() (module, error) {
	// With -e, a package that does not compile is listed, and go test reports its errors.
	cmd := exec.Command("go", "list", "-e", "-json=ImportPath,GoFiles,TestGoFiles,XTestGoFiles,Imports,TestImports,XTestImports", "./...")
	cmd.Stderr = os.Stderr
	listing, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("listing the packages: %w", err)
	}

	m := module{}
	for decoder := json.NewDecoder(bytes.NewReader(listing)); decoder.More(); {
		var p goPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("listing the packages: %w", err)
		}
		m[strings.TrimPrefix(p.ImportPath, "volant/")] = p
	}
	return m, nil
}

// owner returns the nearest package that contains a file, or "." if there is none.
func (m module) owner(file string) string {
	dir := path.Dir(file)
	for dir != "." && m[dir].ImportPath == "" {
		dir = path.Dir(dir)
	}
	return dir
}

// imported returns the packages of this module that a package or its tests import directly.
func (m module) imported(dir string) []string {
	p := m[dir]
	return ownPackages(slices.Concat(p.Imports, p.TestImports, p.XTestImports))
}

// linked returns the packages of this module that are in the test program of a package.
func (m module) linked(dir string) []string {
	linked := append(m.imported(dir), dir)
	for i := 0; i < len(linked); i++ {
		for _, next := range ownPackages(m[linked[i]].Imports) {
			if !slices.Contains(linked, next) {
				linked = append(linked, next)
			}
		}
	}
	return linked
}

func ownPackages(importPaths []string) []string {
	var dirs []string
	for _, importPath := range importPaths {
		if dir, ok := strings.CutPrefix(importPath, "volant/"); ok {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// runsPrograms reports whether the tests of a package, or their helper packages, may build or run
// programs of this repository. Go's cache does not know that such tests depend on that code.
func (m module) runsPrograms(dir string) (bool, error) {
	var files []string
	for _, name := range slices.Concat(m[dir].TestGoFiles, m[dir].XTestGoFiles) {
		files = append(files, path.Join(dir, name))
	}
	for _, linked := range m.linked(dir) {
		if slices.Contains(m[linked].Imports, "testing") {
			for _, name := range m[linked].GoFiles {
				files = append(files, path.Join(linked, name))
			}
		}
	}

	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			return false, err
		}
		for _, sign := range []string{"VOLANT_BIN", `"go", `, `"make", "-C"`, "../scripts/"} {
			if bytes.Contains(source, []byte(sign)) {
				return true, nil
			}
		}
	}
	return false, nil
}
