package ui

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// Size limits of forms, in bytes.
const (
	maxForm      = 64 << 10
	maxHostsForm = 4 << 20 // one field for each selected host of a run
)

// hostForms are the routes whose forms name hosts.
var hostForms = []string{"POST /runs/{run}/again", "POST /jobs", "POST /jobs/{project}/{job}/hosts", "POST /jobs/{project}/{job}/remediate"}

// withForm fills r.PostForm before the handler of mux runs. A body that is too long or
// malformed reaches no handler, so none can take it for an empty form.
func (p *renderer) withForm(mux *http.ServeMux) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || r.Method == http.MethodHead || strings.HasPrefix(r.URL.Path, "/hooks/") { // webhooks are not forms
			mux.ServeHTTP(w, r)
			return
		}
		limit := int64(maxForm)
		if _, pattern := mux.Handler(r); slices.Contains(hostForms, pattern) {
			limit = maxHostsForm
		}
		fields, err := readForm(r.Header, http.MaxBytesReader(w, r.Body, limit))
		switch _, tooLong := errors.AsType[*http.MaxBytesError](err); {
		case tooLong:
			p.Error(w, r, http.StatusRequestEntityTooLarge, fmt.Errorf("The form is too long: the limit is %d KB. Nothing was changed.", limit>>10)) //nolint:staticcheck // shown as it is
		case err != nil:
			p.Error(w, r, http.StatusBadRequest, fmt.Errorf("The form is malformed: %w. Nothing was changed.", err)) //nolint:staticcheck // shown as it is
		default:
			r.Form, r.PostForm = fields, fields
			p.submit(mux, w, r)
		}
	})
}

// readForm is stricter than Request.ParseForm, which ignores bodies of other types, and it has
// no limit on the number of fields. Its errors do not quote the body, which may hold a password.
func readForm(header http.Header, from io.Reader) (url.Values, error) {
	const formType = "application/x-www-form-urlencoded"
	body, err := io.ReadAll(from)
	if err != nil {
		return nil, err
	}
	if strings.TrimSpace(string(body)) == "{}" { // what scripts that always send JSON send to a route without fields
		body = nil
	}
	if kind, _, _ := mime.ParseMediaType(header.Get("Content-Type")); len(body) > 0 && (kind != formType || header.Get("Content-Encoding") != "") {
		return nil, errors.New("it is not sent as " + formType)
	}
	fields := url.Values{}
	for field := range strings.FieldsFuncSeq(string(body), func(c rune) bool { return c == '&' }) {
		name, value, found := strings.Cut(field, "=")
		name, nameErr := url.QueryUnescape(name)
		value, valueErr := url.QueryUnescape(value)
		if !found || name == "" || nameErr != nil || valueErr != nil || strings.ContainsAny(name, `"{`) || strings.Contains(field, ";") {
			return nil, errors.New("a field is not a URL-encoded name=value pair")
		}
		fields.Add(name, value)
	}
	return fields, nil
}
