package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/revision"
	"volant/controller/server/work/runspec"
)

// A rollback leaves the change that it has removed in git. A later commit corrects that change only
// if it touches a part in which the replaced revision differs from the release that was restored.

const ansibleConfig = "ansible.cfg"

// jobParts are some parts of what a job applies.
type jobParts struct {
	variables bool // with the prompt values
	selection bool // see selectionOf
	files     []string
	// before is the project without the change to the files. It is nil if that is unknown.
	before *projects.Project
}

// RefuseReplaced returns a refusal if a spec still has a change that was rolled back. p is the
// project at its commit.
func (rb Rollbacks) RefuseReplaced(ctx context.Context, s model.RunSpec, p *projects.Project, history revision.History) error {
	r, change, err := rb.uncorrected(ctx, s, p, history, isRolledBack)
	if r == nil {
		return err
	}
	return model.Errorf("The revision was rejected: request %d rolled it back, and no commit has corrected it since%s. Only a user can request it again.",
		r.Request, change.describe())
}

// RejectedChange returns the rejected revision that a spec is, or whose change it still has, or
// nil. p is the project at its commit, or nil if that is not checked out.
func (rb Rollbacks) RejectedChange(ctx context.Context, s model.RunSpec, p *projects.Project, history revision.History) (*revision.Revision, error) {
	for _, id := range []string{revision.ID(s), revision.PartOf(s)} {
		if r := history.ByID(id); r != nil && isRejected(r) {
			return r, nil
		}
	}
	if p == nil || s.Definition == nil {
		return nil, nil
	}
	r, _, err := rb.uncorrected(ctx, s, p, history, isRejected)
	return r, err
}

func isRejected(r *revision.Revision) bool { return r.Status == revision.Rejected }

// uncorrected returns the latest of the selected revisions whose change a spec still has, or nil.
func (rb Rollbacks) uncorrected(
	ctx context.Context, s model.RunSpec, p *projects.Project, history revision.History, selected func(*revision.Revision) bool,
) (*revision.Revision, jobParts, error) {
	examined := 0
	for _, r := range history.Revisions {
		if !selected(r) || examined == revision.KeptReleases {
			continue
		}
		examined++

		change, err := rb.rolledBackParts(ctx, s, r)
		if err != nil {
			return nil, change, err
		}
		if !rb.sharesParts(ctx, s, p, r, change) {
			continue
		}
		released := history.Released
		if released != nil && released.Status == revision.Released && rb.sharesParts(ctx, s, p, released, change) {
			continue // a user has released the change since
		}
		return r, change, nil
	}
	return nil, jobParts{}, nil
}

// describe names the files for the end of a sentence, if they are few.
func (parts jobParts) describe() string {
	const maxNamed = 3
	if len(parts.files) == 0 || len(parts.files) > maxNamed {
		return ""
	}
	return fmt.Sprintf(" (its lines are unchanged in %.200q)", parts.files)
}

// rolledBackParts returns the parts in which a revision that was rolled back differs from the
// release that has replaced it. If they are unknown, it returns all that the job reads.
func (rb Rollbacks) rolledBackParts(ctx context.Context, s model.RunSpec, r *revision.Revision) (jobParts, error) {
	rollback, err := rb.DB.Request(ctx, r.Request)
	if err != nil {
		return jobParts{}, err
	}
	files, filesErr := rb.filesOfReplaced(ctx, s, r, rollback)
	release, err := rb.restoredRelease(ctx, rollback)
	if err := errors.Join(filesErr, err); err != nil {
		return jobParts{}, err
	}

	all := jobParts{variables: true, selection: true, files: files}
	if !IsOfJob(release, s.Project, s.Job) || !HasCompleteSpec(release) {
		return all, nil
	}
	good := rb.projectWith(ctx, s, release.Content)
	bad := rb.projectWith(ctx, s, r.Content)
	if good == nil || bad == nil {
		return all, nil
	}

	change := jobParts{before: good, variables: !hasVariablesOf(release.RunSpec, r), selection: selectionOf(good, s.Job) != selectionOf(bad, s.Job)}
	change.files = slices.DeleteFunc(slices.Clone(files), func(name string) bool { return rb.sameFiles(good, bad, name) })
	switch {
	case change.variables || change.selection || len(change.files) > 0:
		return change, nil
	case !rb.sameFiles(good, bad, ansibleConfig): // all jobs share it, so it counts only if nothing else differs
		return jobParts{before: good, files: []string{ansibleConfig}}, nil
	}
	return all, nil
}

