package api

import (
	"context"
	"errors"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"volant/controller/server/model"
)

func (a *API) servers() {
	if a.Executor == nil {
		return
	}
	huma.Register(a.huma, operation("list-servers", "/servers", "The servers that share the database"),
		func(ctx context.Context, _ *struct{}) (*answer[[]model.Server], error) {
			list, err := a.Executor.DB.Servers(ctx)
			if err != nil {
				return nil, a.failed(err)
			}
			return &answer[[]model.Server]{list}, nil
		})
	a.drain(operation("drain-server", "/servers/{server}/drain", "Let a server finish its runs and start no others"), true)
	a.drain(operation("undrain-server", "/servers/{server}/undrain", "Let a server start runs again"), false)
}

func (a *API) drain(o huma.Operation, drain bool) {
	o.Method = http.MethodPost
	huma.Register(a.huma, o, func(ctx context.Context, in *struct {
		Server string `path:"server" maxLength:"300" doc:"Its id or name"`
	},
	) (*answer[model.Server], error) {
		s, err := a.drainServer(ctx, in.Server, drain)
		if err != nil {
			return nil, a.failed(err)
		}
		return &answer[model.Server]{s}, nil
	})
}

func (a *API) drainServer(ctx context.Context, server string, drain bool) (model.Server, error) {
	s, err := a.Executor.Drain(ctx, server, drain)
	if unknown, ok := errors.AsType[model.UserError](err); ok {
		err = model.NotFoundError(unknown)
	}
	return s, err
}
