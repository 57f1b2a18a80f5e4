package servecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/server/setup/jobs"
	"volant/internal/plural"
)

// checkProject prints every error in a project's volant.yml, one per line. If there is none, it
// prints warnings, which do not affect the exit code. more, unless nil, finds further errors in a valid file.
func checkProject(ctx context.Context, j *cli.Session, opt *serveOptions, more func(*jobs.File) []error) error {
	dir := j.Dir
	if len(opt.Files) > 0 {
		dir = j.Absolute(opt.Files[0])
	}
	f, mistakes, err := jobs.Read(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return cli.UsageError("%s does not exist", filepath.Join(dir, jobs.Name))
	}
	if err != nil {
		return err
	}
	if len(mistakes) == 0 && more != nil {
		mistakes = more(f)
	}
	for _, m := range mistakes {
		_, _ = fmt.Fprintln(j.Stdout, jobs.Line(m)) // the exit code says that there are some
	}
	if len(mistakes) > 0 {
		return &cli.Exit{Code: run.CodeOptions}
	}
	report, invalid := healthReport(ctx, *j.Process, f)
	if _, err := io.WriteString(j.Stdout, report); err != nil {
		return err
	}
	if invalid {
		return &cli.Exit{Code: run.CodeOptions}
	}
	if _, err := io.WriteString(j.Stdout, jobWarnings(ctx, *j.Process, f)); err != nil {
		return err
	}
	count := 0
	for _, job := range f.Jobs {
		if job.Adhoc == nil {
			count++
		}
	}
	_, err = fmt.Fprintf(j.Stdout, "%s: %s, no errors\n", f.Path, plural.Count(count, "job"))
	return err
}

// jobsSchema prints the JSON schema of volant.yml.
func jobsSchema(_ context.Context, j *cli.Session, _ string, _ *serveOptions) error {
	b, err := jobs.Schema()
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(j.Stdout, "%s\n", b)
	return err
}
