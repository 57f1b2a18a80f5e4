package runner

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
	// Mistakes are those of its volant.yml, each with its place. As long as there are
	// some, the jobs are those of the last file without.
	Mistakes []string
	Ahead    []string // what the file asks for and the server's settings lack

	requirements []string // files that name what runs need
}

type readProject struct {
	id    fileid.ID
	until time.Time // then it is read again, since it had mistakes that another file may mend
	*Project
}

// Projects are those of the server's settings, by name. A file that has changed is read
// again.
func (r *Runner) Projects() []*Project {
	var out []*Project
	for _, name := range slices.Sorted(maps.Keys(r.Settings.Projects)) {
		p := r.project(name)
		if err := r.missing(p); err != nil {
			with := *p
			with.Mistakes = append(slices.Clone(p.Mistakes), err.Error())
			p = &with
		}
		out = append(out, p)
	}
	return out
}

func (r *Runner) project(name string) *Project {
	dir := r.place(name)
	r.mu.Lock()
	defer r.mu.Unlock()
	if dir == "" {
		p := &Project{Name: name, Path: r.Settings.Projects[name].Git}
		if repo := r.repositories[name]; repo != nil {
			p.Mistakes = repo.mistakes
		}
		return p
	}
	had, u := r.files[name], r.accounts[name]
	var st os.FileInfo
	err := u.Do(func() (err error) { st, err = os.Stat(filepath.Join(dir, jobs.Name)); return err })
	id := fileid.Of(st).Key()
	if err == nil && had != nil && had.id == id && (had.until.IsZero() || r.Now().Before(had.until)) {
		return had.Project
	}
	p := &Project{Name: name, Path: dir}
	if had != nil {
		p.Jobs, p.requirements = had.Jobs, had.requirements
	}
	if u.err != nil {
		p.Mistakes = []string{u.err.Error()}
	}
	var f *jobs.File
	var mistakes []error
	begun := r.Now()
	rerr := u.Do(func() (err error) { f, mistakes, err = jobs.Read(dir); return err })
	if errors.Is(rerr, fs.ErrNotExist) {
		rerr = errors.New("there is no " + filepath.Join(dir, jobs.Name))
	}
	if err = errors.Join(rerr); err != nil {
		p.Mistakes = append(p.Mistakes, err.Error())
		return p
	}
	for _, m := range mistakes {
		p.Mistakes = append(p.Mistakes, jobs.Line(m))
	}
	if len(mistakes) == 0 {
		p.Jobs, p.Ahead, p.requirements = f.Jobs, r.nobody(f.Jobs), f.Requirements
	}
	if repo := r.repositories[name]; repo != nil { // of a newer commit that is not used
		p.Mistakes = append(p.Mistakes, repo.mistakes...)
		p.Commit = filepath.Base(dir)
	}
	read := &readProject{id: id, Project: p}
	if len(mistakes) > 0 {
		now := r.Now()
		read.until = now.Add(max(again, 10*now.Sub(begun)))
	}
	r.files[name] = read
	return p
}

// nobody names jobs whose notices would go nowhere, or to whose runs nobody can agree.
func (r *Runner) nobody(list []*jobs.Job) (out []string) {
	for _, j := range list {
		if j.Approve != "" && len(r.Settings.Groups[j.Approve]) == 0 {
			out = append(out, "Nobody can agree to runs of the job "+j.Name+": the server's settings have no people in the group "+j.Approve+".")
		}
		if names := r.Settings.NoNotify(j.Notify); names != "" {
			out = append(out, "The job "+j.Name+" sends notices to "+names+", which the server's settings do not have under notify.")
		}
	}
	return out
}

// Has tells whether there is a job of this name: PROJECT/JOB.
func (r *Runner) Has(name string) bool {
	project, job, _ := strings.Cut(name, "/")
	_, err := r.Job(project, job)
	return err == nil
}

// Job finds a job.
func (r *Runner) Job(project, name string) (*jobs.Job, error) {
	if _, ok := r.Settings.Projects[project]; ok {
		for _, j := range r.project(project).Jobs {
			if j.Name == name {
				return j, nil
			}
		}
	}
	return nil, mistake("There is no job %s/%s.", project, name)
}
