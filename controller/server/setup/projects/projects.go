package projects

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/internal/fileid"
)

// Project is the content of a project at one moment. It is never modified.
type Project struct {
	Name   string
	Path   string // the directory of its runs; "" before the first checkout
	Commit string // "" for a directory project
	// Ref is the short name of the branch or tag. Subject and Author describe Commit, from its first sync on.
	Ref, Subject, Author string
	Directory            string // of Path in the repository; "" for its root
	Jobs                 []*jobs.Job
	// Errors say why the newest content is not used. Meanwhile, Jobs are the last valid ones.
	Errors   []string
	Warnings []string // names in volant.yml that the server's settings lack
	Outdated bool     // the head of Ref could not be fetched, or cannot be used

	root         string   // the checkout
	copyOf       string   // the directory of which Path is a copy; see Copy
	text         []byte   // the volant.yml that has Jobs
	requirements []string // files, relative to Path
	branches     string   // see WithBranches

	awaitsFetch bool // the first fetch has neither succeeded nor failed
}

// rereadAfter is the least time for which a directory is cached while its volant.yml is
// unchanged. The files that it names may come and go.
const rereadAfter = 5 * time.Second

// List returns all projects, sorted by name.
func (m *Manager) List() (out []*Project) {
	for _, name := range m.Names() {
		out = append(out, m.Get(name))
	}
	return out
}

// Names returns the sorted names of all projects.
func (m *Manager) Names() []string { return slices.Sorted(maps.Keys(m.Settings.Current().Projects)) }

// Get returns a project. An unknown one has no jobs.
func (m *Manager) Get(name string) *Project { return m.state(name).get() }

func (s *state) get() *Project {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.Path != "":
		s.refreshDirectory()
	case s.current != nil:
	case s.Git == "":
		s.current = &Project{Name: s.name}
	default:
		s.current = &Project{Name: s.name, Errors: []string{"The first fetch has not finished."}, awaitsFetch: true}
		if commit := s.linkedCommit(); commit != "" {
			s.current = s.readCommit(commit)
		}
	}
	return s.current
}

// NeverValid reports whether a project is known never to have had a valid volant.yml. That is
// unknown until its first fetch has ended.
func (m *Manager) NeverValid(ctx context.Context, name string) (bool, error) {
	s := m.state(name)
	p := s.get()
	if p.text != nil || p.Commit != "" || p.awaitsFetch {
		return false, nil
	}

	text, textErr := m.DB.ProjectFile(ctx, s.source)
	commit, commitErr := m.DB.ProjectCommit(ctx, s.source)
	requested, err := m.DB.RequestedJobs(ctx) // it may have had another path or repository
	if err := errors.Join(textErr, commitErr, err); err != nil {
		return false, err
	}
	hadJobs := slices.ContainsFunc(requested, func(job string) bool { return strings.HasPrefix(job, name+"/") })
	return len(text) == 0 && commit == "" && !hadJobs, nil
}

// Path returns the directory for the next run of a project, or "" if there is none yet.
func (m *Manager) Path(name string) string { return m.Get(name).Path }

// Commit returns the commit for the next run of a project, or "" if there is none.
func (m *Manager) Commit(name string) string { return m.Get(name).Commit }

// refreshDirectory reads a directory project if it may have changed. s.mu is held.
func (s *state) refreshDirectory() {
	var st os.FileInfo
	_ = s.user.Do(func() (err error) { st, err = os.Stat(filepath.Join(s.Path, jobs.Name)); return err }) // read reports it
	file, started := fileid.Of(st).Key(), s.Now()
	if s.current != nil && s.file == file && started.Before(s.reread) {
		return
	}
	p, last := s.read(s.Path), s.current
	if len(p.Errors) > 0 {
		if last == nil || last.text == nil {
			last = s.lastValid()
		}
		p.Jobs, p.Warnings, p.text, p.requirements = last.Jobs, last.Warnings, last.text, last.requirements
	}
	if old := s.current; old == nil || !bytes.Equal(old.text, p.text) || !slices.Equal(old.Errors, p.Errors) || !slices.Equal(old.requirements, p.requirements) {
		s.current = p
	}
	s.file, s.reread = file, started.Add(max(rereadAfter, 50*s.Now().Sub(started)))
}

// read reads the volant.yml of a directory. If that has errors, the project has no jobs.
func (w *workspace) read(dir string) *Project {
	p := &Project{Name: w.name, Path: dir}
	var f *jobs.File
	var errs []error
	err := w.user.Do(func() (err error) { f, errs, err = jobs.Read(dir); return err })
	if errors.Is(err, fs.ErrNotExist) {
		p.Errors = []string{"There is no " + filepath.Join(dir, jobs.Name) + "."}
	} else if err != nil {
		p.Errors = []string{err.Error()}
	}
	for _, e := range errs {
		p.Errors = append(p.Errors, jobs.Line(e))
	}
	if len(p.Errors) == 0 {
		w.setJobs(p, f)
	}
	return p
}

