package lock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// This file builds a lock with a version of Python that it was not resolved for. That happens only
// if the user selects it, or the machine has no other.

// packagesFor returns the packages for a version of Python. The lock's markers name only its own
// versions, so another one gets the packages of the closest earlier version.
func (f *File) packagesFor(python string) []Entry {
	closest := f.Python[0]
	for _, version := range f.Python {
		if version <= python { // all have the form 3.NN
			closest = max(closest, version)
		}
	}
	term := func(version string) string { return fmt.Sprintf("python_version == %q", version) }
	packages := slices.Clone(f.Packages)
	for i, e := range packages {
		packages[i].Marker = strings.ReplaceAll(e.Marker, term(closest), term(python))
	}
	return packages
}

// checkRequirements fails unless the environment in dir has what the project and its collections
// require, with their markers evaluated for its Python.
func (f *File) checkRequirements(ctx context.Context, t *tools, dir string) error {
	wanted := &requirements{exclude: t.project.exclude}
	if f.Changed() == nil { // or they are not what was locked, which commands report
		wanted.python.Lines = slices.Clone(t.project.python.Lines)
		for _, e := range f.Collections {
			if err := wanted.addCollection(e.Name, installPath(dir, kindCollection, e.Name)); err != nil {
				return err
			}
		}
	}
	lines := []string{corePackage}
	for _, line := range wanted.python.Lines {
		if requiredName(line) != "" {
			lines = append(lines, withoutURL(line))
		}
	}
	file, err := t.tempFile(".txt", []byte(strings.Join(lines, "\n")))
	if err != nil {
		return err
	}
	out, err := t.python(ctx, runPip, "install", "--isolated", "--dry-run", "--no-index", "--requirement", file)
	if _, missing, found := strings.Cut(out, "Would install "); found { // from the machine's find-links
		err = errors.New("missing: " + strings.TrimSpace(missing))
	}
	if err != nil {
		return fmt.Errorf("%s is for Python %s, and lacks packages that Python %s needs. Install one of those versions, "+
			"or run `volant lock` with this one: %w", f.Path, strings.Join(f.Python, ", "), t.pythonVersion, err)
	}
	return nil
}

// withoutURL turns the requirement "NAME @ URL ; MARKER" into "NAME ; MARKER".
func withoutURL(line string) string {
	name, rest, _ := strings.Cut(line, "@")
	if _, marker, found := strings.Cut(rest, "; "); found {
		return name + "; " + marker
	}
	return name
}
