//go:build linux && !portable

package servecmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/report/record"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/datadir"
	"volant/internal/lfs"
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
		return checkProject(ctx, j, opt, func(f *jobs.File) []error {
			errs := checkReferences(f, dir, opt.Dir != "")
			if len(errs) == 0 {
				printWarnings(j, f.Path, directoryWarnings(f))
			}
			return errs
		})
	}
	set, err := settings.Read(filepath.Dir(path))
	if err == nil && set.LDAP != nil {
		err = set.LDAP.CheckFiles()
	}
	if err == nil {
		err = set.CheckPrometheusFiles(filepath.Dir(path))
	}
	if err == nil && set.Database == "" {
		err = datadir.CheckLocal(filepath.Dir(path))
	}
	if err != nil {
		_, _ = fmt.Fprintln(j.Stdout, jobs.Line(err)) // the exit code reports it too
		return &cli.Exit{Code: run.CodeOptions}
	}
	failed := false
	for _, name := range slices.Sorted(maps.Keys(set.Projects)) {
		if f, errs, err := jobs.Read(set.Projects[name].Path); set.Projects[name].Path != "" && err == nil && len(errs) == 0 {
			for _, err := range referenceErrors(set, name, f) {
				_, _ = fmt.Fprintln(j.Stdout, err) // the exit code reports it too
				failed = true
			}
		}
	}
	if failed {
		return &cli.Exit{Code: run.CodeOptions}
	}
	printWarnings(j, path, slices.Concat(accessWarnings(set), sourceWarnings(set, filepath.Dir(path))))
	_, err = fmt.Fprintf(j.Stdout, "%s: no errors\n", path)
	return err
}

func printWarnings(j *cli.Session, path string, warnings []string) {
	for _, text := range warnings {
		_, _ = fmt.Fprintf(j.Stdout, "%s: warning: %s\n", path, record.Cell(text)) // the next write reports a failure
	}
}

// checkReferences compares a project with the server.yml beside it or in the data directory. The
// latter must list the project's directory, unless the user has chosen it.
func checkReferences(f *jobs.File, dataDir string, chosen bool) []error {
	dir := filepath.Dir(f.Path)
	if _, err := os.Stat(filepath.Join(dir, settings.Name)); err == nil && !chosen {
		dataDir, chosen = dir, true
	}
	set, err := settings.Read(dataDir)
	if err != nil { // checking that file reports it
		return nil
	}
	names := slices.Sorted(maps.Keys(set.Projects))
	if i := slices.IndexFunc(names, func(name string) bool { return filepath.Clean(set.Projects[name].Path) == dir }); i >= 0 {
		return referenceErrors(set, names[i], f)
	}
	if !chosen {
		return nil
	}
	if slices.ContainsFunc(names, func(name string) bool { return referenceErrors(set, name, f) == nil }) { // it may be a checkout of any of them
		return nil
	}
	return referenceErrors(set, filepath.Base(dir), f)
}

func referenceErrors(set *settings.Settings, project string, f *jobs.File) (errs []error) {
	for _, r := range projects.UnknownReferences(set, project, f.Jobs) {
		r.File = f.Path
		errs = append(errs, fmt.Errorf("%s: %s", r.Position(), r.Text))
	}
	if dir := set.Projects[project].Path; dir != "" {
		if err := lfs.Find(dir); err != nil {
			errs = append(errs, fmt.Errorf("%s: the project %s does not run: %w", f.Path, project, err))
		}
	}
	return errs
}

// accessWarnings compares grants with jobs only for directory projects, since it fetches nothing.
func accessWarnings(set *settings.Settings) (out []string) {
	policy := set.Policy()
	for _, name := range slices.Sorted(maps.Keys(policy.Restricted)) {
		if text := set.NotIsolated(name); text != "" {
			out = append(out, text)
		}
		if dir := set.Projects[name].Path; dir != "" {
			if f, errs, err := jobs.Read(dir); err == nil && len(errs) == 0 {
				out = append(out, projects.GrantWarnings(policy, name, f.Jobs)...)
			}
		}
	}
	return out
}
