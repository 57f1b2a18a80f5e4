package projects

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/server/jobs"
	"volant/internal/fileid"
)

// Project is a folder with its jobs.
type Project struct {
	Name, Path string
	Commit     string // "" for a folder
	Jobs       []*jobs.Job
	// Errors are those of its volant.yml, each with its place. As long as there are
	// some, the jobs are those of the last file without.
	Errors   []string
	Warnings []string // what the file asks for and the server's settings lack

	requirements []string // files that name what runs need
}

// rereadAfter is how long the errors of a directory project are cached.
const rereadAfter = 5 * time.Second

type readProject struct {
	id    fileid.ID
	until time.Time // then it is read again, since it had mistakes that another file may mend
	*Project
}

// List are those of the server's settings, by name. A file that has changed is read
// again.
func (m *Manager) List() []*Project {
	var out []*Project
	for _, name := range slices.Sorted(maps.Keys(m.Settings.Projects)) {
		p := m.Get(name)
		if err := m.missing(p); err != nil {
			with := *p
			with.Errors = append(slices.Clone(p.Errors), err.Error())
			p = &with
		}
		out = append(out, p)
	}
	return out
}

// Get returns a project with its jobs.
func (m *Manager) Get(name string) *Project {
	dir := m.Path(name)
	m.mu.Lock()
	defer m.mu.Unlock()
	if dir == "" {
		p := &Project{Name: name, Path: m.Settings.Projects[name].Git}
		if repo := m.repositories[name]; repo != nil {
			p.Errors = repo.mistakes
		}
		return p
	}
	had, u := m.files[name], m.accounts[name]
	var st os.FileInfo
	err := u.Do(func() (err error) { st, err = os.Stat(filepath.Join(dir, jobs.Name)); return err })
	id := fileid.Of(st).Key()
	if err == nil && had != nil && had.id == id && (had.until.IsZero() || m.Now().Before(had.until)) {
		return had.Project
	}
	p := &Project{Name: name, Path: dir}
	if had != nil {
		p.Jobs, p.requirements = had.Jobs, had.requirements
	}
	if u.err != nil {
		p.Errors = []string{u.err.Error()}
	}
	var f *jobs.File
	var mistakes []error
	begun := m.Now()
	rerr := u.Do(func() (err error) { f, mistakes, err = jobs.Read(dir); return err })
	if errors.Is(rerr, fs.ErrNotExist) {
		rerr = errors.New("there is no " + filepath.Join(dir, jobs.Name))
	}
	if err = errors.Join(rerr); err != nil {
		p.Errors = append(p.Errors, err.Error())
		return p
	}
	for _, e := range mistakes {
		p.Errors = append(p.Errors, jobs.Line(e))
	}
	if len(mistakes) == 0 {
		p.Jobs, p.Warnings, p.requirements = f.Jobs, m.nobody(f.Jobs), f.Requirements
	}
	if repo := m.repositories[name]; repo != nil { // of a newer commit that is not used
		p.Errors = append(p.Errors, repo.mistakes...)
		p.Commit = filepath.Base(dir)
	}
	read := &readProject{id: id, Project: p}
	if len(mistakes) > 0 {
		now := m.Now()
		read.until = now.Add(max(rereadAfter, 10*now.Sub(begun)))
	}
	m.files[name] = read
	return p
}

// nobody names jobs whose notices would go nowhere, or to whose runs nobody can agree.
func (m *Manager) nobody(list []*jobs.Job) (out []string) {
	for _, j := range list {
		if j.Approve != "" && len(m.Settings.Groups[j.Approve]) == 0 {
			out = append(out, "Nobody can agree to runs of the job "+j.Name+": the server's settings have no people in the group "+j.Approve+".")
		}
		if names := m.Settings.NoNotify(j.Notify); names != "" {
			out = append(out, "The job "+j.Name+" sends notices to "+names+", which the server's settings do not have under notify.")
		}
	}
	return out
}

// HasJob tells whether there is a job of this name: PROJECT/JOB.
func (m *Manager) HasJob(name string) bool {
	project, job, _ := strings.Cut(name, "/")
	_, err := m.Job(project, job)
	return err == nil
}

// Job finds a job.
func (m *Manager) Job(project, name string) (*jobs.Job, error) {
	if _, ok := m.Settings.Projects[project]; ok {
		for _, j := range m.Get(project).Jobs {
			if j.Name == name {
				return j, nil
			}
		}
	}
	return nil, mistake("There is no job %s/%s.", project, name)
}

// Notify are the names of the places where notices about a job go.
func (m *Manager) Notify(project, job string) []string {
	j, err := m.Job(project, job)
	if err != nil { // it was removed meanwhile
		return nil
	}
	return j.Notify
}
