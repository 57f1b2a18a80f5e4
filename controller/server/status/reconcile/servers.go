package reconcile

import (
	"context"
	"slices"

	"volant/controller/server/model"
)

// decides reports whether this server advances the convergence of a project. Servers may see
// different hosts, so only the first one does. If two believe so for a moment, only one can store
// its decision.
func (rc *Service) decides(ctx context.Context, project string, configured bool) (bool, error) {
	if !rc.DB.Shared() {
		return true, nil
	}

	servers, err := rc.DB.Servers(ctx)
	i := slices.IndexFunc(servers, func(s model.Server) bool { return rc.Cluster.Is(s.ID) })
	if i < 0 {
		return false, err
	}

	self := servers[i]
	return !slices.ContainsFunc(servers, func(s model.Server) bool {
		hasProject := project == anyProject || !rc.Cluster.LacksProject(s.ID, project)
		return defersTo(self, s, configured) && hasProject
	}), nil
}

// anyProject stands for a project that every server has.
const anyProject = ""

// IsFirst reports whether this server would decide for a project that every server has.
func (rc *Service) IsFirst(ctx context.Context) (bool, error) {
	return rc.decides(ctx, anyProject, true)
}

// defersTo reports whether self leaves the convergence of a project to another server that has the
// project. configured says whether the settings of self have it too.
func defersTo(self, other model.Server, configured bool) bool {
	isPeer := other.ID != self.ID && other.Up()
	if !isPeer {
		return false
	}

	if !configured {
		return true
	}
	if self.Draining != other.Draining {
		return self.Draining
	}
	return other.ID < self.ID
}

// assesses reports whether this server assesses the jobs of a project now.
func (rc *Service) assesses(ctx context.Context, project string) (bool, error) {
	behind, err := rc.Projects.Behind(ctx, project)
	if err != nil || behind || !rc.Projects.Runnable()[project] {
		return false, err
	}
	return rc.decides(ctx, project, true)
}
