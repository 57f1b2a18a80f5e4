package ui

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/wait"
)

// This file makes every form act once. Each page gives its forms a random key. The first request
// with a key and certain values is handled, and any other gets its answer, also on another server.
// A request without a key comes from a program, and is handled each time.

const (
	// keyField is the hidden field with the key. Only the handlers that begin a session see it.
	keyField = "submission"
	// byScript is the header of a form that the script submits without leaving the page.
	byScript = "Volant-Form"

	// handlingTimeout limits the handler of a form, which continues if the browser disconnects.
	handlingTimeout = 10 * time.Minute
	// writeTimeout limits each write of a submission, and urgentTimeout those of an urgent form.
	writeTimeout  = time.Minute
	urgentTimeout = 5 * time.Second
	// repeatTimeout is how long a repeated submission waits for the answer to the first.
	repeatTimeout  = time.Minute
	repeatInterval = 100 * time.Millisecond
)

const errUnanswered = model.UserError("This form was already submitted, and its result is not known. Reload the page to see whether it took effect.")

// withSubmissionKeys gives a new key to the forms of a page that are posted, also if it is a stored
// page that has one. html/template escapes angle brackets in text, so only markup matches.
func withSubmissionKeys(page []byte) []byte {
	const start = `<input type="hidden" name="` + keyField + `" value="`
	key := rand.Text()
	parts := bytes.SplitAfter(page, []byte("<form "))
	for i, part := range parts[1:] {
		attributes, rest, _ := bytes.Cut(part, []byte(">"))
		if !bytes.Contains(attributes, []byte(`method="post"`)) {
			continue
		}
		if bytes.HasPrefix(rest, []byte(start)) {
			_, rest, _ = bytes.Cut(rest, []byte(">"))
		}
		parts[i+1] = fmt.Appendf(nil, `%s>%s%s">%s`, attributes, start, key, rest)
	}
	return bytes.Join(parts, nil)
}

// submit passes a form to its handler, unless it was submitted before.
func (p *renderer) submit(mux *http.ServeMux, w http.ResponseWriter, r *http.Request) {
	key, user := r.PostForm.Get(keyField), auth.From(r.Context())
	if key == "" {
		mux.ServeHTTP(w, r)
		return
	}
	if user == nil || beginsSession(r) { // strangers must not write to the database
		handle(mux, r).send(w, r)
		return
	}
	r.PostForm.Del(keyField)
	id := digestOf(user.Name, key, r.URL.RequestURI(), r.PostForm.Encode())
	a, err := p.answerOnce(mux, r, id)
	if err != nil {
		p.fail(w, r, err)
		return
	}
	a.send(w, r)
}

// beginsSession reports whether a form logs a user in. Doing that twice does no harm.
func beginsSession(r *http.Request) bool {
	return r.URL.Path == "/login" || strings.HasPrefix(r.URL.Path, "/first/") || strings.HasPrefix(r.URL.Path, "/invite/")
}

// isUrgent reports whether a form is handled even if its submission cannot be stored. A stuck
// database must not block Cancel or Log out, and doing either twice does no harm.
func isUrgent(r *http.Request) bool {
	path := r.URL.Path
	ofRequest := strings.HasPrefix(path, "/requests/") || strings.HasPrefix(path, "/pipelines/")
	return path == "/logout" || (ofRequest && strings.HasSuffix(path, "/cancel"))
}

func digestOf(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:])
}

// answerOnce handles a submission, or waits for the answer of the request that does.
func (p *renderer) answerOnce(mux *http.ServeMux, r *http.Request, id string) (*answer, error) {
	ctx, cancel := context.WithTimeout(r.Context(), repeatTimeout)
	defer cancel()
	for {
		var first bool
		err := p.updateSubmission(r, func(ctx context.Context, tx *store.Tx) (err error) {
			first, err = tx.ClaimSubmission(ctx, digestOf(id), auth.From(ctx).Name, time.Now())
			return err
		})
		switch {
		case err != nil && isUrgent(r):
			return handle(mux, r), nil
		case err != nil: // another server may be handling the other half of a double click
			return nil, err
		case first:
			return p.answerFirst(mux, r, id), nil
		}
		switch a, err := p.storedAnswer(r, id); {
		case err != nil:
			return nil, err
		case a != nil:
			return a.forwarding(id), nil
		}
		if !wait.Sleep(ctx, repeatInterval) {
			return nil, &statusError{http.StatusConflict, errUnanswered}
		}
	}
}

// answerFirst handles a claimed submission and stores its answer.
func (p *renderer) answerFirst(mux *http.ServeMux, r *http.Request, id string) *answer {
	a := handle(mux, r)
	err := p.updateSubmission(r, func(ctx context.Context, tx *store.Tx) error {
		if a.refused { // the same values may be accepted later
			return tx.DeleteSubmission(ctx, digestOf(id))
		}
		sealed, err := p.seal(r, id, a)
		if err != nil {
			return err
		}
		return tx.SetSubmissionAnswer(ctx, digestOf(id), sealed)
	})
	if err != nil || a.refused {
		return a
	}
	return a.forwarding(id)
}

// updateSubmission writes to the database even if the browser has disconnected. It logs errors.
func (p *renderer) updateSubmission(r *http.Request, do func(context.Context, *store.Tx) error) error {
	if _, down := p.o.History.Down(); down {
		return store.ErrUnavailable
	}

	timeout := writeTimeout
	if isUrgent(r) {
		timeout = urgentTimeout
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), timeout)
	defer cancel()
	if err := p.o.Services.DB.Update(ctx, func(tx *store.Tx) error { return do(ctx, tx) }); err != nil {
		p.o.Log.Warn("Storing the submission of a form failed", "error", err)
		return fmt.Errorf("storing a submission: %w", err)
	}
	return nil
}

// handle runs the handler of a form to its end: on a double click, a browser drops the first
// request, and the second one needs its answer.
func handle(mux *http.ServeMux, r *http.Request) *answer {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), handlingTimeout)
	defer cancel()
	a := &answer{Status: http.StatusOK, Headers: http.Header{}, Time: time.Now()}
	mux.ServeHTTP(a, r.WithContext(ctx))
	if r.URL.Path == selectionPath {
		a.Form = r.PostForm
	}
	return a
}
