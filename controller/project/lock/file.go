// Package lock writes and reads volant.lock, and builds the environment that it describes.
// pip and ansible-galaxy resolve versions and download; this package pins and verifies their results.
package lock

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/compat"
	"volant/controller/project/usererr"
	"volant/controller/project/yamlfile"
	"volant/internal/lazyregexp"
	"volant/internal/plural"
	"volant/internal/source"
)

// Name is the name of the lock file.
const Name = "volant.lock"

const (
	format      = 1
	maxFileSize = 8 << 20
	header      = "# Written by `volant lock`. Commit this file, and do not edit it.\n"
	corePackage = "ansible-core"
)

// Types of sources. An entry without a type comes from a Galaxy server or a Python package index.
const (
	typeGit  = "git"
	typeHg   = "hg"
	typeURL  = "url"
	typePath = "path"
)

// File is the content of a lock file.
type File struct {
	Format      int      `yaml:"format"`
	Core        string   `yaml:"ansible_core"`
	Python      []string `yaml:"python,flow"` // the versions that all packages support
	Inputs      []Input  `yaml:"inputs,omitempty"`
	Collections []Entry  `yaml:"collections,omitempty"`
	Roles       []Entry  `yaml:"roles,omitempty"`
	System      []string `yaml:"system_packages,omitempty"` // lines in bindep's format
	Packages    []Entry  `yaml:"python_packages"`
	Checksum    string   `yaml:"checksum,omitempty"` // of the other lines

	Path   string `yaml:"-"`
	Digest string `yaml:"-"`
	edited error  // set if Checksum is wrong: the entries may not fit the inputs or each other

	// Resolve compares the new entries with what is installed.
	Kept     map[string]int `yaml:"-"` // how many are the same, by kind
	Replaced []Replacement  `yaml:"-"`
}

// Entry is a collection, a role or a Python package. Before it is resolved, Version may be a range.
type Entry struct {
	Name         string            `yaml:"name"`
	Version      string            `yaml:"version,omitempty"`
	Type         string            `yaml:"type,omitempty"`
	Source       string            `yaml:"source,omitempty"` // without credentials
	Ref          string            `yaml:"ref,omitempty"`    // the requested branch, tag or commit
	Commit       string            `yaml:"commit,omitempty"`
	Marker       string            `yaml:"marker,omitempty"` // where a Python package is needed
	Hash         string            `yaml:"hash,omitempty"`   // of the installed files
	Hashes       []string          `yaml:"hashes,omitempty"` // of a Python package's archives
	Dependencies map[string]string `yaml:"dependencies,omitempty"`

	ForCore bool `yaml:"-"` // ansible-core needs this package; known only after resolution

	line       int      // in the lock file
	signatures []string // that a requirement of a collection names
}

// SetPosition implements yamlfile.Placed.
func (e *Entry) SetPosition(line, _ int) { e.line = line }

// Pin returns the version of an entry, with its commit if it has one.
func (e Entry) Pin() string {
	if e.Commit != "" {
		return strings.TrimSpace(fmt.Sprintf("%s (%.12s)", cmp.Or(e.Version, e.Ref), e.Commit))
	}
	return cmp.Or(e.Version, fmt.Sprintf("(%.19s)", e.Hash))
}

// find returns the entry with a name.
func find(entries []Entry, name string) (Entry, bool) {
	i := slices.IndexFunc(entries, func(e Entry) bool { return e.Name == name })
	if i < 0 {
		return Entry{}, false
	}
	return entries[i], true
}

// Find returns the lock file of the project that dir belongs to, or "". Inside a git checkout it
// also searches the parents of dir.
func Find(dir string) (string, error) {
	found := ""
	for at := dir; ; at = filepath.Dir(at) {
		if found == "" && exists(filepath.Join(at, Name)) {
			found = at
		}
		if found == dir || exists(filepath.Join(at, ".git")) {
			break
		}
		if at == filepath.Dir(at) {
			return "", nil
		}
	}
	if found == "" {
		return "", nil
	}
	if err := CheckDirectory(found); err != nil {
		return "", err
	}
	return filepath.Join(found, Name), nil
}

