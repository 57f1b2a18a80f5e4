package projects

import (
	"cmp"
	"context"
	"path/filepath"
	"strings"

	"volant/controller/server/model"
	"volant/internal/forge"
)

// DescribeRuns sets the subject, author and link of the commits of runs. What a record lacks comes
// from the repository of the run's project, if the caller may see that project. m may be nil.
func (m *Manager) DescribeRuns(ctx context.Context, runs ...*model.Run) {
	byProject := map[string][]*model.Run{}
	for _, r := range runs {
		r.CommitURL = forge.Link(forge.Pattern(r.Repository), r.Commit)
		if m != nil && r.Commit != "" {
			if project := m.projectOf(r); project != "" && model.PermissionsFrom(ctx).SeesProject(project) {
				byProject[project] = append(byProject[project], r)
			}
		}
	}
	for project, runs := range byProject {
		var hashes []string
		for _, r := range runs {
			hashes = append(hashes, r.Commit)
		}
		commits := m.Commits(ctx, project, hashes...)
		for _, r := range runs {
			c := commits[r.Commit]
			r.Subject, r.Author, r.CommitURL = cmp.Or(r.Subject, c.Subject), cmp.Or(r.Author, c.Author), cmp.Or(c.URL, r.CommitURL)
		}
	}
}

// projectOf returns the project that the job of a run names or in whose directory it ran, or "".
func (m *Manager) projectOf(r *model.Run) string {
	all := m.Settings.Current().Projects
	name, _, _ := strings.Cut(r.Job, "/")
	if _, ok := all[name]; ok && (r.Sender == "" || r.Repository == "") {
		return name
	}
	for name, p := range all {
		if p.Path != "" && r.Sender == "" && filepath.Clean(p.Path) == r.Directory {
			return name
		}
	}
	return ""
}
