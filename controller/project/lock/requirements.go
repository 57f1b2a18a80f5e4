package lock

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

const maxEntries = 2000 // of each kind

// requirements is what a project asks for.
type requirements struct {
	dir         string
	files       []string // that were read, relative to dir
	pipFiles    []pipFile
	collections []Entry
	roles       []Entry
	python      pipRequirements
	places      map[string]string // FILE:LINE of each line of python
	system      []string
	exclude     exclusions
	credentials credentials
}

// exclusions are the requirements of collections that the project does without.
type exclusions struct {
	Python      []string
	System      []string
	Collections []string `yaml:"all_from_collections"`
}

// readProject reads a project's requirements files and the added ones.
func readProject(dir string, added []string) (*requirements, error) {
	r := &requirements{dir: dir}
	for _, name := range append(projectFiles(dir), added...) {
		read := r.galaxyFile
		switch base := strings.ToLower(filepath.Base(name)); {
		case strings.HasPrefix(base, "execution-environment."):
			read = r.definition
		case base == "bindep.txt":
			read = r.systemFile
		case strings.HasSuffix(base, ".txt"), strings.HasSuffix(base, ".in"):
			read = r.pipFile
		}
		if err := read(name); err != nil {
			if !slices.Contains(added, name) && !exists(inDir(dir, name)) { // only that file can name it
				err = fmt.Errorf("volant.yml: %w", err)
			}
			return r, err
		}
	}
	return r, nil
}

// read returns the text of a file, or nothing if it was read before.
func (r *requirements) read(name string) ([]byte, error) {
	name = filepath.Clean(name)
	if slices.Contains(r.files, name) {
		return nil, nil
	}
	r.files = append(r.files, name)
	return r.readAgain(name)
}

func (r *requirements) readAgain(name string) ([]byte, error) {
	text, err := readText(inDir(r.dir, name))
	r.credentials.collect(text)
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		err = failure.Err
	}
	if err != nil {
		return nil, &unreadableError{name, err}
	}
	return text, nil
}

// unreadableError says that a file cannot be read. It does not yet say which line names the file.
type unreadableError struct {
	name string
	err  error
}

func (e *unreadableError) Error() string { return fmt.Sprintf("cannot read %s: %s", e.name, e.err) }

// includedAt adds the place that names a file to the error that the file cannot be read. Errors in
// its content have their own place.
func includedAt(name string, line int, err error) error {
	if unreadable, ok := errors.AsType[*unreadableError](err); ok {
		return fmt.Errorf("%s:%d: %s", name, line, unreadable.Error())
	}
	return err
}

// readYAML returns the top node of a file. It is empty for an empty file.
func (r *requirements) readYAML(name string) (*yaml.Node, error) {
	text, err := r.read(name)
	if err != nil {
		return nil, err
	}
	return parseYAML(name, text)
}

func parseYAML(name string, text []byte) (*yaml.Node, error) {
	var doc yaml.Node
	err := yaml.Unmarshal(text, &doc)
	if at, ok := errors.AsType[*yaml.LoadError](err); ok {
		return nil, fmt.Errorf("%s:%d: invalid YAML: %s", name, max(at.Mark.Line, 1), at.Message)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if len(doc.Content) == 0 {
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}, nil
	}
	dropRepeatedKeys(&doc)
	return doc.Content[0], nil
}

// dropRepeatedKeys leaves only the last value of each key, which is the one that ansible-galaxy
// uses.
func dropRepeatedKeys(n *yaml.Node) {
	for _, child := range n.Content {
		dropRepeatedKeys(child)
	}
	if n.Kind != yaml.MappingNode {
		return
	}
	last := map[string]int{}
	for i := 0; i < len(n.Content); i += 2 {
		last[n.Content[i].Value] = i
	}
	var kept []*yaml.Node
	for i := 0; i+1 < len(n.Content); i += 2 {
		if last[n.Content[i].Value] == i {
			kept = append(kept, n.Content[i], n.Content[i+1])
		}
	}
	n.Content = kept
}

func (r *requirements) galaxyFile(name string) error {
	top, err := r.readYAML(name)
	if err != nil {
		return err
	}
	return r.galaxy(name, top)
}

