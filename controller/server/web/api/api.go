// Package api serves /api/v2, and the upload of records, which controllers send to /api/v1. The
// OpenAPI document is generated from the types of the operations.
//
// Package auth identifies the caller before a handler runs. The handlers call the same services as
// the pages of package ui (see dispatch.Services), so both are subject to the same rights and
// rules. Package client calls the API for the command line.
package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"sync"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/relay"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/damage"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/dispatch"
	"volant/controller/server/work/live"
	"volant/controller/server/work/notify"
	"volant/controller/server/work/scheduler"
)

// Options are the dependencies of the API.
type Options struct {
	History   *runindex.History
	Live      *live.Watcher
	Receiver  *record.Receiver
	Access    *auth.Access
	Services  *dispatch.Services
	Scheduler *scheduler.Scheduler
	Notifier  *notify.Notifier
	Relay     *relay.Relay // nil without a relay
	Log       *slog.Logger
	Release   string
	Reload    func() model.ReloadStatus
	BasePath  string // such as /volant; "" at the root

	CountAlerts func(result string, n int)
}

// security describes the authentication of every operation. The middleware of package auth enforces it.
var security = []map[string][]string{{"token": {}}, {"session": {}}}

func (v *v2) config() huma.Config {
	config := huma.DefaultConfig("Volant", v.Release)
	config.Info.Description = "All operations of the web interface. Errors are application/problem+json (RFC 9457)."
	config.OpenAPIPath, config.SchemasPath = prefixV2+"/openapi", ""
	config.RejectUnknownQueryParameters = true
	config.CreateHooks = nil // no $schema in answers
	config.DocsPath = ""     // its page loads scripts from elsewhere
	config.Security = security
	if v.BasePath != "" {
		config.Servers = []*huma.Server{{URL: v.BasePath}}
	}
	config.Components.SecuritySchemes = map[string]*huma.SecurityScheme{
		"token":   {Type: "http", Scheme: "bearer", Description: "An API token."},
		"session": {Type: "apiKey", In: "cookie", Name: "volant", Description: "A browser session."},
	}
	return config
}

// hideInputInErrors keeps huma's errors, which are configured globally, from echoing the input, which may be secret.
var hideInputInErrors = sync.OnceFunc(func() {
	plain := huma.NewError
	huma.NewError = func(status int, msg string, errs ...error) huma.StatusError {
		e := plain(status, msg, errs...)
		if m, ok := e.(*huma.ErrorModel); ok {
			for _, d := range m.Errors {
				d.Value = nil
			}
		}
		return e
	}
})

// failed returns the response for an internal error.
func (v *v2) failed(err error) huma.StatusError {
	if _, down := v.History.Down(); down || errors.Is(err, store.ErrUnavailable) {
		return huma.Error503ServiceUnavailable("The database is unavailable. Try again later.")
	}
	if missing, ok := errors.AsType[model.NotFoundError](err); ok {
		return huma.Error404NotFound(string(missing))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return huma.Error404NotFound("No such run.")
	}
	v.Log.Error("API request failed", "error", err)
	if status, message := damage.Explain(err); message != "" {
		return huma.NewError(status, message)
	}
	return huma.Error500InternalServerError("Internal server error. See the server log for details.")
}

type answer[T any] struct{ Body T }

// handle registers an operation and translates its errors.
func handle[I, O any](v *v2, o huma.Operation, do func(context.Context, *I) (*O, error)) {
	huma.Register(v.ops, o, func(ctx context.Context, in *I) (*O, error) {
		out, err := do(ctx, in)
		if err != nil {
			return nil, v.problem(o, err)
		}
		return out, nil
	})
}

// respond registers an operation that answers with a value.
func respond[I, O any](v *v2, o huma.Operation, do func(context.Context, *I) (O, error)) {
	handle(v, o, func(ctx context.Context, in *I) (*answer[O], error) {
		out, err := do(ctx, in)
		return &answer[O]{out}, err
	})
}

// act registers an operation that answers 204.
func act[I any](v *v2, o huma.Operation, do func(context.Context, *I) error) {
	o.DefaultStatus = http.StatusNoContent
	handle(v, o, func(ctx context.Context, in *I) (*struct{}, error) { return nil, do(ctx, in) })
}

// maxJSON is the size limit of a request body, unless the operation sets a higher one.
const maxJSON = 1 << 20

// checkBody refuses a body that is too long, truncated or not JSON, even if the operation takes
// none. Operations that take other data read it themselves.
func checkBody(ctx huma.Context, next func(huma.Context)) {
	o := ctx.Operation()
	if o.Method == http.MethodGet || o.RequestBody != nil && o.RequestBody.Content["application/json"] == nil {
		next(ctx)
		return
	}
	r, w := humago.Unwrap(ctx)
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, max(maxJSON, o.MaxBodyBytes)))
	switch _, tooLong := errors.AsType[*http.MaxBytesError](err); {
	case tooLong:
		auth.Problem(w, http.StatusRequestEntityTooLarge, "The request body is too long.")
	case err != nil || len(body) > 0 && !json.Valid(body):
		auth.Problem(w, http.StatusBadRequest, "The request body is incomplete or is not valid JSON.")
	default:
		r.Body = io.NopCloser(bytes.NewReader(body))
		next(ctx)
	}
}
