package projects

import (
	"path/filepath"
	"sync"

	"volant/controller/server/setup/jobs"
)

// maxEarlierCommits bounds the commits of a project that stay parsed besides the current one.
const maxEarlierCommits = 8

// earlierCommits has valid commits that were read while one content was current. The release of a
// converging job is usually such a commit, and each survey needs it. The zero value is ready.
type earlierCommits struct {
	mu       sync.Mutex
	current  *Project
	byCommit map[string]*Project
}

// readEarlier is readCommit, but parses a commit only once while its checkout exists.
func (s *state) readEarlier(current *Project, commit string) *Project {
	e := &s.earlier
	e.mu.Lock()
	defer e.mu.Unlock()
	p := e.byCommit[commit]
	if p != nil && e.current == current && s.user.Exists(filepath.Join(p.Path, jobs.Name)) {
		return p
	}

	if e.current != current || len(e.byCommit) >= maxEarlierCommits {
		e.current, e.byCommit = current, map[string]*Project{}
	}
	if p = s.readCommit(commit); len(p.Errors) == 0 {
		e.byCommit[commit] = p
	}
	return p
}
