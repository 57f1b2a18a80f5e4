package projects

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/capped"
	"volant/internal/forge"
)

const (
	maxCachedCommits = 10000
	// commitsTimeout bounds git, for which a page waits.
	commitsTimeout = 2 * time.Second
	// commitBatch commits fit into maxOutput.
	commitBatch = 50
)

// commitCache holds the subjects and authors of a project's commits.
type commitCache struct {
	mu      sync.Mutex
	byHash  *simplelru.LRU[string, cachedCommit]
	origin  string    // the remote of a directory project
	expires time.Time // of origin and the missing commits
}

type cachedCommit struct {
	subject, author string
	missingUntil    time.Time // zero if the repository has the commit
}

// Commits describes commits of a project by hash. Those that its repository lacks have only a hash,
// and a link if the project has a forge. The caller checks the permissions.
func (m *Manager) Commits(ctx context.Context, project string, hashes ...string) map[string]model.Commit {
	s := m.state(project)
	c := &s.commits
	c.mu.Lock()
	defer c.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commitsTimeout) // others share the result
	defer cancel()
	if c.byHash == nil {
		c.byHash, _ = simplelru.NewLRU[string, cachedCommit](maxCachedCommits, nil) // the size is positive
	}
	now := m.Now()
	if now.After(c.expires) {
		c.expires = now.Add(time.Minute)
		if s.Path != "" {
			c.origin = strings.TrimSpace(s.readGit(ctx, "config", "--get", "remote.origin.url"))
		}
	}
	pattern, out := cmp.Or(string(s.CommitURL), forge.Pattern(cmp.Or(s.Git, c.origin))), map[string]model.Commit{}
	var wanted []string
	for _, hash := range hashes {
		known, ok := c.byHash.Get(hash)
		out[hash] = model.Commit{Hash: hash, Subject: known.subject, Author: known.author, URL: forge.Link(pattern, hash)}
		expired := !known.missingUntil.IsZero() && now.After(known.missingUntil)
		if (!ok || expired) && forge.IsHash(hash) {
			wanted = append(wanted, hash)
			c.byHash.Add(hash, cachedCommit{missingUntil: c.expires})
		}
	}
	for batch := range slices.Chunk(wanted, commitBatch) {
		args := append([]string{"log", "--no-walk", "--ignore-missing", "--no-show-signature", record.CommitFormat}, batch...)
		for line := range strings.Lines(s.readGit(ctx, append(args, "--")...)) {
			hash, author, subject := record.ParseCommit(line)
			c.byHash.Add(hash, cachedCommit{subject: subject, author: author})
			if commit, ok := out[hash]; ok {
				commit.Subject, commit.Author = subject, author
				out[hash] = commit
			}
		}
	}
	return out
}

// readGit returns the output of a git command that reads the project's repository, or "" if it fails.
func (w *workspace) readGit(ctx context.Context, args ...string) string {
	if w.Path == "" && w.Git == "" || w.userErr != nil {
		return ""
	}
	cmd := w.command(ctx, "git", append([]string{"-C", cmp.Or(w.Path, filepath.Join(w.directory(), mirror))}, args...)...)
	out := capped.Tail{Max: maxOutput}
	cmd.Dir, cmd.Env, cmd.Stdout = "/", append(w.environ(), "GIT_NO_LAZY_FETCH=1", "GIT_ALLOW_PROTOCOL=none"), &out
	if cmd.Run() != nil {
		return ""
	}
	return out.String()
}

// DescribeRuns sets the subject, author and link of the commits of runs. What a record lacks comes
// from the repository of the run's project, if the caller may see that project.
func (m *Manager) DescribeRuns(ctx context.Context, runs ...*model.Run) {
	byProject := map[string][]*model.Run{}
	for _, r := range runs {
		r.CommitURL = forge.Link(forge.Pattern(r.Repository), r.Commit)
		if r.Commit != "" {
			if project := m.projectOf(r); project != "" && model.PermissionsFrom(ctx).SeesProject(project) {
				byProject[project] = append(byProject[project], r)
			}
		}
	}
	for project, runs := range byProject {
		var hashes []string
		for _, r := range runs {
			hashes = append(hashes, r.Commit)
		}
		commits := m.Commits(ctx, project, hashes...)
		for _, r := range runs {
			c := commits[r.Commit]
			r.Subject, r.Author, r.CommitURL = cmp.Or(r.Subject, c.Subject), cmp.Or(r.Author, c.Author), cmp.Or(c.URL, r.CommitURL)
		}
	}
}

// projectOf returns the project that the job of a run names or in whose directory it ran, or "".
func (m *Manager) projectOf(r *model.Run) string {
	all := m.Settings.Current().Projects
	name, _, _ := strings.Cut(r.Job, "/")
	if _, ok := all[name]; ok && (r.Sender == "" || r.Repository == "") {
		return name
	}
	for name, p := range all {
		if p.Path != "" && r.Sender == "" && filepath.Clean(p.Path) == r.Directory {
			return name
		}
	}
	return ""
}
