package lock

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// manifest is the part of a collection's MANIFEST.json that resolution needs.
type manifest struct {
	Info struct {
		Namespace    string            `json:"namespace"`
		Name         string            `json:"name"`
		Version      string            `json:"version"`
		Dependencies map[string]string `json:"dependencies"`
	} `json:"collection_info"`
}

// collections pins the project's collections and their dependencies. ansible-galaxy keeps installed
// versions where it can, so each pin is presented to it as an installed collection with only a manifest.
func (r *resolver) collections(ctx context.Context) ([]Entry, error) {
	if len(r.project.collections) == 0 {
		return nil, nil
	}
	r.report("Resolving collections")
	wanted, pins, err := r.directCollections(ctx)
	if err != nil {
		return nil, err
	}
	for _, e := range r.old.Collections {
		_, direct := find(pins, e.Name)
		if e.Type == "" && !direct {
			w, _ := find(wanted, e.Name)
			e.Source = w.Source // another server must have the same content
			pins = append(pins, e)
		}
	}
	pins = append(pins, r.installedCollections(pins)...)
	for _, e := range pins {
		if err := writeManifest(installPath(r.contentRoot(), kindCollection, e.Name), e); err != nil {
			return nil, err
		}
	}
	return r.galaxyCollections(ctx, wanted, pins)
}

// galaxyCollections lets ansible-galaxy complete the pins. A pin without a hash is an installed
// collection: if it is chosen, it is downloaded, and the result is checked with what Galaxy has.
func (r *resolver) galaxyCollections(ctx context.Context, wanted, pins []Entry) ([]Entry, error) {
	root := r.contentRoot()
	preferred := slices.DeleteFunc(slices.Clone(pins), func(e Entry) bool { return e.Hash != "" })
	var extra []Entry
	for retried := false; ; {
		if err := r.galaxy(ctx, root, kindCollection, slices.Concat(wanted, extra)); err != nil {
			conflicting := conflictingCollections(err, preferred)
			if len(conflicting) == 0 {
				return nil, err
			}
			if err := removeCollections(root, conflicting); err != nil {
				return nil, err
			}
			pins, preferred = without(pins, conflicting), without(preferred, conflicting)
			continue
		}
		all, missing, err := r.closure(root, wanted, pins)
		if err != nil {
			return nil, err
		}
		installed := slices.DeleteFunc(slices.Clone(all), func(e Entry) bool { return e.Hash != "" })
		switch {
		case len(installed) > 0:
			if err := r.fetchInstalledCollections(ctx, root, installed); err != nil {
				return nil, err
			}
			pins = without(pins, installed)
			empty, err := r.emptyCollection(root)
			if err != nil {
				return nil, err
			}
			extra = []Entry{empty}
		case len(missing) == 0:
			return all, r.fetchKept(ctx, all)
		case retried:
			return nil, fmt.Errorf("ansible-galaxy did not install the collection %s", missing[0].Name)
		default: // ansible-galaxy ignores dependencies if all requirements are installed
			extra, retried = missing, true
		}
	}
}

// directCollections pins the collections that do not come from a Galaxy server. wanted has the
// requirements that are left to ansible-galaxy, which include the exact versions of those pins.
func (r *resolver) directCollections(ctx context.Context) (wanted, pins []Entry, err error) {
	queue := slices.Clone(r.project.collections)
	for i := 0; i < len(queue); i++ {
		w := queue[i]
		sameSource := func(e Entry) bool { return e.Type == w.Type && e.Source == w.Source && e.Ref == w.Ref }
		if w.Type == "" {
			wanted = append(wanted, w)
		}
		if w.Type == "" || slices.ContainsFunc(pins, sameSource) {
			continue
		}
		otherSource := func(e Entry) bool { return !sameSource(e) }
		found := slices.DeleteFunc(slices.Clone(r.old.Collections), otherSource)
		upgraded := r.request.Old != nil && len(found) < len(slices.DeleteFunc(slices.Clone(r.request.Old.Collections), otherSource))
		if len(found) == 0 || upgraded || w.Type == typePath {
			found, err = r.fetchSource(ctx, w)
			if err == nil && w.Type == typeGit {
				found, err = r.keepRepository(ctx, w, found)
			}
			if err != nil {
				return nil, nil, err
			}
		}
		for _, e := range found {
			if other, ok := find(pins, e.Name); ok {
				return nil, nil, fmt.Errorf("the collection %s is required from both %s %s and %s %s", e.Name, other.Source, other.Ref, e.Source, e.Ref)
			}
			pins = append(pins, e)
			wanted = append(wanted, Entry{Name: e.Name, Version: e.Version})
			queue = append(queue, e.dependencies()...)
		}
	}
	return wanted, pins, nil
}

