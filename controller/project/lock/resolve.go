package lock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/compat"
)

// Request says how to make or update a lock.
type Request struct {
	Options
	Dir        string       // of the project
	Installed  Installation // entries that Old lacks start from it
	Old        *File        // its pins are kept where the requirements allow; may be nil
	Added      []string     // requirements files besides the usual ones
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

	lock      *File // as far as it is resolved
	installed installedCopies
	reasons   map[entryKey]string // why an installed version could not be kept
}

// Resolve returns the lock for a project's requirements.
func Resolve(ctx context.Context, request *Request) (*File, error) {
	f := &File{Format: format, Path: filepath.Join(request.Dir, Name)}
	old := request.kept()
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
	r := &resolver{tools: t, request: request, old: old, trees: map[string]string{}, lock: f, reasons: map[entryKey]string{}}
	r.installed = request.Installed.scan(t.packageDirs(ctx, request.Installed))
	if err := r.checkUpgrades(slices.Collect(maps.Keys(r.installed))); err != nil {
		return nil, err
	}
	t.slow = &progress{out: t.Progress}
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
	if err := r.checkUpgrades(f.keys()); err != nil {
		return nil, err
	}
	r.compareWithInstalled(f)
	return f, nil
}

// kept returns the old lock without the entries that are upgraded.
func (r *Request) kept() *File {
	old := *cmp.Or(r.Old, &File{})
	for kind, entries := range map[string]*[]Entry{kindCollection: &old.Collections, kindRole: &old.Roles, kindPackage: &old.Packages} {
		*entries = slices.DeleteFunc(slices.Clone(*entries), func(e Entry) bool { return r.upgrades(kind, e.Name) })
	}
	return &old
}

// keys identifies all entries.
func (f *File) keys() (keys []entryKey) {
	for _, s := range f.Sections() {
		for _, e := range s.Entries {
			keys = append(keys, entryKey{s.Kind, e.Name})
		}
	}
	return keys
}

// checkUpgrades refuses to upgrade a name that neither the old lock nor known has.
func (r *resolver) checkUpgrades(known []entryKey) error {
	known = append(known, cmp.Or(r.request.Old, &File{}).keys()...)
	for _, given := range r.request.Upgrade {
		if !slices.ContainsFunc(known, func(key entryKey) bool { return refersTo(given, key.kind, key.name) }) {
			return fmt.Errorf("%s has no collection, role or Python package %q", Name, given)
		}
	}
	return nil
}

// contentRoot returns the root below which roles and collections are resolved.
func (r *resolver) contentRoot() string { return filepath.Join(r.temp, "content") }

// core resolves the project's own Python requirements, which select ansible-core.
func (r *resolver) core(ctx context.Context, f *File) error {
	candidates := []string{r.request.Core}
	namesCore := len(r.project.coreRequirements()) > 0
	for _, b := range slices.Backward(compat.All()) {
		if namesCore && !r.request.CoreRequired && b.String() != r.request.Core {
			candidates = append(candidates, b.String())
		}
	}
	r.report("Resolving Python packages")
	var first error // that is not just the wrong series
	var untried []string
	excluded := false
	for _, version := range candidates {
		if err := r.createVenv(ctx, filepath.Join(r.temp, "venv"), compat.Named(version).Pythons()); err != nil {
			untried = append(untried, fmt.Sprintf("ansible-core %s: %s", version, err))
			continue
		}
		err := r.packages(ctx, f, version, nil)
		switch {
		case err == nil, !strings.Contains(err.Error(), "ansible"): // another series would fail in the same way
			return err
		case namesCore && excludesCore(err, version):
			excluded = true
		case version == r.request.Core || !strings.Contains(err.Error(), "found for "+coreLine(version)): // an index may lack a series
			first = cmp.Or(first, err)
		}
	}
	switch {
	case ctx.Err() != nil, first != nil:
		return cmp.Or(ctx.Err(), first)
	case excluded || len(untried) == 0:
		return r.noCoreError(untried)
	}
	return errors.New(untried[0])
}

// galaxy is that of tools. It also locks distlib when ansible-galaxy asks for it, because every
// build needs it for a collection whose galaxy.yml has a manifest.
func (r *resolver) galaxy(ctx context.Context, root, kind string, entries []Entry, options ...string) error {
	const distlib = "distlib"
	err := r.tools.galaxy(ctx, root, kind, entries, options...)
	if err == nil || !strings.Contains(err.Error(), `"`+distlib+`"`) {
		return err
	}
	r.project.python.Lines = append(r.project.python.Lines, distlib)
	if err := r.packages(ctx, r.lock, r.lock.Core, nil); err != nil {
		return fmt.Errorf("ansible-galaxy needs %s for a collection with a manifest in its galaxy.yml: %w", distlib, err)
	}
	needed, _ := find(r.lock.Packages, distlib)
	if err := r.installPackages(ctx, []Entry{needed}); err != nil {
		return err
	}
	return r.tools.galaxy(ctx, root, kind, entries, options...)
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
	r.report("Resolving the Python packages of the collections")
	if err := r.packages(ctx, f, f.Core, supported); err != nil {
		return r.withOrigins(ctx, f, err)
	}
	return nil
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