// galaxy reads requirements in ansible-galaxy's format from a node of the named file.
func (r *requirements) galaxy(name string, top *yaml.Node) error {
	var lists struct {
		Roles, Collections []yaml.Node
		Other              map[string]yaml.Node `yaml:",inline"`
	}
	if top.Decode(&lists.Roles) != nil && (top.Decode(&lists) != nil || len(lists.Other) > 0) { // a list has only roles
		return fmt.Errorf("%s:%d: expected a list of roles, or the lists roles and collections", name, top.Line)
	}
	var invalid error // the first; GitSources also needs the entries after it
	for _, n := range lists.Roles {
		spec, ok := decodeRole(&n)
		if spec.Include != "" {
			invalid = cmp.Or(invalid, includedAt(name, n.Line, r.galaxyFile(spec.Include)))
			continue
		}
		e := spec.entry()
		if !ok || e.Source == "" || !filepath.IsLocal(e.Name) || e.Name == "." {
			invalid = cmp.Or(invalid, fmt.Errorf("%s:%d: a role needs a valid name or src", name, n.Line))
		}
		r.roles = append(r.roles, e)
	}
	for _, n := range lists.Collections {
		var spec collectionSpec
		ok := n.Decode(&spec.Name) == nil || n.Decode(&spec) == nil
		e := spec.entry()
		if !ok || e.Type == "" && !collectionName.MatchString(e.Name) || e.Type != "" && e.Source == "" {
			invalid = cmp.Or(invalid, fmt.Errorf("%s:%d: a collection needs a name such as community.general, or a source", name, n.Line))
		}
		r.collections = append(r.collections, e)
	}
	if max(len(r.roles), len(r.collections)) > maxEntries {
		return fmt.Errorf("%s: more than %d roles or collections are required", name, maxEntries)
	}
	return invalid
}

// roleSpec is a role in a requirements file, or a dependency of a role.
type roleSpec struct{ Name, Role, Src, Scm, Version, Include string }

func decodeRole(n *yaml.Node) (spec roleSpec, ok bool) {
	var line string
	if n.Decode(&line) != nil {
		err := n.Decode(&spec)
		return spec, err == nil
	}
	parts := append(strings.Split(strings.TrimSpace(line), ","), "", "") // SRC,VERSION,NAME
	return roleSpec{Src: parts[0], Version: parts[1], Name: parts[2]}, true
}

func (s roleSpec) entry() Entry {
	name := cmp.Or(s.Role, s.Name)
	src := cmp.Or(s.Src, name)
	if scm, address, ok := strings.Cut(src, "+"); ok && (scm == typeGit || scm == typeHg) {
		s.Scm, src = scm, address
	}
	archive := strings.HasSuffix(src, ".tar.gz")
	if strings.HasPrefix(src, "http") && strings.Contains(src, "github.com") && !archive {
		s.Scm = cmp.Or(s.Scm, typeGit)
	}
	e := Entry{Name: cmp.Or(name, src), Type: s.Scm, Source: Redact(src)}
	if strings.Contains(e.Name, "://") || strings.Contains(e.Name, "@") {
		address, _, _ := strings.Cut(e.Name, "?")
		e.Name = strings.TrimSuffix(strings.TrimSuffix(path.Base(address), ".git"), ".tar.gz")
	}
	switch {
	case e.Type != "":
		e.Ref = s.Version
	case strings.Contains(src, "://"):
		e.Type = typeURL
	case archive || strings.Contains(src, "/"):
		e.Type = typePath
	default:
		e.Version = s.Version
	}
	return e
}

// collectionSpec is a collection in a requirements file, or a dependency of a collection.
type collectionSpec struct {
	Name, Version, Type, Source string
	Signatures                  []string
}

// entry returns the requirement. One that is not from a Galaxy server has no name yet.
func (s collectionSpec) entry() Entry {
	address := Redact(cmp.Or(s.Source, s.Name))
	switch {
	case s.Type == "galaxy", s.Type == "" && collectionName.MatchString(s.Name):
		return Entry{Name: s.Name, Version: s.Version, Source: Redact(s.Source), signatures: s.Signatures}
	case s.Type == typeGit, strings.HasPrefix(address, "git+"), strings.HasPrefix(address, "git@"):
		address, ref, _ := strings.Cut(strings.TrimPrefix(address, "git+"), ",") // URL#DIRECTORY,REF
		return Entry{Type: typeGit, Source: address, Ref: cmp.Or(ref, strings.TrimPrefix(s.Version, "*"))}
	case strings.Contains(address, "://"):
		return Entry{Type: typeURL, Source: address}
	case s.Type == "" && !strings.ContainsAny(address, "/."):
		return Entry{}
	}
	return Entry{Type: typePath, Source: address}
}

