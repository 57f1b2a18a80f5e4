package executor

import (
	"context"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/store"
	"volant/internal/jobenv"
)

// watchScope identifies a job among all that may reach a host.
func (e *Executor) watchScope(ctx context.Context, project, job string) (string, error) {
	name, err := e.DB.Installation(ctx)
	return store.Digest(name, project, job), err
}

// watchEnviron returns the variables that make a run register what it manages.
func (e *Executor) watchEnviron(ctx context.Context, s model.RunSpec) ([]string, error) {
	w, o := s.Definition.Watch, s.Options
	if w == nil || o.Undo != nil || o.Command != nil || o.OtherHosts() {
		return nil, nil
	}
	scope, err := e.watchScope(ctx, s.Project, s.Job)
	environ := []string{jobenv.Watch + "=" + scope}
	if w.Root {
		environ = append(environ, jobenv.WatchAsRoot+"=true")
	}
	return environ, err
}

// WatchStatuses returns what is known about watching, as far as the caller may view it. Empty arguments do not filter.
func (e *Executor) WatchStatuses(ctx context.Context, project, job, host string) ([]model.WatchStatus, error) {
	list, err := e.DB.WatchStatuses(ctx, project, job, host)
	return slices.DeleteFunc(list, func(s model.WatchStatus) bool {
		j, err := e.Projects.Job(s.Project, s.Job)
		return err != nil || !j.Watch.On
	}), err
}
