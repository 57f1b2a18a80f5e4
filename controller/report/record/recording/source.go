package recording

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"volant/controller/report/record"
	"volant/internal/forge"
	"volant/internal/jobenv"
)

// source notes the commit of the project, where it is in a git repository. ref names it if no
// branch is checked out. combined is as in jobenv.CombinedCheckout.
func (c *Recording) source(dir, ref string, combined bool) {
	dir = cmp.Or(os.Getenv(jobenv.CopyOf), dir) // git would take the links around a copy for changes
	root := dir
	for ; ; root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, ".git")); err == nil {
			break
		}
		if root == filepath.Dir(root) {
			return
		}
	}
	c.head.Store(new(readHead(root)))
	if ref != "" {
		c.content.checkout = root
	}
	ctx, cancel := context.WithCancel(context.Background())
	status, done := make(chan struct{}), make(chan struct{})
	c.git, c.gitDone = func() { cancel(); <-done }, status
	git := func(args ...string) string {
		cmd := exec.CommandContext(ctx, "git", append([]string{"-c", "core.fsmonitor=false", "-C", dir}, args...)...)
		cmd.Env = append(os.Environ(), "GIT_OPTIONAL_LOCKS=0")
		out, err := cmd.Output()
		if err != nil {
			return ""
		}
		return string(out)
	}
	go func() { // ends with git, which end ends
		defer close(done)
		noted := sync.OnceFunc(func() { close(status) })
		defer noted()
		out := git("status", "--porcelain=v2", "--branch", "--untracked-files=no", "--ignore-submodules")
		if out == "" {
			return
		}
		s := parseStatus(out, ref)
		s.Dirty = s.Dirty && !combined
		c.r.Line(new(s))
		c.dirty.Store(s.Dirty)
		if forge.IsHash(s.Commit) {
			c.head.Store(new(s.Commit))
		}
		noted()
		if !forge.IsHash(s.Commit) { // the end of a run does not wait for the rest
			return
		}
		_, s.Author, s.Subject = record.ParseCommit(git("log", "-1", "--no-show-signature", record.CommitFormat, s.Commit, "--"))
		if s.Author != "" {
			s.Repository = forge.Repository(strings.TrimSpace(git("config", "--get", "remote.origin.url")))
			c.r.Line(&s)
		}
	}()
}

// parseStatus reads the output of git status --porcelain=v2 --branch.
func parseStatus(out, ref string) record.Source {
	s := record.Source{Branch: ref}
	for line := range strings.Lines(out) {
		line = strings.TrimSpace(line)
		if oid, ok := strings.CutPrefix(line, "# branch.oid "); ok {
			s.Commit = oid
		} else if name, ok := strings.CutPrefix(line, "# branch.head "); ok && name != "(detached)" {
			s.Branch = name
		} else if !strings.HasPrefix(line, "#") {
			s.Dirty = true
		}
	}
	return s
}
