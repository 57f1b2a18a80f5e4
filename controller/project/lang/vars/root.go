package vars

import (
	"strings"

	"volant/controller/project/lang/playbook"
)

// varsRoots are the directories whose group_vars and host_vars replace those beside the playbook,
// separated by NUL so that they can be compared. It is "" if none do.
type varsRoots string

// rootsOf applies the setting playbook_vars_root to a task, which may be nil. As in ansible-core,
// the setting does not apply to hostvars, nor to the keywords of a play.
func (s *Store) rootsOf(t *playbook.Task) varsRoots {
	if t == nil || (s.varsRoot != "bottom" && s.varsRoot != "all") {
		return ""
	}
	dirs := t.SearchPath()
	if s.varsRoot == "bottom" {
		dirs = dirs[:min(1, len(dirs))]
	}
	return varsRoots(strings.Join(dirs, "\x00"))
}

// dirs returns the directories to read, of which a later one takes precedence.
func (r varsRoots) dirs(basedir string) []string {
	switch {
	case r != "":
		return strings.Split(string(r), "\x00")
	case basedir != "":
		return []string{basedir}
	}
	return nil
}