// definition reads an execution-environment.yml. Each dependency is a file's name, or its content.
func (r *requirements) definition(name string) error {
	top, err := r.readYAML(name)
	if err != nil {
		return err
	}
	var file struct {
		Dependencies struct {
			Core struct {
				Pip yaml.Node `yaml:"package_pip"`
			} `yaml:"ansible_core"`
			Galaxy, Python, System yaml.Node
			Exclude                exclusions
		}
	}
	if err := top.Decode(&file); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	deps := file.Dependencies
	r.exclude.Python = append(r.exclude.Python, deps.Exclude.Python...)
	r.exclude.System = append(r.exclude.System, deps.Exclude.System...)
	r.exclude.Collections = append(r.exclude.Collections, deps.Exclude.Collections...)
	base := filepath.Dir(name)
	if strings.HasPrefix(name, "meta/") { // a collection's paths start at its root
		base = "."
	}
	isFile := func(n yaml.Node) bool {
		return n.ShortTag() == "!!str" && n.Value != "" && !strings.Contains(n.Value, "\n")
	}
	inline := func(n yaml.Node) (text string) {
		for _, item := range append(n.Content, &n) {
			if item.ShortTag() == "!!str" {
				text += item.Value + "\n"
			}
		}
		return text
	}
	var errs []error
	inlinePython := append(slices.Clone(deps.Python.Content), &deps.Python)
	if isFile(deps.Python) {
		inlinePython = nil
	}
	for _, item := range append([]*yaml.Node{&deps.Core.Pip}, inlinePython...) {
		first := item.Line
		if item.Style == yaml.LiteralStyle {
			first++
		}
		if item.ShortTag() == "!!str" {
			errs = append(errs, r.pipText(name, first, item.Value, &r.python.Lines))
		}
	}
	if isFile(deps.Python) {
		errs = append(errs, includedAt(name, deps.Python.Line, r.pipFile(inDir(base, deps.Python.Value))))
	}
	if isFile(deps.System) {
		errs = append(errs, includedAt(name, deps.System.Line, r.systemFile(inDir(base, deps.System.Value))))
	} else {
		r.systemText(inline(deps.System))
	}
	switch {
	case isFile(deps.Galaxy):
		err = includedAt(name, deps.Galaxy.Line, r.galaxyFile(inDir(base, deps.Galaxy.Value)))
	case deps.Galaxy.ShortTag() == "!!str":
		if top, err = parseYAML(name, []byte(deps.Galaxy.Value)); err == nil {
			err = r.galaxy(name, top)
		}
	case !deps.Galaxy.IsZero():
		err = r.galaxy(name, &deps.Galaxy)
	}
	return errors.Join(append(errs, err)...)
}

func (r *requirements) systemFile(name string) error {
	text, err := r.read(name)
	r.systemText(string(text))
	return err
}

func (r *requirements) systemText(text string) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		if words := strings.Fields(line); len(words) > 0 {
			r.system = append(r.system, strings.Join(words, " "))
		}
	}
}

// GitSource is a role or collection that ansible-galaxy clones.
type GitSource struct {
	URL     string // with its credentials
	Version string // a branch, a tag, a commit or HEAD
}

// GitSources returns the git sources of a requirements file, also if it has invalid entries.
func GitSources(projectDir, file string) (sources []GitSource) {
	r := &requirements{dir: projectDir}
	_ = r.galaxyFile(file) // ansible-galaxy reports it
	for _, e := range slices.Concat(r.roles, r.collections) {
		url, _, _ := strings.Cut(r.credentials.restore(e.Source), "#")
		if e.Type == typeGit && (strings.Contains(url, ":") || filepath.IsAbs(url)) { // not a part of the project
			sources = append(sources, GitSource{url, cmp.Or(e.Ref, "HEAD")})
		}
	}
	return sources
}
