package ui

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/model"
)

// answer is what the handler of a form has written. If that is a page, the browser is sent to
// /results/ID, so that a reload and Back show the page and submit nothing.
type answer struct {
	Status  int // 201 for a page that shows a new secret
	Headers http.Header
	Body    []byte
	Time    time.Time
	// Form has the fields of selectionPath, and is nil for other routes.
	Form url.Values

	refused bool // it is an error, which is not stored
}

// selectionPath takes a form that only shows a page, and whose hosts do not fit in an address.
// Its result is rendered again each time, so that it has the latest preview.
const selectionPath = "/jobs"

// secretShownFor is how long a reload still shows a new token or link.
const secretShownFor = 10 * time.Minute

// Header implements http.ResponseWriter.
func (a *answer) Header() http.Header { return a.Headers }

// WriteHeader implements http.ResponseWriter.
func (a *answer) WriteHeader(status int) { a.Status = status }

// Write implements io.Writer.
func (a *answer) Write(b []byte) (int, error) {
	a.Body = append(a.Body, b...)
	return len(b), nil
}

// send writes the answer. A redirect reaches the script as the status 204, because it could not
// read the fragment of an address that the browser has followed.
func (a *answer) send(w http.ResponseWriter, r *http.Request) {
	maps.Copy(w.Header(), a.Headers)
	if a.Status == http.StatusSeeOther && r.Header.Get(byScript) != "" {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	w.WriteHeader(a.Status)
	_, _ = w.Write(a.Body) // the client disconnected
}

// forwarding returns a redirect in place of a stored page.
func (a *answer) forwarding(id string) *answer {
	if a.Status == http.StatusSeeOther {
		return a
	}
	return &answer{Status: http.StatusSeeOther, Headers: http.Header{"Location": {"/results/" + id}}}
}

// sealer returns the cipher of an answer. The database has only the digest of id. A secret also
// needs the session, because id appears in the browser's history and in the logs of proxies.
func (p *renderer) sealer(r *http.Request, id string, secret bool) (*cluster.Sealer, error) {
	session := ""
	if secret && p.o.Access != nil {
		session = p.o.Access.SessionSecret(r)
	}
	sealer, err := cluster.NewSealer([]byte(digestOf(id, auth.From(r.Context()).Name, session)))
	if err != nil {
		return nil, fmt.Errorf("deriving the key of an answer: %w", err)
	}
	return sealer, nil
}

func (p *renderer) seal(r *http.Request, id string, a *answer) (string, error) {
	sealer, err := p.sealer(r, id, a.Status == http.StatusCreated)
	if err != nil {
		return "", err
	}
	stored := *a
	if stored.Form != nil {
		stored.Body = nil
	}
	return sealer.Seal(keyField, stored)
}

const errNoResult = model.NotFoundError("The result of this form is no longer available. A new token or link is shown for 10 minutes, and other results for a day.")

// storedAnswer returns the answer to a submission, or nil if there is none.
func (p *renderer) storedAnswer(r *http.Request, id string) (*answer, error) {
	sealed, err := p.o.Services.DB.SubmissionAnswer(r.Context(), digestOf(id))
	if err != nil || sealed == "" {
		return nil, err
	}
	for _, secret := range []bool{false, true} {
		sealer, err := p.sealer(r, id, secret)
		if err != nil {
			return nil, err
		}
		var a answer
		if sealer.Open(keyField, sealed, &a) == nil && (a.Status != http.StatusCreated || time.Since(a.Time) < secretShownFor) {
			return &a, nil
		}
	}
	return nil, errNoResult
}

// result shows the page with which a form was answered.
func (p *renderer) result(mux *http.ServeMux) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		a, err := p.storedAnswer(r, r.PathValue("result"))
		switch {
		case err != nil:
			return err
		case a == nil:
			return errNoResult
		case a.Form == nil:
			maps.Copy(w.Header(), a.Headers)
			write(w, http.StatusOK, a.Body)
			return nil
		}
		again := r.Clone(r.Context())
		again.Method, again.URL.Path, again.URL.RawPath = http.MethodPost, selectionPath, ""
		again.Form, again.PostForm = a.Form, a.Form
		mux.ServeHTTP(w, again)
		return nil
	}
}