// restoredRelease returns the request of the release that a rollback or a failed rollout has
// returned to, or nil. q may be nil.
func (rb Rollbacks) restoredRelease(ctx context.Context, q *model.Request) (*model.Request, error) {
	if q == nil {
		return nil, nil
	}
	if q.Options.Rollback != nil {
		return rb.DB.Request(ctx, q.Options.Rollback.Release)
	}
	p, err := rb.DB.Pipeline(ctx, q.ID)
	if p == nil {
		return nil, err
	}
	return rb.DB.Request(ctx, p.Previous)
}

// filesOfReplaced returns the files that a job reads now, and those that it read in a revision
// that was rolled back. Neither the inventory nor ansible.cfg is among them. rollback may be nil.
func (rb Rollbacks) filesOfReplaced(ctx context.Context, s model.RunSpec, r *revision.Revision, rollback *model.Request) ([]string, error) {
	last, err := rb.DB.LastFiles(ctx, s.FullName())
	if err != nil {
		return nil, err
	}
	files := slices.AppendSeq(slices.Clone(s.Definition.Playbooks), maps.Keys(last))

	if rollback != nil && rollback.Options.Rollback != nil {
		for _, replaced := range rollback.Options.Rollback.Replaces {
			if replaced.ID != r.ID || replaced.Run == "" {
				continue
			}
			if report, err := rb.History.Report(ctx, replaced.Run); err == nil { // with fewer files, more commits are refused
				files = slices.AppendSeq(files, maps.Keys(report.Files))
			}
		}
	}
	files = slices.DeleteFunc(files, func(name string) bool { return name == ansibleConfig })
	return slices.Compact(slices.Sorted(slices.Values(files))), nil
}

// sharesParts reports whether some parts of a spec are those of a revision. It is false if the
// commit of the revision is gone.
func (rb Rollbacks) sharesParts(ctx context.Context, s model.RunSpec, p *projects.Project, r *revision.Revision, parts jobParts) bool {
	if parts.variables && !hasVariablesOf(s, r) {
		return false
	}
	then := rb.projectWith(ctx, s, r.Content)
	if then == nil {
		return false
	}
	if parts.selection && selectionOf(then, s.Job) != selectionOf(p, s.Job) {
		return false
	}
	return rb.keepsEdit(parts.before, then, p, parts.files)
}

// keepsEdit reports whether a project still has the edit of some files that led from good to bad:
// it has all lines that were added, and none that were removed. Otherwise a change of another
// variable in group_vars/all.yml would bring a rejected value back. If the lines do not show the
// edit, as when good is nil or they have only moved, any change of the files ends it.
func (rb Rollbacks) keepsEdit(good, bad, p *projects.Project, files []string) bool {
	if rb.sameFiles(bad, p, files...) {
		return true
	}
	if good == nil {
		return false
	}

	before, beforeErr := rb.Projects.FilesLines(good, files)
	after, afterErr := rb.Projects.FilesLines(bad, files)
	now, err := rb.Projects.FilesLines(p, files)
	if errors.Join(beforeErr, afterErr, err) != nil || maps.Equal(before, after) {
		return false
	}
	for line, count := range after {
		if count > before[line] && now[line] < count {
			return false
		}
	}
	for line, count := range before {
		if count > after[line] && now[line] > after[line] {
			return false
		}
	}
	return true
}

// projectWith returns the project of a spec with another content, or nil if its commit is gone.
func (rb Rollbacks) projectWith(ctx context.Context, s model.RunSpec, content model.Content) *projects.Project {
	s.Content = content
	p, err := restoredProject(ctx, rb.Projects, &model.Request{RunSpec: s}, rb.Projects.Get(s.Project))
	if err != nil {
		return nil
	}
	return p.WithBranches(content.Branches)
}

// sameFiles reports whether some files are equal in two checkouts. One that cannot be read shows no
// correction.
func (rb Rollbacks) sameFiles(a, b *projects.Project, names ...string) bool {
	first, firstErr := rb.Projects.FilesDigest(a, names)
	second, err := rb.Projects.FilesDigest(b, names)
	return first == second || errors.Join(firstErr, err) != nil
}

// hasVariablesOf reports whether a spec differs from a revision at most in its content.
func hasVariablesOf(s model.RunSpec, r *revision.Revision) bool {
	s.Content = r.Content
	return revision.ID(s) == r.ID
}

// selectionOf describes what a job applies, apart from its files and variables.
func selectionOf(p *projects.Project, job string) string {
	j, _ := p.Job(job) // a missing job applies nothing
	j = cmp.Or(j, &jobs.Job{})
	return fmt.Sprintf("%q %q %q %q", runspec.Values(j.Playbook), j.Tags, j.SkipTags, j.Secrets)
}
