package plan

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/internal/py/value"
)

// Project is where a project is, which differs between checkouts and controllers.
type Project struct {
	Dir      string   // the working directory
	RealDir  string   // Dir without symbolic links; may be ""
	Checkout string   // the repository around Dir; may be ""
	Roots    []string // the directories in which roles and collections are installed
	// Environment has the directories of a lock's environment, the innermost first. They may be inside Dir.
	Environment []string
}

// installed begins the name of a file in one of Project.Roots or Project.Environment.
const installed = "(installed)/"

func below(dir, path string) (string, bool) {
	rest, ok := strings.CutPrefix(path, dir+"/")
	return rest, ok && dir != ""
}

// Name is the name of a file in every checkout, wherever roles and collections are installed.
func (p Project) Name(path string) string {
	for _, dir := range p.Environment {
		if rest, ok := below(dir, path); ok {
			return installed + rest
		}
	}
	for _, dir := range []string{p.Dir, p.RealDir} {
		if rest, ok := below(dir, path); ok {
			return rest
		}
	}
	for _, root := range p.Roots {
		if rest, ok := below(root, path); ok {
			return installed + rest
		}
	}
	if _, ok := below(p.Checkout, path); ok {
		if rel, err := filepath.Rel(p.Dir, path); err == nil {
			return rel
		}
	}
	return path
}

// locate is the inverse of Name.
func (p Project) locate(name string) string {
	if rest, ok := strings.CutPrefix(name, installed); ok {
		for _, root := range slices.Concat(p.Environment, p.Roots) {
			if _, err := os.Stat(filepath.Join(root, rest)); err == nil {
				return filepath.Join(root, rest)
			}
		}
	}
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(p.Dir, name)
}

// portable removes the directories of the project from a text.
func (p Project) portable(text []byte) []byte {
	for _, dirs := range [][]string{p.Environment, {p.Dir, p.RealDir}, p.Roots, {p.Checkout}} {
		for _, dir := range dirs {
			if len(dir) > 1 && bytes.Contains(text, []byte(dir)) {
				text = bytes.ReplaceAll(text, []byte(dir), []byte("\x00"))
			}
		}
	}
	return text
}

// place is where something is written.
func (p Project) place(pos value.Pos) string {
	return fmt.Sprintf("%s:%d:%d", p.Name(pos.File), pos.Line, pos.Column)
}
