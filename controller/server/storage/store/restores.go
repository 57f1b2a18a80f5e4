package store

import (
	"context"
	"database/sql"
	"time"

	"volant/controller/server/model"
)

// RestoreOf returns the latest restore of the database as it affects a job, or the zero value if
// there was none.
func (r Reader) RestoreOf(ctx context.Context, project, job string) (model.Restore, error) {
	restore, err := selectOne(ctx, r, func(rows *sql.Rows, restore *model.Restore) error {
		return rows.Scan(unixMillis{&restore.At}, &restore.Confirmed)
	}, "SELECT at, NOT EXISTS (SELECT 1 FROM unconfirmed_releases WHERE project = $1 AND job = $2) FROM restores", project, job)
	if restore == nil {
		return model.Restore{}, err
	}
	return *restore, err
}

// UnconfirmedReleases returns the jobs whose release awaits confirmation after a restore, as
// PROJECT/JOB.
func (r Reader) UnconfirmedReleases(ctx context.Context) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], "SELECT project || '/' || job FROM unconfirmed_releases ORDER BY 1")
}

// NoteRestore records that the database was restored. The release of every job that has had a
// request then awaits confirmation.
func (tx *Tx) NoteRestore(ctx context.Context, at time.Time) error {
	tx.notesRestore = true
	err := tx.execute(ctx, "INSERT INTO restores (id, at) VALUES (1, $1) ON CONFLICT (id) DO UPDATE SET at = excluded.at", at.UnixMilli())
	if err != nil {
		return err
	}
	// Old requests are deleted, but the revisions that they released are kept.
	return tx.execute(ctx, `INSERT INTO unconfirmed_releases (project, job)
		SELECT project, job FROM requests WHERE job <> '' UNION SELECT project, job FROM revisions WHERE job <> ''
		ON CONFLICT DO NOTHING`)
}

// ConfirmRelease records that a job's release is the intended one after a restore.
func (tx *Tx) ConfirmRelease(ctx context.Context, project, job string) error {
	return tx.execute(ctx, "DELETE FROM unconfirmed_releases WHERE project = $1 AND job = $2", project, job)
}

// LatestRestore returns when the database was last restored, or the zero time.
func (r Reader) LatestRestore(ctx context.Context) (time.Time, error) {
	restore, err := r.RestoreOf(ctx, "", "")
	return restore.At, err
}

// SuspendRestoredAccess makes all users and tokens await confirmation. It deletes the invitations,
// which may have been used or revoked since the backup. A sole user is admitted without their
// tokens, because the database knows nobody who could have removed them.
func (tx *Tx) SuspendRestoredAccess(ctx context.Context) error {
	return tx.executeAll(ctx, []string{
		"UPDATE people SET restored = TRUE WHERE removed = 0 AND (SELECT count(*) FROM people WHERE removed = 0) > 1",
		"UPDATE tokens SET restored = TRUE", "DELETE FROM invitations WHERE kind <> 'first'",
	})
}

// ConfirmRestoredAccess lets the users and tokens work again.
func (tx *Tx) ConfirmRestoredAccess(ctx context.Context) error {
	return tx.executeAll(ctx, []string{"UPDATE people SET restored = FALSE", "UPDATE tokens SET restored = FALSE"})
}

// RestoredAccess counts the users and tokens that await confirmation after a restore.
func (r Reader) RestoredAccess(ctx context.Context) (users, tokens int, err error) {
	err = r.each(ctx, func(rows *sql.Rows) error { return rows.Scan(&users, &tokens) },
		"SELECT (SELECT count(*) FROM people WHERE restored AND removed = 0), (SELECT count(*) FROM tokens WHERE restored)")
	return users, tokens, err
}