func (e Entry) dependencies() (entries []Entry) {
	for _, name := range slices.Sorted(maps.Keys(e.Dependencies)) {
		entries = append(entries, collectionSpec{Name: name, Version: e.Dependencies[name]}.entry())
	}
	return entries
}

// fetchSource returns the collections that a repository, an archive or a directory has now.
func (r *resolver) fetchSource(ctx context.Context, source Entry) (entries []Entry, err error) {
	if source.Type == typeGit && source.Commit == "" {
		if source.Commit, err = r.commit(ctx, source); err != nil {
			return nil, err
		}
	}
	if source.Type == typePath {
		ignored, _ := r.run(ctx, nil, "git", "ls-files", "--others", "--ignored", "--exclude-standard", "--", source.Source, ":!*.pyc") // fails outside git
		if first, _, ok := strings.Cut(ignored, "\n"); ok {
			r.request.Warn(fmt.Sprintf("The hash of %s covers files that git ignores, such as %s. A clone cannot install it.", source.Source, first))
		}
	}
	root, err := os.MkdirTemp(r.temp, "source-")
	if err != nil {
		return nil, err
	}
	if err := r.galaxy(ctx, root, kindCollection, []Entry{source}, "--no-deps"); err != nil {
		return nil, err
	}
	for _, name := range installedNames(root, kindCollection) {
		source.Name = name
		e, err := r.pinCollection(root, source)
		if err != nil {
			return nil, err
		}
		entries = append(entries, e)
	}
	if len(entries) == 0 {
		return nil, fmt.Errorf("%s contains no collection", source.Source)
	}
	return entries, nil
}

// pinCollection completes the entry of an installed collection.
func (r *resolver) pinCollection(root string, e Entry) (Entry, error) {
	var m manifest
	text, err := readText(filepath.Join(installPath(root, kindCollection, e.Name), "MANIFEST.json"))
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	if err != nil {
		return e, fmt.Errorf("the collection %s: %w", e.Name, err)
	}
	e.Version, e.Dependencies = strings.TrimPrefix(m.Info.Version, "*"), map[string]string{}
	for name, version := range m.Info.Dependencies {
		r.project.credentials.collect([]byte(name))
		e.Dependencies[Redact(name)] = version
	}
	r.trees[e.Name] = root
	e.Hash, err = contentHash(root, kindCollection, e)
	return e, err
}

func writeManifest(dir string, e Entry) error {
	var m manifest
	m.Info.Namespace, m.Info.Name, _ = strings.Cut(e.Name, ".")
	m.Info.Version, m.Info.Dependencies = cmp.Or(e.Version, "*"), map[string]string{}
	for name, version := range e.Dependencies {
		if collectionName.MatchString(name) { // the others are pinned
			m.Info.Dependencies[name] = version
		}
	}
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "MANIFEST.json"), text, 0o600)
}

// closure returns the wanted collections and their dependencies, as ansible-galaxy left them below root.
func (r *resolver) closure(root string, wanted, pins []Entry) (all, missing []Entry, err error) {
	queue := slices.Clone(wanted)
	for i := 0; i < len(queue); i++ {
		w := queue[i]
		if _, seen := find(all, w.Name); seen || w.Type != "" {
			continue
		}
		e, pinned := find(pins, w.Name)
		switch {
		case exists(filepath.Join(installPath(root, kindCollection, w.Name), "FILES.json")): // it was downloaded
			if e, err = r.pinCollection(root, Entry{Name: w.Name, Source: w.Source}); err != nil {
				return nil, nil, err
			}
			if old, _ := find(r.old.Collections, e.Name); old.Type == "" && old.Version == e.Version && old.Hash != e.Hash {
				return nil, nil, r.old.verify(root, kindCollection, old)
			}
		case !pinned:
			missing = append(missing, w)
			continue
		case e.Hash == "":
			e.Source, e.signatures = w.Source, w.signatures
		}
		all = append(all, e)
		queue = append(queue, e.dependencies()...)
	}
	return all, missing, nil
}

// fetchKept downloads the collections whose pins were kept, for their own requirements.
func (r *resolver) fetchKept(ctx context.Context, all []Entry) error {
	root := filepath.Join(r.temp, "kept")
	kept := slices.DeleteFunc(slices.Clone(all), func(e Entry) bool { return r.trees[e.Name] != "" })
	for _, e := range kept {
		r.trees[e.Name] = root
	}
	if err := r.galaxy(ctx, root, kindCollection, kept, "--no-deps"); err != nil {
		return fmt.Errorf("%w\nIf a locked version was withdrawn, run `volant lock --upgrade NAME`", err)
	}
	return r.old.verify(root, kindCollection, kept...)
}
