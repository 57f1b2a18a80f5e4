//go:build linux && !portable

package servecmd

import (
	"context"
	"errors"
	"fmt"
	"net"

	"volant/controller/cli"
	"volant/controller/server/auth"
	"volant/controller/server/setup/settings"
)

// admitAdministrator prints a link that grants administrator access. The server may be running.
func admitAdministrator(ctx context.Context, j *cli.Session, dir string, opt *serveOptions) (err error) {
	set, err := settings.Read(dir)
	if err != nil {
		return err
	}
	db, err := ServerDatabase(ctx, dir, set, "--dir")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	a, err := auth.New(db, ServerLog(j), auth.Options{})
	if err != nil {
		return err
	}
	name := opt.Files[0]
	if opt.SetPassword {
		return setAdministratorPassword(ctx, j, a, name)
	}
	link, until, err := a.AdministratorLink(ctx, name)
	if err != nil {
		return err
	}
	at, err := net.ResolveTCPAddr("tcp", set.Listen)
	if err != nil {
		return fmt.Errorf("finding the address of the server: %w", err)
	}
	_, err = fmt.Fprintf(j.Stdout, "To set the password for %s, open\n%s%s\nThis link works once and expires on %s.\n", name, set.Address(at), link, until.Format("2 January 15:04"))
	return err
}

// setAdministratorPassword does what the link does, without a browser.
func setAdministratorPassword(ctx context.Context, j *cli.Session, a *auth.Access, name string) error {
	password, err := j.ReadSecret(ctx, "New password: ", "password")
	if err != nil {
		return err
	}
	if cli.IsTerminal(j.Stdin) {
		again, err := j.ReadSecret(ctx, "Repeat the password: ", "password")
		if err != nil {
			return err
		}
		if again != password {
			return errors.New("the passwords do not match")
		}
	}
	user, err := a.SetAdministrator(ctx, name, password)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(j.Stdout, "%s is an administrator, and can log in with this password.\n", user.Name)
	return err
}
