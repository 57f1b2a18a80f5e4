package api

import (
	"context"
	"errors"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"volant/controller/server/model"
)

func (a *API) servers() {
	if a.Services == nil {
		return
	}
	respond(a, operation("list-servers", "/servers", "List the servers that share the database"),
		func(ctx context.Context, _ *struct{}) ([]model.Server, error) {
			return a.Services.DB.Servers(ctx)
		})
	a.drain(operation("drain-server", "/servers/{server}/drain", "Drain a server: it finishes its runs and starts no new ones"), true)
	a.drain(operation("undrain-server", "/servers/{server}/undrain", "Undrain a server, so that it starts runs again"), false)
}

func (a *API) drain(o huma.Operation, drain bool) {
	o.Method = http.MethodPost
	respond(a, o, func(ctx context.Context, in *struct {
		Server string `path:"server" maxLength:"300" doc:"The ID or name of the server"`
	},
	) (model.Server, error) {
		return a.drainServer(ctx, in.Server, drain)
	})
}

func (a *API) drainServer(ctx context.Context, server string, drain bool) (model.Server, error) {
	s, err := a.Services.Requests.Drain(ctx, server, drain)
	if unknown, ok := errors.AsType[model.UserError](err); ok {
		err = model.NotFoundError(unknown)
	}
	return s, err
}
