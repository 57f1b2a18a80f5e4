package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"volant/controller/server/auth"
)

// checkInput refuses input that huma would ignore or take for absent, which could widen a request
// to all hosts. It follows checkBody, which bounds the body.
func checkInput(ctx huma.Context, next func(huma.Context)) {
	r, w := humago.Unwrap(ctx)
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		auth.Problem(w, http.StatusBadRequest, "The query string is malformed.")
		return
	}
	problem := queryProblem(query)
	if problem == "" && r.Method != http.MethodGet && r.Method != http.MethodHead && ctx.Operation().Metadata[foreignBody] == nil {
		body, _ := io.ReadAll(r.Body) // it is in memory
		r.Body = io.NopCloser(bytes.NewReader(body))
		problem = bodyProblem(body, ctx.Operation().RequestBody != nil)
	}
	if problem != "" {
		auth.Problem(w, http.StatusUnprocessableEntity, problem)
		return
	}
	next(ctx)
}

func queryProblem(query url.Values) string {
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if values := query[name]; len(values) > 1 || values[0] == "" {
			return fmt.Sprintf("The query parameter %.100q must have exactly one value that is not empty.", name)
		}
	}
	return ""
}

func bodyProblem(body []byte, expected bool) string {
	if len(body) == 0 {
		return ""
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal(body, &fields) != nil || fields == nil {
		return "The request body must be a JSON object."
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		switch {
		case !expected || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz_") != "": // huma ignores case
			return fmt.Sprintf("The field %.100q is unknown.", name)
		case string(fields[name]) == "null":
			return fmt.Sprintf("The field %.100q is null. Give it a value or leave it out.", name)
		}
	}
	return ""
}
