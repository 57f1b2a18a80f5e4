package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
)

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
		Problem(w, http.StatusRequestEntityTooLarge, "The request body is too long.")
	case err != nil || len(body) > 0 && !json.Valid(body):
		Problem(w, http.StatusBadRequest, "The request body is incomplete or is not valid JSON.")
	default:
		r.Body = io.NopCloser(bytes.NewReader(body))
		next(ctx)
	}
}
