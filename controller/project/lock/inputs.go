package lock

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"volant/internal/lazyregexp"
)

// UsualFiles are the requirements files of a project whose volant.yml names none.
var UsualFiles = []string{
	"requirements.yml", "requirements.yaml", "roles/requirements.yml", "roles/requirements.yaml",
	"collections/requirements.yml", "collections/requirements.yaml", "requirements.txt",
}

// definitionFiles are the names of ansible-builder's definition, and of its default list of system packages.
var definitionFiles = []string{"execution-environment.yml", "execution-environment.yaml", "bindep.txt"}

// Input is a file or directory of the project that the lock was made from.
type Input struct {
	File  string `yaml:"file"`
	Hash  string `yaml:"hash"`
	Added bool   `yaml:"added,omitempty"` // with --requirements
}

// projectFiles returns the requirements files that a project has now, apart from those they include.
func projectFiles(dir string) []string {
	present := func(names []string) []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !exists(filepath.Join(dir, name)) })
	}
	var jobs struct{ Requirements yaml.Node }
	text, _ := readText(filepath.Join(dir, "volant.yml")) // the server reports its errors
	if !bytes.Contains(text, []byte("requirements")) || yaml.Unmarshal(text, &jobs) != nil || jobs.Requirements.ShortTag() == "!!null" {
		return append(present(UsualFiles), present(definitionFiles)...)
	}
	var named []string
	for _, n := range append(jobs.Requirements.Content, &jobs.Requirements) {
		if n.Kind == yaml.ScalarNode && n.Value != "" {
			named = append(named, filepath.Clean(n.Value))
		}
	}
	return append(named, present(definitionFiles)...)
}

// inDir returns the path of a file that a project names.
func inDir(dir, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(dir, name)
}

// inputHash identifies an input. For text it ignores blank lines, comment lines and credentials.
func inputHash(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return treeHash(path, func(name string) bool {
			return slices.Contains([]string{".git", "__pycache__", Name}, filepath.Base(name))
		})
	}
	if slices.Contains([]string{".gz", ".tgz", ".tar", ".whl", ".zip"}, filepath.Ext(path)) {
		return fileHash(path)
	}
	text, err := readText(path)
	if err != nil {
		return "", err
	}
	return textHash(text), nil
}

func textHash(text []byte) string {
	var kept []byte
	for line := range strings.Lines(string(text)) {
		if trimmed := strings.TrimSpace(line); trimmed != "" && trimmed[0] != '#' {
			kept = append(kept, Redact(strings.TrimRight(line, " \t\n"))+"\n"...)
		}
	}
	return "sha256:" + sum(kept)
}

func fileHash(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close() //nolint:errcheck // only read
	digest := sha256.New()
	_, err = io.Copy(digest, f)
	return fmt.Sprintf("sha256:%x", digest.Sum(nil)), err
}

// treeHash identifies the files below a directory by name, content, link target and whether they
// are executable. skip gets names relative to the directory.
func treeHash(dir string, skip func(name string) bool) (string, error) {
	digest := sha256.New()
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && skip(name):
			return fs.SkipDir
		case entry.IsDir() || skip(name):
			return nil
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		kind, read := "file", fileHash
		switch {
		case info.Mode()&fs.ModeSymlink != 0:
			kind, read = "link", os.Readlink
		case !info.Mode().IsRegular():
			return fmt.Errorf("%s is not a regular file", name)
		case info.Mode()&0o100 != 0:
			kind = "program"
		}
		content, err := read(filepath.Join(dir, name))
		fmt.Fprintf(digest, "%s %x %x\n", kind, name, content)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("reading %s: %w", dir, err)
	}
	return fmt.Sprintf("sha256:%x", digest.Sum(nil)), nil
}

// staleness returns an error if the project's files are not the inputs of the lock at path.
func staleness(path string, inputs []Input) error {
	dir := filepath.Dir(path)
	stale := func(name, how string) error {
		return fmt.Errorf("%s is out of date, because %s %s; run `volant lock`", Name, name, how)
	}
	for _, in := range inputs {
		hash, err := inputHash(inDir(dir, in.File))
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return stale(in.File, "was removed")
		case err != nil:
			return err
		case hash != in.Hash:
			return stale(in.File, "has changed")
		}
	}
	for _, name := range projectFiles(dir) {
		if !slices.ContainsFunc(inputs, func(in Input) bool { return in.File == name }) {
			return stale(name, "is new")
		}
	}
	return nil
}

// Changed returns an error if the project's requirements have changed since the lock was written.
func (f *File) Changed() error { return staleness(f.Path, f.Inputs) }

// Stale returns an error if the requirements have changed, or the lock was edited.
func (f *File) Stale() error { return cmp.Or(f.edited, f.Changed()) }

// addedFiles returns the inputs that were named with --requirements and still exist.
func (f *File) addedFiles() (names []string) {
	for _, in := range f.Inputs {
		if in.Added && exists(inDir(filepath.Dir(f.Path), in.File)) {
			names = append(names, in.File)
		}
	}
	return names
}

var (
	webLogin    = lazyregexp.New(`(?i)\b((?:https?|ftp)://)[^/\s]*@`)
	urlPassword = lazyregexp.New(`(://[^/\s:@]*):[^/\s]*@`)
	secretQuery = lazyregexp.New(`(?i)([?&][\w.-]*(?:token|key|sig|secret|pass|auth|credential)[\w.-]*=)[^&#,\s"']*`)
	anyURL      = lazyregexp.New(`[a-z]+://[^\s"']+`)
)

// Redact removes the credentials from the URLs in a text.
func Redact(text string) string {
	if !strings.Contains(text, "://") || !strings.ContainsAny(text, "@?") {
		return text
	}
	text = webLogin.ReplaceAllString(text, "$1")
	text = urlPassword.ReplaceAllString(text, "$1@")
	return secretQuery.ReplaceAllString(text, "${1}REDACTED")
}

// credentials is the URLs in a project's files that have credentials.
type credentials []string

func (c *credentials) collect(text []byte) {
	for _, url := range anyURL.FindAllString(string(text), -1) {
		if Redact(url) != url {
			*c = append(*c, url)
		}
	}
}

// restore returns a redacted source with the credentials that the project has for it.
func (c credentials) restore(source string) string {
	address, fragment, _ := strings.Cut(source, "#")
	for _, url := range c {
		rest, ok := strings.CutPrefix(Redact(url), address)
		if ok && address != "" && (rest == "" || strings.Contains("@#,;}]", rest[:1])) {
			return strings.TrimSuffix(strings.TrimSuffix(url, rest)+"#"+fragment, "#")
		}
	}
	return source
}
