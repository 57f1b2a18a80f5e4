package lock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/controller/project/compat"
	"volant/internal/lazyregexp"
)

// This file traces the errors of pip to the requirements that cause them.

// coreRequirements returns the project's lines that select ansible-core, with their places.
func (r *requirements) coreRequirements() (lines []string) {
	for _, line := range slices.Concat(r.python.Lines, r.python.Constraints) {
		if name := requiredName(line); name == corePackage || name == "ansible" {
			lines = append(lines, fmt.Sprintf("%s (%s)", Redact(line), r.places[line]))
		}
	}
	return lines
}

// excludesCore reports whether pip failed because the project does not allow a series or release.
func excludesCore(err error, core string) bool {
	text := err.Error()
	return strings.Contains(text, "The user requested "+coreLine(core)) || strings.Contains(text, "(constraint) "+supportedAnsible)
}

// noCoreError says that the project allows no ansible-core that can be locked. untried has the
// errors of the series for which there is no Python.
func (r *resolver) noCoreError(untried []string) error {
	required := strings.Join(r.project.coreRequirements(), " and ")
	if r.request.CoreRequired {
		return fmt.Errorf("--core %s conflicts with the project's requirement %s", r.request.Core, required)
	}
	text := fmt.Sprintf("the project requires %s, which allows no available release of the ansible-core that Volant supports, %s to %s",
		required, compat.All()[0], compat.Newest())
	if len(untried) > 0 {
		text += "\nThese series were not tried:\n  " + strings.Join(untried, "\n  ")
	}
	return errors.New(text)
}

// blamedPackage matches the places where an error of pip names a package as a cause.
var blamedPackage = lazyregexp.New(`(?m)(?:The user requested (?:\(constraint\) )?|found for |\(from |failed at the package )([\w.-]+)|^ +([\w.-]+)\S* \S+ depends on`)

// withOrigins adds the requirements of collections that cause an error of pip.
func (r *resolver) withOrigins(ctx context.Context, f *File, err error) error {
	var blamed, origins []string
	for _, m := range blamedPackage.FindAllStringSubmatch(err.Error(), -1) {
		blamed = append(blamed, normalize(m[1]+m[2]))
	}
	for _, line := range r.project.python.Lines {
		if strings.Contains(line, originComment) && slices.Contains(blamed, requiredName(line)) {
			origins = append(origins, line)
		}
	}
	if len(origins) == 0 {
		origins = r.failingCollection(ctx, f)
	}
	if len(origins) == 0 {
		return err
	}
	return fmt.Errorf("%w\nCollections require:\n  %s\nTo do without such a package, list it under dependencies.exclude.python in execution-environment.yml",
		err, Redact(strings.Join(origins, "\n  ")))
}

// failingCollection returns the requirements of the first collection that pip cannot resolve on
// their own. pip does not always say which requirement led it to a package.
func (r *resolver) failingCollection(ctx context.Context, f *File) []string {
	for _, e := range f.Collections {
		wanted := r.project.python
		wanted.Lines = slices.DeleteFunc(slices.Clone(wanted.Lines), func(line string) bool { return !strings.HasSuffix(line, originComment+e.Name) })
		if len(wanted.Lines) == 0 {
			continue
		}
		if _, err := r.askPip(ctx, pipQuestion{Wanted: wanted, Probe: true}); err != nil && ctx.Err() == nil {
			return wanted.Lines
		}
	}
	return nil
}
