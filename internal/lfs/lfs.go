// Package lfs recognizes the pointers that git leaves in place of large files when it checks out a
// repository without Git LFS. It needs neither git nor a repository.
package lfs

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

const (
	// MaxPointer is the size of the largest pointer, in bytes.
	MaxPointer = 1024
	// maxEntries bounds the work of Find.
	maxEntries = 100_000

	// Signature is how a pointer starts.
	Signature = "version https://git-lfs.github.com/spec/v1"
)

// Error reports a pointer in place of a file.
type Error struct{ Path string }

func (e *Error) Error() string {
	return fmt.Sprintf("%s is a Git LFS pointer in place of the file's content; install git-lfs and fetch the file again", e.Path)
}

func isPointer(content []byte) bool {
	return len(content) <= MaxPointer && bytes.HasPrefix(content, []byte(Signature)) && bytes.Contains(content, []byte("\noid sha256:"))
}

// IsPointer reports whether a regular file has the content of a pointer.
func IsPointer(path string) bool {
	return isPointer(readSmall(path, MaxPointer))
}

// readSmall returns the content of a regular file, or nil if it is larger than limit or unreadable.
func readSmall(path string, limit int64) []byte {
	st, err := os.Stat(path)
	if err != nil || !st.Mode().IsRegular() || st.Size() > limit {
		return nil
	}
	content, _ := os.ReadFile(path) // whoever needs the file reports the error
	return content
}

// Check returns an Error if content is a pointer, and a .gitattributes assigns its file to Git LFS.
// Any other file is meant to have that content, as an example in a manual is.
func Check(path string, content []byte) error {
	if !isPointer(content) {
		return nil
	}
	target, err := resolve(path)
	if err == nil && rulesFor(filepath.Dir(target)).track(target) {
		return &Error{Path: path}
	}
	return nil
}

// CheckFile is Check for a file that has not been read.
func CheckFile(path string) error { return Check(path, readSmall(path, MaxPointer)) }

// Find returns an Error for the first file below dir for which Check has one, with a path relative
// to dir. It follows no links, and leaves out the directories in skip.
func Find(dir string, skip ...string) error {
	root, err := resolve(dir)
	if err != nil {
		return nil //nolint:nilerr // a missing directory has no pointers
	}
	s := &search{skip: map[string]bool{}}
	for _, path := range skip {
		s.skip[filepath.Join(root, path)] = true
	}
	if found := s.visit(root, rulesFor(root)); found != "" {
		return &Error{Path: strings.TrimPrefix(found, root+"/")}
	}
	return nil
}

func resolve(path string) (string, error) {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(absolute)
}

type search struct {
	skip    map[string]bool
	entries int
}

// visit returns the first pointer below dir, or "".
func (s *search) visit(dir string, inForce rules) string {
	entries, _ := os.ReadDir(dir) // a run cannot read more of it either
	s.entries += len(entries)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		switch {
		case e.Type().IsRegular() && inForce.track(path) && IsPointer(path):
			return path
		case s.enters(path, e):
			if found := s.visit(path, inForce.with(path)); found != "" {
				return found
			}
		}
	}
	return ""
}

func (s *search) enters(path string, e fs.DirEntry) bool {
	return e.IsDir() && e.Name() != ".git" && !s.skip[path] && s.entries < maxEntries
}
