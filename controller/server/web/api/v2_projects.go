package api

import (
	"cmp"
	"context"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
)

// Project is a project of server.yml.
type Project struct {
	Name       string                    `json:"name"`
	Source     string                    `json:"source" enum:"git,directory"`
	Ref        string                    `json:"ref,omitempty" doc:"The configured branch or tag"`
	Directory  string                    `json:"directory,omitempty" doc:"Where volant.yml is in the repository"`
	LaunchRefs List[settings.RefPattern] `json:"launch_refs" doc:"Patterns of other refs that a requester may choose"`
	Restricted bool                      `json:"restricted" doc:"Only teams with access see it"`
	Commit     string                    `json:"commit,omitempty" doc:"The commit in use"`
	Jobs       List[string]              `json:"jobs"`
	Warnings   List[string]              `json:"warnings"`
	Failures   List[model.Failure]       `json:"failures"`
}

func (v *v2) projects() {
	all := collection[Project, string]{"project", func(p Project) string { return p.Name }, func(ctx context.Context) ([]Project, error) {
		failures, err := v.Services.Projects.Failures(ctx)
		return each(v.Services.Projects.Visible(ctx), func(p *projects.Project) Project { return v.projectOf(p, failures) }), err
	}}
	all.register(v, "/projects", "project")
	respond(v, op("POST /projects/{id}/sync", "sync-project", "Fetch a project from git; failures has the result"), func(ctx context.Context, in *ByID[string]) (Project, error) {
		p, err := all.find(ctx, in.ID)
		switch {
		case err != nil:
			return p, err
		case p.Source != "git":
			return p, model.Conflict("The project " + p.Name + " is not in git.")
		}
		if err := v.Services.Requests.SyncProject(ctx, p.Name); err != nil {
			return p, err
		}
		return all.find(ctx, in.ID)
	})
}

func (v *v2) projectOf(p *projects.Project, failures []model.Failure) Project {
	s := v.Services.Settings.Current().Projects[p.Name]
	out := Project{
		Name: p.Name, Source: "directory", Ref: cmp.Or(string(s.Ref), s.Branch), Directory: string(s.Directory), LaunchRefs: s.LaunchRefs,
		Restricted: s.Access != nil, Commit: p.Commit, Warnings: p.Warnings,
	}
	if s.Git != "" {
		out.Source = "git"
	}
	for _, j := range p.Jobs {
		out.Jobs = append(out.Jobs, j.Name)
	}
	out.Failures = slices.DeleteFunc(slices.Clone(failures), func(f model.Failure) bool { return f.Project != p.Name })
	return out
}
