package store

import (
	"context"
)

// A source identifies a project together with its repository and branch, or its directory.

// ProjectCommit returns the commit that all servers run, or "".
func (r Reader) ProjectCommit(ctx context.Context, source string) (commit string, err error) {
	err = r.q.QueryRowContext(ctx, "SELECT coalesce((SELECT commit_id FROM project_commits WHERE source = $1), '')", source).Scan(&commit)
	return commit, err
}

// SetProjectCommit stores the commit that all servers run.
func (t *Tx) SetProjectCommit(ctx context.Context, source, commit string) error {
	_, err := t.SQL.ExecContext(ctx, `INSERT INTO project_commits (source, commit_id) VALUES ($1, $2)
		ON CONFLICT (source) DO UPDATE SET commit_id = excluded.commit_id`, source, commit)
	return err
}

// ProjectFile returns the last valid volant.yml, or nil.
func (r Reader) ProjectFile(ctx context.Context, source string) (content []byte, err error) {
	err = r.q.QueryRowContext(ctx, "SELECT (SELECT content FROM project_files WHERE source = $1)", source).Scan(&content)
	return content, err
}

// SetProjectFile stores a valid volant.yml.
func (t *Tx) SetProjectFile(ctx context.Context, source string, content []byte) error {
	_, err := t.SQL.ExecContext(ctx, `INSERT INTO project_files (source, content) VALUES ($1, $2)
		ON CONFLICT (source) DO UPDATE SET content = excluded.content`, source, content)
	return err
}
