package settings

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"volant/internal/fileid"
	"volant/internal/source"
)

// Watcher notices changes of the file. It compares what the name leads to, so it also follows
// renames and swapped symbolic links.
type Watcher struct {
	Dir      string
	seen     fileid.ID
	checks   int // that have seen it
	reported bool
}

// maxWriterChecks bounds the wait for a writer, because NFS may always report one.
const maxWriterChecks = 60

// Check returns the content once for each version of the file: when it is unchanged since the
// previous call, and no process is known to have it open for writing.
func (w *Watcher) Check() (text []byte, changed bool, err error) {
	path := filepath.Join(w.Dir, Name)
	version := func() fileid.ID {
		st, _ := os.Stat(path) // a missing file is a version, too
		return fileid.Of(st).Key()
	}
	if now := version(); now != w.seen {
		w.seen, w.checks, w.reported = now, 0, false
		return nil, false, nil
	}
	if w.checks++; w.reported || w.checks < maxWriterChecks && hasWriter(path) {
		return nil, false, nil
	}
	text, err = ReadFile(w.Dir)
	w.reported = version() == w.seen
	return text, w.reported, err
}

// CheckComplete refuses a file that is valid, but has probably been emptied or cut short.
// confirmed means that an administrator has requested the reload.
func (s *Settings) CheckComplete(next *Settings, confirmed bool) error {
	before, text := s.text, next.text
	if blank(text) && !blank(before) {
		return errors.New(Name + " is missing or empty; write {} to use the defaults")
	}
	if confirmed || bytes.HasSuffix(source.UTF8(text), []byte("\n")) && !bytes.HasPrefix(before, text) {
		return nil
	}
	for name, p := range next.Projects {
		if p.User == "" && s.Projects[name].User != "" {
			return fmt.Errorf("%s looks truncated, which would run the project %s as the server's user; send SIGHUP to apply it", Name, name)
		}
	}
	restricted := next.Policy().Restricted
	for name := range s.Policy().Restricted {
		// Without any access, roles decide who sees the runs of a removed project.
		if p, stays := next.Projects[name]; stays && p.Access == nil || len(restricted) == 0 {
			return fmt.Errorf("%s looks truncated, which would remove access from the project %s; send SIGHUP to apply it", Name, name)
		}
	}
	return nil
}

// blank reports whether a file has nothing but comments.
func blank(text []byte) bool {
	for line := range strings.Lines(string(source.UTF8(text))) {
		if line = strings.TrimSpace(line); line != "" && line != "---" && line[0] != '#' {
			return false
		}
	}
	return true
}
