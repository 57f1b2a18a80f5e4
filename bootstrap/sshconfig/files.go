package sshconfig

import (
	"io"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/internal/fileid"
)

const (
	maxFile  = 4 << 20 // bytes of a file
	maxDepth = 16      // of Include, as ssh's
	maxFiles = 1000    // that one question may read
)

// statement is a line of a file.
type statement struct {
	number  int // from 1
	keyword string
	rest    string   // after the keyword
	hosts   []string // the patterns of a Host line; nil if they do not parse
}

// Files holds ssh_config files, and reads one again when it has changed. Its
// zero value is ready; it is safe for concurrent use.
type Files struct {
	mu     sync.Mutex // guards loaded
	loaded map[string]*loadedFile
}

type loadedFile struct {
	id         fileid.ID
	statements []statement
}

// seen maps paths to their state when a file was read. The zero ID stands for a missing file.
type seen map[string]fileid.ID

// unchanged reports whether all paths are unchanged.
func (s seen) unchanged() bool {
	for path, was := range s {
		if fileid.Stat(path) != was {
			return false
		}
	}
	return true
}

// load reads a file and records its state in s.
func (f *Files) load(path string, s seen) ([]statement, error) {
	st, err := os.Stat(path)
	id := fileid.Of(st).Key()
	s[path] = id
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if l := f.loaded[path]; l != nil && l.id == id {
		return l.statements, nil
	}
	r, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }()
	text, err := io.ReadAll(io.LimitReader(r, maxFile))
	if err != nil {
		return nil, err
	}
	l := &loadedFile{id: id}
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		if keyword, rest := splitKeyword(line); keyword != "" {
			st := statement{number: number, keyword: keyword, rest: rest}
			if keyword == "host" {
				st.hosts, _ = splitWords(rest) // hostBlock reports the error
			}
			l.statements = append(l.statements, st)
		}
	}
	if f.loaded == nil {
		f.loaded = map[string]*loadedFile{}
	}
	f.loaded[path] = l
	return l.statements, nil
}

// included returns the files that an Include pattern matches, and records the searched directories in s.
func (*Files) included(pattern string, s seen) []string {
	dir := pattern
	for strings.ContainsAny(dir, "*?[") {
		dir = filepath.Dir(dir)
		s[dir] = fileid.Stat(dir).Key()
		matches, _ := filepath.Glob(dir) // a bad pattern matches nothing
		for _, m := range matches {
			s[m] = fileid.Stat(m).Key()
		}
	}
	found, err := filepath.Glob(pattern)
	if err != nil {
		return nil
	}
	if len(found) == 0 && dir == pattern {
		s[pattern] = fileid.ID{}
	}
	return slices.DeleteFunc(found, func(f string) bool { // as glob(3): a wildcard matches no leading dot
		return strings.HasPrefix(filepath.Base(f), ".") && !strings.HasPrefix(filepath.Base(pattern), ".")
	})
}

// homeOf is the home directory of another user, "" if there is none.
func homeOf(name string) string {
	u, err := user.Lookup(name)
	if err != nil {
		return ""
	}
	return u.HomeDir
}
