package store

import (
	"context"
)

// A source identifies a project together with its repository and branch, or its directory.

// ProjectCommit returns the commit that all servers run, or "".
func (r Reader) ProjectCommit(ctx context.Context, source string) (string, error) {
	return selectValue[string](ctx, r, "SELECT commit_id FROM project_commits WHERE source = $1", source)
}

// SetProjectCommit stores the commit that all servers run.
func (tx *Tx) SetProjectCommit(ctx context.Context, source, commit string) error {
	return tx.execute(ctx, `INSERT INTO project_commits (source, commit_id) VALUES ($1, $2)
		ON CONFLICT (source) DO UPDATE SET commit_id = excluded.commit_id`, source, commit)
}

// ProjectFile returns the last valid volant.yml, or nil.
func (r Reader) ProjectFile(ctx context.Context, source string) ([]byte, error) {
	return selectValue[[]byte](ctx, r, "SELECT content FROM project_files WHERE source = $1", source)
}

// SetProjectFile stores a valid volant.yml.
func (tx *Tx) SetProjectFile(ctx context.Context, source string, content []byte) error {
	return tx.execute(ctx, `INSERT INTO project_files (source, content) VALUES ($1, $2)
		ON CONFLICT (source) DO UPDATE SET content = excluded.content`, source, content)
}