func (w *workspace) readCommit(commit string) *Project {
	root := filepath.Join(w.directory(), commit)
	dir, err := w.subdirectory(root)
	p := &Project{Name: w.name, Path: dir}
	if err != nil {
		p.Errors = []string{err.Error()}
	} else {
		p = w.read(dir)
	}
	p.Commit, p.Ref, p.Directory, p.root = commit, w.refName(), string(w.Directory), root
	for i, text := range p.Errors {
		p.Errors[i] = strings.ReplaceAll(text, root+"/", "")
	}
	return p
}

// subdirectory returns the project's directory in a checkout. It fails if a link leads out of the checkout.
func (w *workspace) subdirectory(root string) (string, error) {
	dir := filepath.Join(root, string(w.Directory))
	if w.Directory == "" {
		return dir, nil
	}
	err := w.user.Do(func() error {
		inside, err := os.OpenInRoot(root, string(w.Directory)+"/")
		if err != nil {
			return err
		}
		return inside.Close()
	})
	if err != nil {
		return dir, model.Errorf("The repository has no directory %s: %s.", w.Directory, cmp.Or(errors.Unwrap(err), err))
	}
	return dir, nil
}

// lastValid returns a project with the jobs of its last valid volant.yml, if the database has one.
func (w *workspace) lastValid() *Project {
	ctx, cancel := context.WithTimeout(context.Background(), rereadAfter)
	defer cancel()
	p := &Project{Name: w.name}
	if text, err := w.DB.ProjectFile(ctx, w.source); err == nil && len(text) > 0 { // callers ask again
		_ = w.user.Do(func() error {
			f, _ := jobs.Parse(w.Path, text) // files that it names may be missing
			w.setJobs(p, f)
			return nil
		})
	}
	return p
}

func (s *services) setJobs(p *Project, f *jobs.File) {
	p.Jobs, p.Warnings, p.text, p.requirements = f.Jobs, s.warnings(f.Jobs), f.Text, f.Requirements
}

func (s *services) warnings(list []*jobs.Job) (out []string) {
	for _, j := range list {
		if j.Approve != "" && s.Settings.Current().Policy().Teams[j.Approve].Empty() {
			out = append(out, "Runs of the job "+j.Name+" cannot be approved: the group "+j.Approve+" has no members in server.yml.")
		}
		if names := s.Settings.Current().NoNotify(j.Notify); names != "" {
			out = append(out, "The job "+j.Name+" sends notifications to "+names+", which is not defined under notify in server.yml.")
		}
	}
	return out
}

// NotReadyError means that the jobs of a project are not known, because it has never been read.
type NotReadyError struct{ model.UserError }

// Unwrap returns the message for the user.
func (e NotReadyError) Unwrap() error { return e.UserError }

// Job returns a job.
func (m *Manager) Job(project, name string) (*jobs.Job, error) { return m.Get(project).Job(name) }

// Job returns a job, a NotReadyError or a model.NotFoundError.
func (p *Project) Job(name string) (*jobs.Job, error) {
	if i, ok := slices.BinarySearchFunc(p.Jobs, name, func(j *jobs.Job, name string) int { return strings.Compare(j.Name, name) }); ok {
		return p.Jobs[i], nil
	}
	if len(p.Jobs) == 0 && len(p.Errors) > 0 {
		return nil, NotReadyError{model.UserError("The project " + p.Name + " is not ready. " + p.Errors[0])}
	}
	return nil, model.NotFoundError("There is no job " + p.Name + "/" + name + ".")
}

// HasJob reports whether there is a job with the name PROJECT/JOB.
func (m *Manager) HasJob(name string) bool {
	project, job, _ := strings.Cut(name, "/")
	_, err := m.Job(project, job)
	return err == nil
}

// LacksJob reports whether a project is known not to have the job PROJECT/JOB. That is never so for
// a project with errors or without jobs, which this server may not have read.
func (m *Manager) LacksJob(name string) bool {
	project, job, _ := strings.Cut(name, "/")
	p := m.Get(project)
	if len(p.Jobs) == 0 || len(p.Errors) > 0 {
		return false
	}
	_, err := p.Job(job)
	return err != nil
}

// KnownJobs returns the jobs of a project, from the database if this process cannot read its files.
func (m *Manager) KnownJobs(project string) []*jobs.Job {
	if p := m.Get(project); len(p.Jobs) > 0 {
		return p.Jobs
	}
	return m.state(project).lastValid().Jobs
}

// Notify returns the notification targets of a job or, for the job "", of all jobs of the project.
func (m *Manager) Notify(project, job string) (targets []string) {
	p := m.Get(project)
	if s := m.state(project); len(p.Jobs) == 0 && s.Git != "" {
		p = s.lastValid()
	}
	for _, j := range p.Jobs {
		if job == "" || job == j.Name {
			targets = append(targets, j.Notify...)
		}
	}
	slices.Sort(targets)
	return slices.Compact(targets)
}
