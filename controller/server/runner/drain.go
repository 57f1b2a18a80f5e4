package runner

import (
	"context"
	"errors"

	"volant/controller/server/auth"
	"volant/controller/server/cluster"
)

// Drain keeps a server from starting runs, or lets it start them again, for the person of ctx.
func (r *Runner) Drain(ctx context.Context, server string, drain bool) (cluster.Server, error) {
	if p := auth.From(ctx); p == nil || !p.Role.May(auth.Administrator) {
		return cluster.Server{}, mistake("This needs the role administrator.")
	}
	s, err := cluster.Find(ctx, r.DB, server)
	if errors.Is(err, cluster.ErrUnknown) {
		return s, mistake("No server has this id.")
	}
	if err == nil {
		err = cluster.Drain(ctx, r.DB, s.ID, drain)
	}
	if err != nil {
		return s, err
	}
	action := "server undrained"
	if drain {
		action = "server drained"
	}
	r.Access.Log(ctx, action, s.Name, "")
	r.History.Changes.Add()
	return cluster.Find(ctx, r.DB, s.ID)
}
