package servecmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/cli"
	"volant/controller/record"
	"volant/controller/run"
	"volant/controller/server/jobs"
	"volant/internal/jobenv"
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
	_, err = fmt.Fprintf(j.Stdout, "%s: %s, no errors\n", f.Path, plural.Count(len(f.Jobs), "job"))
	return err
}

// jobWarnings describes doubtful schedules, what waves, slices and convergence affect, and the
// tasks that check runs keep from running for real.
func jobWarnings(ctx context.Context, p cli.Process, f *jobs.File) string {
	var b strings.Builder
	p.Dir = filepath.Dir(f.Path)
	scans := map[string]*jobs.ScanResult{} // jobs often share their playbooks
	scan := func(s jobs.Scan) *jobs.ScanResult {
		key, _ := json.Marshal(s) // jobs.Read has checked the variables
		if scans[string(key)] == nil {
			scans[string(key)] = scanJob(ctx, p, s, cli.VaultOptions{})
		}
		return scans[string(key)]
	}
	for _, j := range f.Jobs {
		for _, s := range j.Schedules {
			if text := s.Warning(); text != "" {
				fmt.Fprintf(&b, "%s:%d:%d: warning: job %s: %s\n", f.Path, s.Line, s.Column, j.Name, text)
			}
		}
		if slices.Contains([]string{"true", "yes", "on"}, strings.ToLower(j.Push)) {
			fmt.Fprintf(&b, "%s:%d:1: warning: job %s: push takes the name of a branch or tag, such as main, so only pushes to %q run the job\n", f.Path, j.Line, j.Name, j.Push)
		}
		if _, set := j.Vars[jobenv.TriggerVariable]; set {
			fmt.Fprintf(&b, "%s: warning: job %s: the variable %s is ignored, because the server sets it\n", f.Path, j.Name, jobenv.TriggerVariable)
		}
		if len(j.Playbook) == 0 {
			continue
		}
		list := func(remarks []jobs.Remark, heading string) {
			if len(remarks) > 0 {
				fmt.Fprintf(&b, "%s:%d:1: %s\n", f.Path, j.Line, fmt.Sprintf(heading, j.Name))
			}
			for _, r := range remarks {
				fmt.Fprintf(&b, "  %s\n", record.Cell(strings.TrimPrefix(r.Position()+": "+r.Text, ": ")))
			}
		}
		found := scan(j.Scan())
		hazards := found.Split
		if j.Converge.On {
			hazards = slices.Concat(hazards, scan(j.ConvergeScan()).Split)
		}
		for _, partial := range j.PartialScans() {
			hazards = slices.Concat(hazards, scan(partial).Split)
		}
		for _, r := range hazards {
			if r.File == "" { // in the job's variables
				r.File, r.Line, r.Column = jobs.Name, j.Line, 1
			}
			if !filepath.IsAbs(r.File) {
				r.File = filepath.Join(p.Dir, r.File)
			}
			fmt.Fprintf(&b, "%s: warning: job %s: %s\n", record.Cell(r.Position()), j.Name, r.Text)
		}
		if j.Split() || j.Converge.On || len(j.PartialScans()) > 0 {
			list(found.Gaps, "warning: job %s: these parts could not be searched for run_once, serial and hostvars:")
		}
		if j.StrictCheck {
			list(found.Tasks, "note: job %s: check runs skip these tasks and report them as not evaluated:")
		} else {
			list(found.Tasks, "note: job %s: check runs ignore check_mode: false on these tasks, because they may change hosts. "+
				"Give a command that only reads changed_when: false and register. Guard what needs another task with when: not ansible_check_mode:")
		}
	}
	return b.String()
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
