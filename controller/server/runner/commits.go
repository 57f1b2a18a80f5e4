package runner

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// Each server fetches a project from git by itself. The database names the commit that all of
// them should have. A server with another one fetches, and starts no run of the project meanwhile.

const (
	commitsTopic = "commits"
	// refetchEvery is how often a server tries to get the commit of the others.
	refetchEvery = 30 * time.Second
)

// source names a project's row. The address of the repository may have a password.
func (r *Runner) source(project string) string {
	p := r.Settings.Projects[project]
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q", project, p.Git, p.Branch)))
}

// sharedCommit is the commit that the servers run; "" if none has said so.
func (r *Runner) sharedCommit(ctx context.Context, project string) (commit string, err error) {
	if !r.DB.Shared() || r.Settings.Projects[project].Git == "" {
		return "", nil
	}
	err = r.DB.Read().QueryRowContext(ctx, "SELECT commit_id FROM project_commits WHERE source = $1", r.source(project)).Scan(&commit)
	return commit, ignoring(err, sql.ErrNoRows)
}

// behind tells whether this server has another commit than the others.
func (r *Runner) behind(ctx context.Context, project string) (bool, error) {
	shared, err := r.sharedCommit(ctx, project)
	return shared != "" && shared != r.commit(project), err
}

// shareCommit moves the servers from the commit that they had before a fetch to a new one. Of
// several servers that try, one succeeds, and that one asks for the jobs that follow a push.
func (r *Runner) shareCommit(ctx context.Context, project, from, to string) (moved bool, err error) {
	if !r.DB.Shared() {
		return true, nil
	}
	err = r.DB.Write(ctx, func(tx *sql.Tx) (err error) {
		moved, err = update(ctx, tx, `INSERT INTO project_commits (source, commit_id) VALUES ($1, $2)
			ON CONFLICT (source) DO UPDATE SET commit_id = excluded.commit_id WHERE project_commits.commit_id = $3`, r.source(project), to, from)
		return err
	})
	if err == nil {
		r.DB.Notify(commitsTopic)
	}
	return moved, err
}

// followCommits fetches a project whenever this server is behind, until ctx ends.
func (r *Runner) followCommits(ctx context.Context, project string) {
	moved, stop := r.DB.Listen(commitsTopic)
	defer stop()
	for r.DB.Shared() {
		if behind, _ := r.behind(ctx, project); behind { // the queue reports a database that fails
			if err := r.Fetch(ctx, project); err != nil && !errors.Is(ctx.Err(), context.Canceled) {
				r.Log.Warn("A project cannot be brought up to date", "project", project, "error", err)
			}
			r.History.Changes.Add()
		}
		select {
		case <-moved:
		case <-time.After(refetchEvery):
		case <-ctx.Done():
			return
		}
	}
}
