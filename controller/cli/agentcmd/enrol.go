//go:build linux && !portable

package agentcmd

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"volant/controller/cli"
	"volant/controller/cli/servecmd"
	"volant/controller/run"
	"volant/controller/server"
	"volant/controller/server/model"
	"volant/controller/server/relay"
	"volant/controller/server/settings"
)

// enrolHosts prints the command that installs the agent on a host that nobody can reach.
func enrolHosts(ctx context.Context, p *cli.Session, opt *agentOptions) (err error) {
	if opt.Pattern != "" {
		return &cli.Exit{Code: run.CodeUsage, Err: errors.New("volant agent enroll does not accept a host pattern; it prints a command to run on each host")}
	}
	dir, err := servecmd.ServerDir(p, opt.ServerDir)
	if err != nil {
		return err
	}
	set, err := settings.Read(dir)
	if err != nil {
		return err
	}
	if set.Relay.Address == "" {
		return fmt.Errorf("the server has no relay for outbound agents; set relay in %s", filepath.Join(dir, settings.Name))
	}
	db, err := servecmd.ServerDatabase(ctx, dir, set, "--server-dir")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	key, err := server.RelayKey(dir)
	if err != nil {
		return err
	}
	until := time.Now().Add(opt.Within)
	enrolled := relay.NewHosts(db, servecmd.ServerLog(p))
	enrolled.HasProject = func(name string) bool { _, ok := set.Projects[name]; return ok }
	token, err := enrolled.Enroll(ctx, &model.Enrollment{Hosts: opt.Hosts, Groups: opt.Group, Project: opt.Project, Expires: until, Who: run.UserName()})
	if err != nil {
		return &cli.Exit{Code: run.CodeUsage, Err: err}
	}
	command, err := relay.Command(set.Relay.Address, key.Public().(ed25519.PublicKey), token)
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintln(p.Stdout, command)
	hosts := "1 host"
	if opt.Hosts != 1 {
		hosts = fmt.Sprintf("%d hosts", opt.Hosts)
	}
	_, err = fmt.Fprintf(p.Stderr, "Run this command on the host. It is valid for %s until %s.\n", hosts, until.Format("2 January 2006 15:04"))
	return err
}
