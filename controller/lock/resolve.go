package lock

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/compat"
)

// Request says how to make or update a lock.
type Request struct {
	Options
	Dir        string   // of the project
	Old        *File    // its pins are kept where the requirements allow; may be nil
	Added      []string // requirements files besides the usual ones
	UpgradeAll bool
	Upgrade    []string // names whose pins are not kept
	// Core is a series or a release. Unless CoreRequired is set, the project's Python requirements
	// may select another series.
	Core         string
	CoreRequired bool
	Warn         func(text string)
}

// resolver makes one lock.
type resolver struct {
	*tools
	request *Request
	old     *File             // without the entries that are upgraded
	trees   map[string]string // for each collection whose files are present, the root that has them
}

// Resolve returns the lock for a project's requirements.
func Resolve(ctx context.Context, request *Request) (*File, error) {
	f := &File{Format: format, Path: filepath.Join(request.Dir, Name)}
	old, err := request.kept()
	if err != nil {
		return nil, err
	}
	added := append(old.addedFiles(), request.Added...)
	project, err := readProject(request.Dir, added)
	if err != nil {
		return nil, err
	}
	t, err := newTools(request.Options, project)
	if err != nil {
		return nil, err
	}
	defer t.close()
	r := &resolver{tools: t, request: request, old: old, trees: map[string]string{}}
	if err := r.core(ctx, f); err != nil {
		return nil, err
	}
	if len(project.collections)+len(project.roles) > 0 {
		if err := r.content(ctx, f); err != nil {
			return nil, err
		}
	}
	f.System = slices.Compact(slices.Sorted(slices.Values(project.system)))
	inputs := project.files
	for _, s := range f.Sections() {
		slices.SortFunc(s.Entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
		for _, e := range s.Entries {
			if problem := e.problem(s.Kind); problem != "" {
				return nil, fmt.Errorf("the %s %q cannot be locked: it %s", s.Kind, e.Name, problem)
			}
			if e.Type == typePath {
				inputs = append(inputs, filepath.Clean(e.Source))
			}
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(inputs))) {
		hash, err := inputHash(inDir(request.Dir, name))
		if err != nil {
			return nil, err
		}
		f.Inputs = append(f.Inputs, Input{File: name, Hash: hash, Added: slices.Contains(added, name)})
	}
	return f, nil
}

// kept returns the old lock without the entries that are upgraded.
func (r *Request) kept() (*File, error) {
	old := *cmp.Or(r.Old, &File{})
	unknown := slices.Clone(r.Upgrade)
	for _, entries := range []*[]Entry{&old.Collections, &old.Roles, &old.Packages} {
		*entries = slices.DeleteFunc(slices.Clone(*entries), func(e Entry) bool {
			named := func(name string) bool { return name == e.Name || entries == &old.Packages && normalize(name) == e.Name }
			unknown = slices.DeleteFunc(unknown, named)
			return r.UpgradeAll || slices.ContainsFunc(r.Upgrade, named)
		})
	}
	if len(unknown) > 0 {
		return nil, fmt.Errorf("%s has no collection, role or Python package %q", Name, unknown[0])
	}
	return &old, nil
}

// core resolves the project's own Python requirements, which select ansible-core.
func (r *resolver) core(ctx context.Context, f *File) error {
	candidates := []string{r.request.Core}
	namesCore := slices.ContainsFunc(slices.Concat(r.project.python.Lines, r.project.python.Constraints), func(line string) bool {
		return requiredName(line) == corePackage || requiredName(line) == "ansible"
	})
	for _, b := range slices.Backward(compat.All()) {
		if namesCore && !r.request.CoreRequired && b.String() != r.request.Core {
			candidates = append(candidates, b.String())
		}
	}
	r.report("Resolving Python packages")
	var first error
	for _, version := range candidates {
		err := r.createVenv(ctx, filepath.Join(r.temp, "venv"), compat.Named(version).Pythons())
		if err != nil {
			first = cmp.Or(first, fmt.Errorf("ansible-core %s: %w", version, err))
			continue
		}
		err = r.packages(ctx, f, version, nil)
		if err == nil {
			return nil
		}
		first = cmp.Or(first, err)
		if !strings.Contains(err.Error(), "ansible") { // another series would fail in the same way
			return err
		}
	}
	return first
}

// content resolves the collections and roles, and the Python packages that the collections need.
func (r *resolver) content(ctx context.Context, f *File) (err error) {
	if err := r.installPackages(ctx, f.corePackages()); err != nil {
		return err
	}
	if f.Roles, err = r.roles(ctx); err != nil {
		return err
	}
	if f.Collections, err = r.collections(ctx); err != nil || len(f.Collections) == 0 {
		return err
	}
	slices.SortFunc(f.Collections, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	supported := map[string]string{}
	for _, e := range f.Collections {
		dir := installPath(r.trees[e.Name], kindCollection, e.Name)
		if err := r.project.addCollection(e.Name, dir); err != nil {
			return err
		}
		var runtime struct {
			Requires string `yaml:"requires_ansible"`
		}
		_ = decodeFile(filepath.Join(dir, "meta", "runtime.yml"), &runtime) // it is optional
		supported[e.Name+" "+e.Pin()] = runtime.Requires
	}
	if err := r.packages(ctx, f, f.Core, supported); err != nil {
		return r.withOrigins(err)
	}
	return nil
}

// withOrigins adds the collections' requirements that an error of pip names.
func (r *resolver) withOrigins(err error) error {
	var origins []string
	for _, line := range r.project.python.Lines {
		if name := requiredName(line); name != "" && strings.Contains(line, originComment) && strings.Contains(normalize(err.Error()), name) {
			origins = append(origins, Redact(line))
		}
	}
	if len(origins) == 0 {
		return err
	}
	return fmt.Errorf("%w\nCollections require:\n  %s\nTo do without such a package, list it under dependencies.exclude.python in execution-environment.yml",
		err, strings.Join(origins, "\n  "))
}

// decodeFile reads a YAML or JSON file of installed content.
func decodeFile(path string, into any) error {
	text, err := readText(path)
	if err != nil {
		return err
	}
	top, err := parseYAML(path, text)
	if err != nil {
		return err
	}
	return top.Decode(into)
}
