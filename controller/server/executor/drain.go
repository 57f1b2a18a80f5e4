package executor

import (
	"context"
	"errors"

	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/model"
)

// Drain keeps a server from starting runs, or lets it start them again, for the person of ctx.
func (e *Executor) Drain(ctx context.Context, server string, drain bool) (model.Server, error) {
	if p := auth.From(ctx); p == nil || !p.Role.May(model.Administrator) {
		return model.Server{}, userError("This requires the role administrator.")
	}
	s, err := cluster.Find(ctx, e.DB, server)
	if errors.Is(err, cluster.ErrUnknown) {
		return s, userError("No server has this ID.")
	}
	if err == nil {
		err = cluster.Drain(ctx, e.DB, s.ID, drain)
	}
	if err != nil {
		return s, err
	}
	action := "server undrained"
	if drain {
		action = "server drained"
	}
	e.Access.Log(ctx, action, s.Name, "")
	e.History.Changes.Add()
	return cluster.Find(ctx, e.DB, s.ID)
}
