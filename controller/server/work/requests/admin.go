package requests

import (
	"context"
	"errors"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
)

// Drain keeps a server from starting runs, or lets it start them again, for the user of ctx.
func (rs *Service) Drain(ctx context.Context, server string, drain bool) (model.Server, error) {
	if p := auth.From(ctx); p == nil || !p.Role.May(model.Administrator) {
		return model.Server{}, model.Errorf("This requires the role administrator.")
	}
	s, err := cluster.Find(ctx, rs.DB, server)
	if errors.Is(err, cluster.ErrUnknown) {
		return s, model.Errorf("No server has this ID.")
	}
	if err == nil {
		err = cluster.Drain(ctx, rs.DB, s.ID, drain)
	}
	if err != nil {
		return s, err
	}
	action := "server undrained"
	if drain {
		action = "server drained"
	}
	rs.Access.Log(ctx, action, s.Name, "")
	rs.History.Changes.Add()
	return cluster.Find(ctx, rs.DB, s.ID)
}

// SetPause holds all runs that have not started, or resumes them, for the user of ctx.
func (rs *Service) SetPause(ctx context.Context, hold bool, reason string) error {
	user := auth.From(ctx)
	if user == nil || !user.Role.May(model.Administrator) {
		return model.Errorf("This requires the role administrator.")
	}
	reason, err := runspec.CleanReason(reason)
	if err != nil {
		return err
	}
	action, pause := "runs go on", (*model.Pause)(nil)
	if hold {
		if reason == "" {
			return model.AtField("reason", model.Errorf("Enter a reason for the pause. Other users will see it."))
		}
		action, pause = "runs paused", &model.Pause{Who: user.Name, Reason: reason, Since: rs.Now()}
	}
	if err := rs.DB.Update(ctx, func(tx *store.Tx) error { return tx.SetPause(ctx, pause) }); err != nil {
		return err
	}
	rs.Changed()
	rs.Access.Log(ctx, action, "", reason)
	return nil
}

// Forget deletes requests that finished long ago.
func (rs *Service) Forget(ctx context.Context, now time.Time) error {
	var releases []int64 // convergence and rollbacks repeat them
	for project, j := range rs.AllJobs {
		history, err := rs.History.Revisions(ctx, project, j.Name)
		if err != nil {
			return err
		}
		for _, r := range history.Releases {
			releases = append(releases, r.Request)
		}
	}
	return rs.DB.Update(ctx, func(tx *store.Tx) error { return tx.DeleteRequests(ctx, now.AddDate(0, 0, -400), releases) })
}
