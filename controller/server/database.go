package server

import (
	"context"
	"path/filepath"

	"volant/controller/server/datadir"
	"volant/controller/server/secrets"
	"volant/controller/server/settings"
	"volant/controller/server/store"
)

// OpenDatabase opens the database that the settings name, or else the file in the data
// directory. environ is the environment of the process.
func OpenDatabase(ctx context.Context, dir string, set *settings.Settings, environ []string) (*store.DB, error) {
	if set.Database == "" {
		return store.Open(ctx, filepath.Join(dir, datadir.Database))
	}
	var password string
	if set.DatabaseSecret != "" {
		var err error
		if password, err = secrets.New(dir, set, environ).Own(ctx, set.DatabaseSecret); err != nil {
			return nil, err
		}
	}
	return store.Connect(ctx, set.Database, password)
}
