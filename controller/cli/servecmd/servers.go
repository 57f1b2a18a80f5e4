//go:build linux && !portable

package servecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"text/tabwriter"
	"time"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/report/record"
	"volant/controller/server"
	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/wire/session"
)

// serversCommand is an action of volant serve on the servers of a database.
type serversCommand struct {
	*cli.Session
	dataDir string
	set     *settings.Settings
	db      *store.DB
	names   []string
}

// onServers opens the database for such an action.
func onServers(do func(*serversCommand, context.Context) error) action {
	return func(ctx context.Context, j *cli.Session, dir string, opt *serveOptions) error {
		set, err := settings.Read(dir)
		if err != nil {
			return err
		}
		db, err := ServerDatabase(ctx, dir, set, "--dir")
		if err != nil {
			return err
		}
		err = do(&serversCommand{j, dir, set, db, opt.Files}, ctx)
		if errors.Is(err, cluster.ErrUnknown) {
			err = &cli.Exit{Code: run.CodeUsage, Err: err}
		}
		return cmp.Or(err, db.Close())
	}
}

func (c *serversCommand) list(ctx context.Context) error {
	list, err := c.db.Servers(ctx)
	if err != nil {
		return err
	}
	w := tabwriter.NewWriter(&record.FilterWriter{W: c.Stdout, Filter: record.Printable}, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "NAME\tID\tSTATE\tRUNS\tHOSTS\tRELEASE\tKEY ID") // Flush reports errors
	for _, s := range list {
		if !c.db.Shared() && !datadir.InUse(c.dataDir) { // it sends no heartbeats
			s.State = "down"
		}
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%d/%d\t%d\t%s\t%s\n", s.Name, s.ID, s.State, s.Runs, s.Slots, s.Hosts, s.Release, cmp.Or(s.KeyID, "-"))
	}
	return w.Flush()
}

// target is the server that was named, or else that of the data directory.
func (c *serversCommand) target(ctx context.Context) (model.Server, error) {
	if len(c.names) > 0 {
		return cluster.Find(ctx, c.db, c.names[0])
	}
	id, err := cluster.ID(c.db, c.dataDir)
	if err != nil {
		return model.Server{}, fmt.Errorf("no server has run in %s; specify a server name: %w", c.dataDir, err)
	}
	return cluster.Find(ctx, c.db, id)
}

func (c *serversCommand) setDrain(ctx context.Context, drain bool, action string) (model.Server, error) {
	s, err := c.target(ctx)
	if err == nil && !drain && s.Evicted {
		err = fmt.Errorf("%s was evicted; it can rejoin only with a new data directory", s.Name)
	}
	if err == nil {
		err = cluster.Drain(ctx, c.db, s.ID, drain)
	}
	if err != nil {
		return s, err
	}
	return s, auditIn(ctx, c.db, action, s.Name, "")
}

// drain returns when the server has no run left.
func (c *serversCommand) drain(ctx context.Context) error {
	s, err := c.setDrain(ctx, true, "server drained")
	if err != nil {
		return err
	}
	for told := 0; ; time.Sleep(250 * time.Millisecond) {
		switch s, err = cluster.Find(ctx, c.db, s.ID); {
		case err != nil:
			return err
		case !s.Draining:
			return errors.New("another user has undrained " + s.Name)
		case s.Runs == 0:
			_, err = fmt.Fprintf(c.Stdout, "%s is drained. It starts no runs, even after a restart, until you run volant serve undrain.\n", s.Name)
			return err
		case s.Runs != told:
			told = s.Runs
			_, _ = fmt.Fprintf(c.Stderr, "Waiting for the runs of %s: %d left.\n", s.Name, told)
		}
	}
}

func (c *serversCommand) undrain(ctx context.Context) error {
	s, err := c.setDrain(ctx, false, "server undrained")
	if err == nil {
		_, err = fmt.Fprintf(c.Stdout, "%s accepts runs again.\n", s.Name)
	}
	return err
}

func (c *serversCommand) shutOut(ctx context.Context) error {
	s, err := c.target(ctx)
	if err != nil {
		return err
	}
	if own, err := cluster.ID(c.db, c.dataDir); err != nil || own == s.ID {
		return cli.UsageError("run this command on one of the remaining servers, which revokes the evicted server's keys on the hosts")
	}
	sealer, err := server.Sealer(c.dataDir, c.set)
	if err != nil {
		return err
	}
	keys, err := cluster.ShutOut(ctx, c.db, sealer, s.ID)
	if err != nil {
		return err
	}
	text := "The other servers are revoking its keys on the hosts; see the audit log for the result.\n"
	if len(keys) == 0 {
		text = "No keys are recorded for it. Revoke its keys with volant agent keys --revoke.\n"
	}
	for _, user := range slices.Sorted(maps.Keys(keys)) {
		text += fmt.Sprintf("  %s  %s\n", session.Fingerprint(keys[user]), cmp.Or(user, "server"))
	}
	_, err = fmt.Fprintf(c.Stdout, "%s was evicted. %sIf it was compromised, also change the database password, the encryption key and all secrets.\n", s.Name, text)
	return errors.Join(err, auditIn(ctx, c.db, "server shut out", s.Name, ""))
}
