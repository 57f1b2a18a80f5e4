//go:build linux && !portable

package servecmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"volant/controller/cli"
	"volant/controller/run"
	"volant/controller/server/jobs"
	"volant/controller/server/settings"
)

// checkFile checks a project. It checks a server.yml instead if that is named, or if the directory
// has one and no volant.yml. It contacts no other server.
func checkFile(ctx context.Context, j *cli.Session, dir string, opt *serveOptions) error {
	path := j.Dir
	if len(opt.Files) > 0 {
		path = j.Absolute(opt.Files[0])
	}
	if _, err := os.Stat(filepath.Join(path, jobs.Name)); errors.Is(err, fs.ErrNotExist) && filepath.Base(path) != settings.Name {
		path = filepath.Join(path, settings.Name)
	}
	if st, err := os.Stat(path); err != nil || st.IsDir() || filepath.Base(path) != settings.Name {
		return checkJobs(ctx, j, dir, opt)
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
