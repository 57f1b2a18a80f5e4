package projects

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
func (m *Manager) source(project string) string {
	p := m.Settings.Projects[project]
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q", project, p.Git, p.Branch)))
}

// sharedCommit is the commit that the servers run; "" if none has said so.
func (m *Manager) sharedCommit(ctx context.Context, project string) (commit string, err error) {
	if !m.DB.Shared() || m.Settings.Projects[project].Git == "" {
		return "", nil
	}
	err = m.DB.Read().QueryRowContext(ctx, "SELECT commit_id FROM project_commits WHERE source = $1", m.source(project)).Scan(&commit)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return commit, err
}

// Behind tells whether this server has another commit than the others.
func (m *Manager) Behind(ctx context.Context, project string) (bool, error) {
	shared, err := m.sharedCommit(ctx, project)
	return shared != "" && shared != m.Commit(project), err
}

// shareCommit moves the servers from the commit that they had before a fetch to a new one. Of
// several servers that try, one succeeds, and that one asks for the jobs that follow a push.
func (m *Manager) shareCommit(ctx context.Context, project, from, to string) (moved bool, err error) {
	if !m.DB.Shared() {
		return true, nil
	}
	err = m.DB.Write(ctx, func(tx *sql.Tx) (err error) {
		done, err := tx.ExecContext(ctx, `INSERT INTO project_commits (source, commit_id) VALUES ($1, $2)
			ON CONFLICT (source) DO UPDATE SET commit_id = excluded.commit_id WHERE project_commits.commit_id = $3`, m.source(project), to, from)
		if err != nil {
			return err
		}
		n, err := done.RowsAffected()
		moved = n > 0
		return err
	})
	if err == nil {
		m.DB.Notify(commitsTopic)
	}
	return moved, err
}

// followCommits fetches a project whenever this server is behind, until ctx ends.
func (m *Manager) followCommits(ctx context.Context, project string) {
	moved, stop := m.DB.Listen(commitsTopic)
	defer stop()
	for m.DB.Shared() {
		if behind, _ := m.Behind(ctx, project); behind { // the queue reports a database that fails
			if err := m.Sync(ctx, project); err != nil && !errors.Is(ctx.Err(), context.Canceled) {
				m.Log.Warn("A project cannot be brought up to date", "project", project, "error", err)
			}
			m.Changed()
		}
		select {
		case <-moved:
		case <-time.After(refetchEvery):
		case <-ctx.Done():
			return
		}
	}
}
