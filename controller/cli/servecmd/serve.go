//go:build linux && !portable

package servecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/server"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/damage"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/store"
	"volant/controller/server/web/docsite"
)

// serveActions implement the actions of Command.
var serveActions = map[string]action{
	"": serve, "admin": admitAdministrator, "health": checkHealth, "check": checkFile, "schema": jobsSchema, "convert": convertJobs,
	"backup": backupServer, "restore": restoreServer, "export": exportServer,
	"reindex": audited("index rebuilt", reindexServer), "import": audited("data imported", importToServer),
	"mark-restored": markRestored, "confirm-users": confirmUsers,

	"secret set":   onSecrets(setSecret),
	"secret list":  onSecrets(listSecrets),
	"secret rm":    audited("secret removed", onSecrets(removeSecret)),
	"secret rekey": audited("secrets rekeyed", onSecrets(rekeySecrets)),

	"servers": onServers((*serversCommand).list),
	"drain":   onServers((*serversCommand).drain),
	"undrain": onServers((*serversCommand).undrain),
	"evict":   onServers((*serversCommand).shutOut),
}

// serveMain is the server.
func serveMain(ctx context.Context, p *cli.Process, args []string) (err error) {
	var opt serveOptions
	if err := opt.parse(p, args); err != nil {
		return err
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	dir, err := ServerDir(j, opt.Dir)
	if err != nil {
		return err
	}
	err = serveActions[opt.Action](ctx, j, dir, &opt)
	if _, advice := damage.Explain(err); advice != "" && store.FaultOf(err) != store.DiskFull { // that may be any disk, and the error says so
		return fmt.Errorf("%w\n%s", err, advice)
	}
	return err
}

// ServerDir is the data directory of the server.
func ServerDir(p *cli.Session, given string) (string, error) {
	dir := cmp.Or(given, p.StateDir())
	if dir == "" {
		return "", cli.UsageError("this user has no home directory; specify the data directory with --dir")
	}
	return p.Absolute(dir), nil
}

// serve serves HTTP requests until it is interrupted.
func serve(ctx context.Context, p *cli.Session, dir string, opt *serveOptions) (err error) {
	reload := make(chan os.Signal, 1)
	signal.Notify(reload, syscall.SIGHUP)
	defer signal.Stop(reload)
	set, err := settings.Read(dir)
	if err != nil {
		return err
	}
	override := func(set *settings.Settings) {
		set.Listen = cmp.Or(opt.Listen, set.Listen)
		if opt.Certificate != "" || opt.Key != "" {
			set.TLS = settings.TLS{Certificate: opt.Certificate, Key: opt.Key}
		}
		set.PlainHTTP = set.PlainHTTP || opt.PlainHTTP
	}
	override(set)
	if err := set.Check(); err != nil {
		return &cli.Exit{Code: run.CodeOptions, Err: err}
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("locating the volant executable: %w", err)
	}
	s, err := server.Open(ctx, server.Options{Dir: dir, Log: ServerLog(p), Settings: set, Release: p.Release, Program: program, ManualDirs: docsite.Dirs(program), ProgramRelease: p.Release, Environ: os.Environ(), Name: run.ControllerName(), Agents: p.Agents, Override: override, Reload: reload})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	l, err := server.Listen(ctx, set)
	if err != nil {
		return err
	}
	if err := osuser.Confine(s.Separates()); err != nil {
		return errors.Join(err, l.Close())
	}
	addressFile, err := writeAddress(dir, set, l.Addr())
	if err != nil { // pages work on a full disk, too
		s.Log.Warn("Saving the address failed, so volant serve health cannot find this server", "error", err)
	}
	defer addressFile.Close()                            //nolint:errcheck // only locked, or nil
	defer os.Remove(filepath.Join(dir, datadir.Address)) //nolint:errcheck // the next start replaces it
	address := set.Address(l.Addr())
	_, _ = fmt.Fprintf(p.Stdout, "The pages are at %s/\n", address)
	link, until, err := s.FirstLink(ctx)
	if err != nil {
		return errors.Join(err, l.Close())
	}
	if link != "" {
		_, _ = fmt.Fprintf(p.Stdout, "No users exist yet. To create the first administrator, open\n%s%s\nThis link works once and expires on %s.\n", address, link, until.Format("2 January 15:04"))
	}
	return s.Serve(ctx, l)
}

// ServerLog writes to standard error, which systemd keeps in its journal.
func ServerLog(p *cli.Session) *slog.Logger {
	level := slog.LevelInfo
	if p.Display.Verbosity > 0 {
		level = slog.LevelDebug
	}
	_, journal := p.Getenv("JOURNAL_STREAM") // it notes the time itself
	return slog.New(slog.NewTextHandler(p.Stderr, &slog.HandlerOptions{Level: level, ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
		if journal && len(groups) == 0 && a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}))
}
