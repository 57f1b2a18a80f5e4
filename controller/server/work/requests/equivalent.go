package requests

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"path/filepath"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/runspec"
)

// Equivalent reports whether a job has the same definition and files in two contents of its
// project, as before a commit and after its revert. The files are those that run and the job's last
// run have read. It is false if either content is gone.
func (rb Rollbacks) Equivalent(ctx context.Context, project, job, run string, a, b model.Content) (bool, error) {
	return rb.equivalent(ctx, project, job, run, a, b, true)
}

// SamePlays is Equivalent, except that the job's inventory sources may differ, as when a commit
// adds a host.
func (rb Rollbacks) SamePlays(ctx context.Context, project, job, run string, a, b model.Content) (bool, error) {
	return rb.equivalent(ctx, project, job, run, a, b, false)
}

func (rb Rollbacks) equivalent(ctx context.Context, project, job, run string, a, b model.Content, withInventory bool) (bool, error) {
	if a == b {
		return true, nil
	}
	if a.Commit == "" || b.Commit == "" { // a directory keeps no earlier content
		return false, nil
	}
	if isOfOtherRef(a) || isOfOtherRef(b) { // projectWith would return its base
		return false, nil
	}

	s := model.RunSpec{Project: project, Job: job}
	first, second := rb.projectWith(ctx, s, a), rb.projectWith(ctx, s, b)
	if first == nil || second == nil {
		return false, nil
	}
	j, _ := first.Job(job) // a missing job is equivalent to nothing
	if j == nil || definitionOf(first, job) != definitionOf(second, job) {
		return false, nil
	}

	last, err := rb.DB.LastFiles(ctx, s.FullName())
	if err != nil {
		return false, err
	}
	files := slices.AppendSeq(namedFiles(j), maps.Keys(last))
	if report, err := rb.History.Report(ctx, run); err == nil { // its record may have expired
		files = slices.AppendSeq(files, maps.Keys(report.Files))
	}
	files = slices.Compact(slices.Sorted(slices.Values(files)))
	if !withInventory {
		files = model.Without(files, slices.Sorted(slices.Values(runspec.Values(j.Inventory))))
	}

	firstDigest, firstErr := rb.Projects.FilesDigest(first, files)
	secondDigest, secondErr := rb.Projects.FilesDigest(second, files)
	readable := errors.Join(firstErr, secondErr) == nil
	return readable && firstDigest == secondDigest, nil
}

func isOfOtherRef(c model.Content) bool { return c.Base != "" && c.Base != c.Commit }

// namedFiles returns the files and directories that the definition of a job implies.
func namedFiles(j *jobs.Job) []string {
	files := []string{ansibleConfig}
	for _, name := range slices.Concat(runspec.Values(j.Playbook), runspec.Values(j.Inventory)) {
		dir := filepath.Dir(name)
		files = append(files, name, filepath.Join(dir, "group_vars"), filepath.Join(dir, "host_vars"))
	}
	return files
}

// definitionOf describes what a job applies, apart from its files.
func definitionOf(p *projects.Project, job string) string {
	j, err := p.Job(job)
	if err != nil {
		return ""
	}

	defaults := map[string]string{}
	for name, prompt := range j.Prompts {
		defaults[name] = prompt.DefaultText()
	}
	text, _ := json.Marshal([]any{runspec.Values(j.Inventory), j.Vars, defaults}) // specs store them as JSON
	return selectionOf(p, job) + string(text)
}

// KeepsUndoneChange reports whether a project still has the change of a run that was undone or
// has failed a gate: all in which the run's commit differs from the release, among some files and
// in the job's definition. It is false if that change is unknown.
func (rb Rollbacks) KeepsUndoneChange(ctx context.Context, p *projects.Project, run string, files []string) (bool, error) {
	undone, err := rb.DB.RequestOfRun(ctx, run)
	if undone == nil || undone.Content.Commit == "" || isOfOtherRef(undone.Content) {
		return false, err
	}
	history, err := rb.History.Revisions(ctx, undone.Project, undone.Job)
	if history.Released == nil {
		return false, err
	}

	s := model.RunSpec{Project: undone.Project, Job: undone.Job}
	good := rb.projectWith(ctx, s, history.Released.Content)
	bad := rb.projectWith(ctx, s, undone.Content)
	if good == nil || bad == nil {
		return false, nil
	}

	changedFiles := slices.DeleteFunc(slices.Clone(files), func(name string) bool { return rb.sameFiles(good, bad, name) })
	if definition := definitionOf(bad, s.Job); definition != definitionOf(good, s.Job) {
		return definition == definitionOf(p, s.Job) && rb.keepsEdit(good, bad, p, changedFiles), nil
	}
	return len(changedFiles) > 0 && rb.keepsEdit(good, bad, p, changedFiles), nil
}
