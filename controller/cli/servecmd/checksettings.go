//go:build linux && !portable

package servecmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"volant/controller/cli"
	"volant/controller/run"
	"volant/controller/server/jobs"
	"volant/controller/server/settings"
)

// checkFile checks a project, or a server.yml that is named. It contacts no other server.
func checkFile(ctx context.Context, j *cli.Session, dir string, opt *serveOptions) error {
	if len(opt.Files) == 0 || filepath.Base(opt.Files[0]) != settings.Name {
		return checkJobs(ctx, j, dir, opt)
	}
	path := j.Absolute(opt.Files[0])
	if _, err := os.Stat(path); err != nil {
		return &cli.Exit{Code: run.CodeUsage, Err: err}
	}
	set, err := settings.Read(filepath.Dir(path))
	if err == nil && set.LDAP != nil {
		err = set.LDAP.CheckFiles()
	}
	if err != nil {
		_, _ = fmt.Fprintln(j.Stdout, jobs.Line(err)) // the exit code reports it too
		return &cli.Exit{Code: run.CodeOptions}
	}
	_, err = fmt.Fprintf(j.Stdout, "%s: no errors\n", path)
	return err
}
