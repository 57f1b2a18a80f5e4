package api

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/wire"
)

const prefixV2 = "/api/v2"

// v2 is /api/v2. Its request and response types are the exported types of the files v2_*.go.
type v2 struct {
	Options
	ops huma.API
}

// Register adds the API to a mux.
func Register(mux humago.Mux, o Options) {
	hideInputInErrors()
	mux = releaseMux{mux}
	v := &v2{Options: o}
	v.ops = humago.New(mux, v.config())
	v.ops.UseMiddleware(checkBody, checkInput)
	for _, add := range []func(){
		v.fleet, v.history, v.hosts, v.findings, v.runs, v.results, v.projects, v.jobs, v.launches, v.requests, v.pipelines, v.undo, v.revisions, v.watches, v.remediations,
		v.operations, v.users, v.credentials, v.enrollments, v.alerts, v.convergence, v.packageUpdates, v.records,
	} {
		add()
	}
	mux.HandleFunc("/api/", unmatched(v.ops.OpenAPI()).ServeHTTP)
}

// releaseMux names the release in the responses of its handlers. A client can then tell a missing
// object from an operation that an older server lacks.
type releaseMux struct{ humago.Mux }

// HandleFunc implements humago.Mux.
func (m releaseMux) HandleFunc(pattern string, handler func(http.ResponseWriter, *http.Request)) {
	m.Mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(model.ReleaseHeader, wire.Number)
		handler(w, r)
	})
}

// unmatched answers the requests that no operation takes: 405 for a known path, otherwise 404.
func unmatched(doc *huma.OpenAPI) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		auth.Problem(w, http.StatusNotFound, "Unknown operation. See "+prefixV2+"/openapi.json for the available operations.")
	})
	for path, p := range doc.Paths {
		methods := map[string]*huma.Operation{"GET": p.Get, "HEAD": p.Get, "POST": p.Post, "PUT": p.Put, "PATCH": p.Patch, "DELETE": p.Delete}
		maps.DeleteFunc(methods, func(_ string, o *huma.Operation) bool { return o == nil })
		allow := strings.Join(slices.Sorted(maps.Keys(methods)), ", ")
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Allow", allow)
			auth.Problem(w, http.StatusMethodNotAllowed, "This path allows "+allow+".")
		})
	}
	return mux
}

// op describes an operation. route is a method and a path below prefixV2.
func op(route, id, summary string) huma.Operation {
	method, path, _ := strings.Cut(route, " ")
	return huma.Operation{OperationID: id, Method: method, Path: prefixV2 + path, Summary: summary, Tags: strings.Split(path, "/")[1:2]}
}

type located[T any] struct {
	Location     string `header:"Location" doc:"The path of the result"`
	CacheControl string `header:"Cache-Control" hidden:"true"`
	Body         T
}

// create registers an operation that answers with a new resource and its path below prefixV2.
func create[I, O any](v *v2, status int, o huma.Operation, do func(context.Context, *I) (out O, path string, err error)) {
	o.DefaultStatus = status
	handle(v, o, func(ctx context.Context, in *I) (*located[O], error) {
		out, path, err := do(ctx, in)
		return &located[O]{prefixV2 + path, "no-store", out}, err
	})
}

// problem returns the response for an error of an operation.
func (v *v2) problem(o huma.Operation, err error) error {
	if errors.Is(err, fs.ErrNotExist) && !strings.Contains(o.Path, "{run}") { // the missing file is not a record
		err = errors.New(err.Error())
	}
	if invalid, ok := errors.AsType[auth.InputError](err); ok {
		return huma.NewError(invalid.Status(), invalid.Error())
	}
	switch {
	case errors.As(err, new(model.ConflictError)):
		return huma.Error409Conflict(err.Error())
	case errors.As(err, new(huma.StatusError)):
		return err
	case errors.As(err, new(projects.NotReadyError)):
		return huma.ErrorWithHeaders(huma.Error503ServiceUnavailable(err.Error()), http.Header{"Retry-After": {"5"}})
	case errors.As(err, new(model.NotFoundError)):
		return huma.Error404NotFound(err.Error())
	case errors.As(err, new(model.ForbiddenError)):
		return huma.Error403Forbidden(err.Error())
	case errors.As(err, new(model.UserError)):
		return huma.Error422UnprocessableEntity(err.Error())
	}
	return v.failed(err)
}

// requireRole fails unless the caller has a server-wide role.
func requireRole(ctx context.Context, role model.Role) error {
	if u := auth.From(ctx); u == nil || !u.Role.May(role) {
		return huma.Error403Forbidden("This requires the role " + string(role) + ".")
	}
	return nil
}
