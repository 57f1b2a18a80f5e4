package projects

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/store"
)

// A rollback runs in a combined checkout: a copy of the earlier commit with the inventory sources
// of a later one. So all paths are the usual ones, and the variable files beside the inventory stay
// those of the earlier commit. Like any checkout, it never changes.
//
//	projects/NAME/EARLIER-LATER-DIGEST/    the digest covers the job and the added variable files

func (w *workspace) combinedRoot(commit, job string, later model.LaterInventory) string {
	digest := store.Digest(append([]string{job}, later.Variables...)...)
	return filepath.Join(w.directory(), commit+"-"+later.Commit+"-"+digest[:12])
}

// Combine makes the checkout that WithInventory returns, unless it exists. Both commits are subject
// to Restore.
func (m *Manager) Combine(ctx context.Context, current *Project, commit, job string, later model.LaterInventory) error {
	if err := cmp.Or(m.Restore(ctx, current, commit), m.Restore(ctx, current, later.Commit)); err != nil {
		return err
	}
	pair, err := m.pairOf(current, commit, later.Commit, job)
	if err != nil {
		return err
	}

	s := m.state(current.Name)
	root := s.combinedRoot(commit, job, later)
	if s.user.Exists(root) {
		return nil
	}
	sources, err := s.sourcesOf(pair)
	if err != nil {
		return err
	}

	s.locks.files.Lock()
	defer s.locks.files.Unlock()
	if s.user.Exists(root) {
		return nil
	}
	fresh := filepath.Join(s.directory(), "checkout.new")
	err = s.user.Do(func() error {
		if err := os.RemoveAll(fresh); err != nil {
			return err
		}
		if err := pair.combine(fresh, sources, later.Variables); err != nil {
			return err
		}
		return os.Rename(fresh, root)
	})
	if err != nil {
		return model.Errorf("The commit %.12s cannot be combined with the inventory of %.12s: %s.", commit, later.Commit, printable(err.Error()))
	}
	return nil
}

// WithInventory returns the project for a rollback of a job to a commit. It never makes a checkout.
func (m *Manager) WithInventory(current *Project, commit, job string, later model.LaterInventory) (*Project, error) {
	pair, err := m.pairOf(current, commit, later.Commit, job)
	if err != nil {
		return nil, err
	}

	s := m.state(current.Name)
	p := *pair.earlier
	p.root = s.combinedRoot(commit, job, later)
	p.Path = filepath.Join(p.root, p.Directory)
	if !s.user.Exists(p.root) {
		return nil, model.Errorf("This server does not have the commit %.12s with the inventory of %.12s.", commit, later.Commit)
	}
	p.Jobs = slices.Clone(p.Jobs)
	p.Jobs[slices.Index(p.Jobs, pair.earlierJob)] = pair.job()
	return &p, nil
}

// AddedVariables returns the sorted names that have a file in host_vars or group_vars of a job now,
// but have none at an earlier commit.
func (m *Manager) AddedVariables(current *Project, commit, job string) (names []string, _ error) {
	pair, err := m.pairOf(current, commit, current.Commit, job)
	if err != nil {
		return nil, err
	}
	s := m.state(current.Name)
	sources, err := s.sourcesOf(pair)
	if err != nil {
		return nil, err
	}
	err = s.user.Do(func() error {
		names = slices.Sorted(maps.Keys(pair.addedFiles(sources)))
		return nil
	})
	return names, err
}

// pruneCombined removes the old combined checkouts of commits that are not used, and returns the
// later commits of the others.
func (w *workspace) pruneCombined(used []string) (later []string) {
	for _, st := range w.subdirectories(w.directory()) {
		parts := strings.Split(st.Name(), "-")
		if len(parts) != 3 || !commitForm.MatchString(parts[0]) {
			continue
		}
		if slices.Contains(used, parts[0]) || time.Since(st.ModTime()) < 24*time.Hour {
			later = append(later, parts[1])
		} else {
			_ = w.remove(filepath.Join(w.directory(), st.Name())) // it stays until the next time
		}
	}
	return later
}

// commitPair is a job at the two commits of a rollback.
type commitPair struct {
	earlier, later       *Project
	earlierJob, laterJob *jobs.Job
}

func (m *Manager) pairOf(current *Project, earlier, later, job string) (pair commitPair, err error) {
	if pair.earlier, err = m.At(current, earlier); err != nil {
		return pair, err
	}
	if pair.later, err = m.At(current, later); err != nil {
		return pair, err
	}
	if pair.earlierJob, err = pair.earlier.Job(job); err != nil {
		return pair, err
	}
	pair.laterJob, err = pair.later.Job(job)
	return pair, err
}

