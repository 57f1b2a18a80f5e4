//go:build linux && !portable

package servecmd

import (
	"context"
	"errors"
	"fmt"

	"volant/controller/cli"
	"volant/controller/server/auth"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/backup"
)

// afterRestore says what to do once the database has gone back in time.
const afterRestore = `Hosts may have later releases and secrets than this database. Its open requests that change hosts were canceled.
Its tokens are refused until step 3, and so are its users if there are several. Once the server runs:
  1. Get access with: volant serve admin NAME
  2. Repeat what was done since: set rotated secrets and the groups and variables of enrolled hosts,
     remove hosts and users, change roles and passwords, and revoke tokens and enrollment links.
  3. Let the other users and the tokens in with: volant serve confirm-users
  4. Run each job whose release has changed.
  5. Confirm each job's release on the Fleet page, or with: volant jobs confirm PROJECT/JOB --on URL
Until then, convergence, remediation, schedules, pushes and alerts change no host.
`

// markRestored records a restore that the server cannot detect. The server may be running.
func markRestored(ctx context.Context, j *cli.Session, dir string, _ *serveOptions) (err error) {
	set, err := settings.Read(dir)
	if err != nil {
		return err
	}
	db, err := ServerDatabase(ctx, dir, set, "--dir")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()

	if err := backup.NoteRestore(ctx, db, "declared with volant serve mark-restored"); err != nil {
		return fmt.Errorf("recording the restore: %w", err)
	}
	_, err = fmt.Fprint(j.Stdout, "The database is marked as restored.\n", afterRestore)
	return err
}

// confirmUsers lets the users and tokens of a restored database work again. The server may be
// running.
func confirmUsers(ctx context.Context, j *cli.Session, dir string, _ *serveOptions) (err error) {
	set, err := settings.Read(dir)
	if err != nil {
		return err
	}
	db, err := ServerDatabase(ctx, dir, set, "--dir")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()

	access, err := auth.New(db, ServerLog(j), auth.Options{})
	if err != nil {
		return err
	}
	users, tokens, err := access.ConfirmRestored(asCaller(ctx))
	if err != nil {
		return fmt.Errorf("confirming the users: %w", err)
	}
	message := "The restored users and tokens work again."
	if users+tokens == 0 {
		message = "No user or token awaits confirmation."
	}
	_, err = fmt.Fprintln(j.Stdout, message)
	return err
}
