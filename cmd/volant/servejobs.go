package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"volant/controller/run"
	"volant/controller/server/jobs"
)

// checkJobs names every mistake of a project's volant.yml, one a line.
func checkJobs(_ context.Context, j *project, _ string, opt *serveOptions) error {
	dir := j.dir
	if len(opt.Files) > 0 {
		dir = j.Absolute(opt.Files[0])
	}
	f, mistakes, err := jobs.Read(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return &exit{code: run.CodeUsage, err: fmt.Errorf("there is no %s", filepath.Join(dir, jobs.Name))}
	}
	if err != nil {
		return err
	}
	for _, m := range mistakes {
		_, _ = fmt.Fprintln(j.stdout, jobs.Line(m)) // the exit code says that there are some
	}
	if len(mistakes) > 0 {
		return &exit{code: run.CodeOptions}
	}
	noun := "jobs"
	if len(f.Jobs) == 1 {
		noun = "job"
	}
	_, err = fmt.Fprintf(j.stdout, "%s: %d %s, no mistake\n", f.Path, len(f.Jobs), noun)
	return err
}

// jobsSchema prints the JSON schema of volant.yml.
func jobsSchema(_ context.Context, j *project, _ string, _ *serveOptions) error {
	b, err := jobs.Schema()
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(j.stdout, "%s\n", b)
	return err
}