// CheckDirectory refuses a directory that everyone can write to, because a lock selects code that runs.
func CheckDirectory(dir string) error {
	if info, err := os.Stat(dir); err == nil && info.Mode().Perm()&0o002 != 0 {
		return fmt.Errorf("a %s in %s cannot be trusted, because every user can write there; run `chmod o-w %[2]s`", Name, dir)
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// readText reads a regular file as UTF-8 with LF line endings.
func readText(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxFileSize {
		return nil, fmt.Errorf("%s is not a regular file of at most %d MB", path, maxFileSize>>20)
	}
	text, err := os.ReadFile(path)
	return bytes.ReplaceAll(source.UTF8(text), []byte("\r\n"), []byte("\n")), err
}

func sum(text []byte) string {
	digest := sha256.Sum256(text)
	return hex.EncodeToString(digest[:])
}

// Digest identifies the content of a lock file, whatever its line endings. It does not parse it.
func Digest(path string) (string, error) {
	text, err := readText(path)
	if err != nil {
		return "", err
	}
	return sum(text), nil
}

// Bytes returns the text of the lock file.
func (f *File) Bytes() ([]byte, error) {
	text := bytes.NewBufferString(header)
	encoder := yaml.NewEncoder(text)
	encoder.SetIndent(2)
	content := *f
	content.Checksum = ""
	err := errors.Join(encoder.Encode(&content), encoder.Close())
	fmt.Fprintf(text, "checksum: %s\n", checksum(text.Bytes()))
	return text.Bytes(), err
}

// checksum returns the hash of a lock's text without comments, blank lines and the checksum itself.
func checksum(text []byte) string {
	before, _, _ := bytes.Cut(text, []byte("\nchecksum:"))
	return textHash(before)
}

var (
	conflictMarker = lazyregexp.New(`(?m)^(<{7}|\|{7}|={7}|>{7})`)
	laterFormat    = lazyregexp.New(`(?m)^format: *([2-9]|\d\d+) *$`)
	hashForm       = lazyregexp.New(`^sha256:[0-9a-f]{64}$`)
	commitForm     = lazyregexp.New(`^([0-9a-f]{40}|[0-9a-f]{64})$`)
	collectionName = lazyregexp.New(`^[A-Za-z_]\w*\.[A-Za-z_]\w*$`)
	packageName    = lazyregexp.New(`^[a-z0-9][a-z0-9-]*$`)
	versionForm    = lazyregexp.New(`^\w[\w.+!-]*$`)
	markerForm     = lazyregexp.New(`^[\w ."=()]*$`)
	pythonForm     = lazyregexp.New(`^3\.\d\d$`)
)

// Read reads and validates a lock file. Errors name the line.
func Read(path string) (*File, error) {
	text, err := readText(path)
	if err != nil {
		return nil, err
	}
	return parse(path, text)
}

func parse(path string, text []byte) (*File, error) {
	f := &File{Path: path, Digest: sum(text)}
	lineAt := func(offset int) int { return 1 + bytes.Count(text[:max(offset, 0)], []byte("\n")) }
	if at := conflictMarker.Regexp().FindIndex(text); at != nil {
		return nil, f.errorAt(lineAt(at[0]), "the file has a merge conflict; resolve those of the requirements files, and run `volant lock --merge`")
	}
	if at := laterFormat.Regexp().FindIndex(text); at != nil {
		return nil, f.errorAt(lineAt(at[0]), "a later release of Volant wrote this format; upgrade Volant")
	}
	reader := yamlfile.File{Path: path, Noun: "key"}
	reader.Read(text, f)
	if mistake, ok := errors.AsType[*usererr.Error](errors.Join(reader.Mistakes()...)); ok {
		return nil, f.damaged(mistake.Pos.Line, strings.TrimSuffix(mistake.Msg, "."))
	}
	if key, problem := f.headerProblem(); problem != "" {
		return nil, f.damaged(lineAt(bytes.Index(text, []byte("\n"+key+":"))+1), problem)
	}
	for _, s := range f.Sections() {
		seen := map[string]int{}
		for _, e := range s.Entries {
			problem := e.problem(s.Kind)
			if seen[e.Name] != 0 {
				problem = fmt.Sprintf("is already listed on line %d", seen[e.Name])
			}
			if problem != "" {
				return nil, f.damaged(e.line, fmt.Sprintf("the %s %q %s", s.Kind, e.Name, problem))
			}
			seen[e.Name] = e.line
		}
	}
	if f.Checksum != checksum(text) {
		line := lineAt(bytes.Index(text, []byte("\nchecksum:")) + 1)
		f.edited = f.errorAt(line, "the hash of the file differs from its checksum, so it was edited or merged by hand; run `volant lock`")
	}
	return f, nil
}

// Kinds of entries.
const (
	kindCollection = "collection"
	kindRole       = "role"
	kindPackage    = "Python package"
)

// Section is the entries of one kind.
type Section struct {
	Kind    string
	Entries []Entry
}

// Sections returns the collections, the roles and the Python packages.
func (f *File) Sections() []Section {
	return []Section{{kindCollection, f.Collections}, {kindRole, f.Roles}, {kindPackage, f.Packages}}
}

// Summary counts the entries.
func (f *File) Summary() string {
	return fmt.Sprintf("%s, %s and %s", plural.Count(len(f.Collections), kindCollection), plural.Count(len(f.Roles), kindRole), plural.Count(len(f.Packages), kindPackage))
}

func (f *File) errorAt(line int, format string, args ...any) error {
	return fmt.Errorf("%s:%d: %s", f.Path, max(line, 1), fmt.Sprintf(format, args...))
}

func (f *File) damaged(line int, problem string) error {
	return f.errorAt(line, "%s; restore the file from version control and run `volant lock`", problem)
}

// headerProblem checks what is not an entry.
func (f *File) headerProblem() (key, problem string) {
	core, _ := find(f.Packages, corePackage)
	switch {
	case f.Format != format:
		return "format", fmt.Sprintf("format must be %d", format)
	case f.Core == "" || f.Core != core.Version:
		return "ansible_core", "ansible_core must be the version of the Python package ansible-core"
	case !compat.Comparable(f.Core):
		return "ansible_core", "this release of Volant does not support ansible-core " + f.Core
	case len(f.Python) == 0 || slices.ContainsFunc(f.Python, func(v string) bool { return !pythonForm.MatchString(v) }):
		return "python", "python must be a list of versions such as 3.12"
	case slices.ContainsFunc(f.Inputs, func(in Input) bool { return in.File == "" || !hashForm.MatchString(in.Hash) }):
		return "inputs", "each input must have a file and a hash"
	}
	return "", ""
}

// problem describes why an entry cannot be installed, or returns "".
func (e Entry) problem(kind string) string {
	hashes := []string{e.Hash}
	if kind == kindPackage {
		hashes = e.Hashes
	}
	switch {
	case kind == kindCollection && !collectionName.MatchString(e.Name), kind == kindPackage && !packageName.MatchString(e.Name),
		!filepath.IsLocal(e.Name), e.Name == ".":
		return "has an invalid name"
	case !slices.Contains([]string{"", typeGit, typeHg, typeURL, typePath}, e.Type):
		return "has an unknown type"
	case e.Type != "" && e.Source == "", strings.HasPrefix(e.Source, "-"), strings.ContainsAny(e.Source, "\r\n"):
		return "has no valid source"
	case e.Type == "" && kind != kindRole && !versionForm.MatchString(e.Version):
		return "has no exact version"
	case e.Type == typeGit && !commitForm.MatchString(e.Commit):
		return "has no valid commit"
	case !markerForm.MatchString(e.Marker):
		return "has an invalid marker"
	case len(hashes) == 0 && e.Type != typeGit, slices.ContainsFunc(hashes, func(h string) bool { return !hashForm.MatchString(h) }):
		return "has no valid hash"
	}
	return ""
}
