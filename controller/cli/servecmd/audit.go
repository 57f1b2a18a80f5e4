//go:build linux && !portable

package servecmd

import (
	"context"
	"errors"
	"fmt"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
)

// asCaller names the user of this machine in the entries of the audit log.
func asCaller(ctx context.Context) context.Context {
	return auth.With(ctx, &model.User{Name: run.ControllerName()})
}

// auditIn adds a change that a command has made to the audit log. detail may be "".
func auditIn(ctx context.Context, db *store.DB, action, target, detail string) error {
	if detail != "" {
		detail += ", "
	}
	ctx = asCaller(ctx)
	err := db.Update(ctx, func(tx *store.Tx) error { return auth.Audit(ctx, tx, action, target, detail+"on the command line") })
	if err != nil {
		return fmt.Errorf("the change was made, but adding it to the audit log failed: %w", err)
	}
	return nil
}

// audit is auditIn for a data directory. A server that has never run has no audit log yet.
func audit(ctx context.Context, dir, action, target, detail string) error {
	set, err := settings.Read(dir)
	if err == nil && set.Database == "" && !datadir.Has(dir, datadir.Database) {
		return nil
	}
	var db *store.DB
	if err == nil {
		db, err = ServerDatabase(ctx, dir, set, "--dir")
	}
	if err != nil {
		return fmt.Errorf("the change was made, but opening the audit log failed: %w", err)
	}
	return errors.Join(auditIn(ctx, db, action, target, detail), db.Close())
}

// audited returns an action that adds an entry to the audit log once it has succeeded.
func audited(name string, do action) action {
	return func(ctx context.Context, j *cli.Session, dir string, opt *serveOptions) error {
		if err := do(ctx, j, dir, opt); err != nil {
			return err
		}
		return audit(ctx, dir, name, model.HostList(opt.Files), "")
	}
}