// job returns the later job with what the earlier one applies. It keeps those of its secrets that
// the inventory or a login may need.
func (pair commitPair) job() *jobs.Job {
	was, j := pair.earlierJob, *pair.laterJob
	j.Playbook = was.Playbook
	j.Verify, j.Drain, j.Undrain = was.Verify, was.Drain, was.Undrain
	j.Tags = was.Tags
	j.SkipTags = slices.Concat(was.SkipTags, j.Converge.SkipTags)
	j.Vars = was.Vars
	j.Prompts = was.Prompts
	j.Schedules = was.Schedules // for their variables
	j.Alerts = was.Alerts
	j.Vault = slices.Concat(was.Vault, slices.DeleteFunc(slices.Clone(j.Vault), func(name string) bool { return slices.Contains(was.Vault, name) }))

	if j.Rollout != nil { // an undo would bring back the revision that the rollback rejects
		j.Rollout = new(*j.Rollout)
		j.Rollout.OnFailure = "halt"
	}

	j.Env = map[string]jobs.EnvVar{}
	maps.Copy(j.Env, pair.laterJob.Env)
	maps.Copy(j.Env, was.Env)

	j.Secrets = map[string]string{}
	maps.Copy(j.Secrets, was.Secrets)
	for name, secret := range pair.laterJob.Secrets {
		if strings.HasPrefix(name, "ansible_") {
			j.Secrets[name] = secret
		}
	}
	return &j
}

// sourcesOf returns the later job's inventory sources that are in the repository, relative to its
// root. It refuses them if the earlier commit would not read them, or would lose its variables.
func (w *workspace) sourcesOf(pair commitPair) ([]string, error) {
	sources := w.sources(pair.later, pair.laterJob)
	if len(pair.laterJob.Inventory) == 0 && !slices.Equal(sources, w.sources(pair.earlier, pair.laterJob)) {
		return nil, model.Errorf("ansible.cfg names another inventory now than at the commit %.12s. Add the key inventory to the job.", pair.earlier.Commit)
	}
	for _, source := range sources {
		if rel, err := filepath.Rel(source, cmp.Or(pair.later.Directory, ".")); err == nil && filepath.IsLocal(rel) {
			return nil, model.Errorf("The inventory %s contains the project, so it cannot come from another commit.", source)
		}
	}

	earlierSources := w.sources(pair.earlier, pair.earlierJob)
	err := w.user.Do(func() error {
		read := pair.variableDirs(sources)
		for _, source := range earlierSources {
			for _, dir := range variableDirsIn(baseOf(pair.earlier.root, source)) {
				if len(entryNames(filepath.Join(pair.earlier.root, dir))) > 0 && !slices.Contains(read, dir) {
					return model.Errorf("The job's inventory has moved, so a run would not read the variables in %s of the commit %.12s.", dir, pair.earlier.Commit)
				}
			}
		}
		return nil
	})
	return sources, err
}

// HasStaticInventory is StaticInventory for the sources of a job, or else those of ansible.cfg.
func (m *Manager) HasStaticInventory(p *Project, j *jobs.Job) bool {
	var sources []string
	for _, path := range m.state(p.Name).inventoryPaths(p, j) {
		if rel, err := filepath.Rel(p.Path, path); err == nil {
			path = rel
		}
		sources = append(sources, path)
	}
	return len(sources) > 0 && m.StaticInventory(p, sources)
}

// inventoryPaths returns the inventory sources of a job, or else those of ansible.cfg.
func (w *workspace) inventoryPaths(p *Project, j *jobs.Job) (paths []string) {
	for _, source := range j.Inventory {
		paths = append(paths, source.Value)
	}
	if len(paths) == 0 {
		if c := w.config(p); c != nil { // otherwise the run fails
			paths = c.Strings("DEFAULT_HOST_LIST")
		}
	}
	return paths
}

// sources returns the inventory sources of a job that are in the repository, relative to its root.
func (w *workspace) sources(p *Project, j *jobs.Job) (sources []string) {
	for _, path := range w.inventoryPaths(p, j) {
		if path == jobs.Enrolled || strings.Contains(path, ",") {
			continue
		}
		if !filepath.IsAbs(path) {
			path = filepath.Join(p.Path, path)
		}
		if rel, err := filepath.Rel(p.root, path); err == nil && filepath.IsLocal(rel) {
			sources = append(sources, rel)
		}
	}
	return sources
}
