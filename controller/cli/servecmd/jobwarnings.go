package servecmd

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/controller/server/setup/jobs"
	"volant/internal/jobenv"
)

// jobWarner collects the warnings about the jobs of a project. Each says what to change, and is
// printed once, with all the jobs that it concerns.
type jobWarner struct {
	process cli.Process
	scans   map[string]*jobs.ScanResult // jobs often share their playbooks
	remarks []jobs.Remark
	jobsOf  map[jobs.Remark][]string
	notes   strings.Builder
}

// jobWarnings describes doubtful settings, what fails in waves, slices, rollbacks and automatic
// runs, and the tasks that check runs keep from running for real.
func jobWarnings(ctx context.Context, p cli.Process, f *jobs.File) string {
	p.Dir = filepath.Dir(f.Path)
	w := &jobWarner{process: p, scans: map[string]*jobs.ScanResult{}, jobsOf: map[jobs.Remark][]string{}}
	for _, j := range f.Jobs {
		w.checkSettings(j)
		if len(j.Playbook) > 0 {
			w.checkPlaybooks(ctx, j)
			w.noteCheckMode(ctx, f.Path, j)
		}
	}

	var b strings.Builder
	for _, r := range w.remarks {
		subject := "job "
		if len(w.jobsOf[r]) > 1 {
			subject = "jobs "
		}
		fmt.Fprintf(&b, "%s: warning: %s%s: %s\n", record.Cell(r.Position()), subject, strings.Join(w.jobsOf[r], ", "), record.Cell(r.Text))
	}
	return b.String() + w.notes.String()
}

// placed returns a remark about a job with an absolute path. One without a file gets the position
// of the job. dir is that of the project.
func placed(r jobs.Remark, j *jobs.Job, dir string) jobs.Remark {
	if r.File == "" {
		r.File, r.Line, r.Column = jobs.Name, j.Line, 1
	}
	if !filepath.IsAbs(r.File) {
		r.File = filepath.Join(dir, r.File)
	}
	return r
}

// warn adds a warning about a job.
func (w *jobWarner) warn(j *jobs.Job, r jobs.Remark) {
	r = placed(r, j, w.process.Dir)
	if w.jobsOf[r] == nil {
		w.remarks = append(w.remarks, r)
	}
	if !slices.Contains(w.jobsOf[r], j.Name) {
		w.jobsOf[r] = append(w.jobsOf[r], j.Name)
	}
}

func (w *jobWarner) scan(ctx context.Context, s jobs.Scan) *jobs.ScanResult {
	key, _ := json.Marshal(s) // jobs.Read has checked the variables
	if w.scans[string(key)] == nil {
		w.scans[string(key)] = scanJob(ctx, w.process, s, cli.VaultOptions{})
	}
	return w.scans[string(key)]
}

func (w *jobWarner) checkSettings(j *jobs.Job) {
	for _, s := range j.Schedules {
		if text := s.Warning(); text != "" {
			w.warn(j, jobs.Remark{File: jobs.Name, Line: s.Line, Column: s.Column, Text: text})
		}
	}
	if slices.Contains([]string{"true", "yes", "on"}, strings.ToLower(j.Push)) {
		w.warn(j, jobs.Remark{Text: fmt.Sprintf("push takes the name of a branch or tag, such as main, so only pushes to %q run the job", j.Push)})
	}
	if _, set := j.Vars[jobenv.TriggerVariable]; set {
		w.warn(j, jobs.Remark{Text: "the variable " + jobenv.TriggerVariable + " is ignored, because the server sets it; remove it"})
	}
}

func (w *jobWarner) checkPlaybooks(ctx context.Context, j *jobs.Job) {
	var partial []jobs.Scan
	if j.Split() {
		partial = append(partial, j.Scan())
	}
	if j.Converge.On {
		partial = append(partial, j.ConvergeScan())
	}
	for _, s := range append(partial, j.PartialScans()...) {
		found := w.scan(ctx, s)
		for _, r := range found.Split {
			w.warn(j, r)
		}
		for _, r := range found.Gaps {
			if !r.Dynamic { // nothing is wrong with such an include, and a run guards its tasks too
				r.Text = "not searched for run_once, serial and hostvars: " + r.Text
				w.warn(j, r)
			}
		}
	}

	if s, needed := j.RollbackScan(); needed {
		for _, r := range w.scan(ctx, s).Split {
			w.warn(j, r)
		}
	}
}

// noteCheckMode lists the tasks whose check_mode: false the check runs of a job ignore.
func (w *jobWarner) noteCheckMode(ctx context.Context, path string, j *jobs.Job) {
	tasks := w.scan(ctx, j.Scan()).Tasks
	if len(tasks) == 0 {
		return
	}
	heading := "check runs ignore check_mode: false on these tasks, because they may change hosts. " +
		"Give a command that only reads changed_when: false and register. Guard what needs another task with when: not ansible_check_mode"
	if j.StrictCheck {
		heading = "check runs skip these tasks and report them as not evaluated"
	}
	fmt.Fprintf(&w.notes, "%s:%d:1: note: job %s: %s:\n", path, j.Line, j.Name, heading)
	for _, r := range tasks {
		fmt.Fprintf(&w.notes, "  %s\n", record.Cell(strings.TrimPrefix(r.Position()+": "+r.Text, ": ")))
	}
}
