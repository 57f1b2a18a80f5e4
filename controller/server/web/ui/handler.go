package ui

import (
	"context"
	"errors"
	"io/fs"
	"net/http"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
)

// handler serves a page. If it returns an error, it has written nothing.
type handler func(http.ResponseWriter, *http.Request) error

// statusError gives an error another status than its type does.
type statusError struct {
	status int
	error
}

const (
	errNoPage = model.NotFoundError("There is no page at this address.")
	errRole   = model.ForbiddenError("Your role does not allow this.")
	errNoRun  = model.NotFoundError("This run does not exist, or its record was deleted after the retention period.")
)

// serve shows the errors of h.
func (p *renderer) serve(h handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := h(w, r); err != nil {
			p.fail(w, r, err)
		}
	}
}

// serveRecords is serve for a handler that reads records, so that a missing file is a missing run.
func (p *renderer) serveRecords(h handler) http.HandlerFunc {
	return p.serve(func(w http.ResponseWriter, r *http.Request) error {
		err := h(w, r)
		if errors.Is(err, fs.ErrNotExist) {
			return errNoRun
		}
		return err
	})
}

// fail answers with the status that fits an error.
func (p *renderer) fail(w http.ResponseWriter, r *http.Request, err error) {
	given, hasStatus := errors.AsType[*statusError](err)
	switch {
	case hasStatus:
		p.Error(w, r, given.status, given.error)
	case errors.As(err, new(projects.NotReadyError)):
		p.refuse(w, r, http.StatusServiceUnavailable, errorPage("Project not ready", err.Error()), err)
	case errors.As(err, new(model.NotFoundError)):
		p.Error(w, r, http.StatusNotFound, err)
	case errors.As(err, new(model.ForbiddenError)):
		p.Error(w, r, http.StatusForbidden, err)
	case errors.As(err, new(model.UserError)), isInputError(err):
		p.Error(w, r, http.StatusUnprocessableEntity, err)
	default:
		p.Error(w, r, http.StatusInternalServerError, err)
	}
}

// isInputError reports whether an error is about the input of an account form.
func isInputError(err error) bool { return errors.As(err, new(auth.InputError)) }

// notFoundIfInvalid is for calls whose only input is in the path.
func notFoundIfInvalid(err error) error {
	if isInputError(err) {
		return model.NotFoundError(err.Error())
	}
	return err
}

// show renders a page, unless one of its lists has an invalid parameter.
func (p *renderer) show(w http.ResponseWriter, r *http.Request, status int, name string, page *Page, lists ...*List) error {
	err := listError(lists...)
	if err == nil {
		p.Render(w, r, status, name, page)
	}
	return err
}

// redirect ends a handler by sending the reader to another page.
func redirect(w http.ResponseWriter, r *http.Request, address string) error {
	http.Redirect(w, r, address, http.StatusSeeOther)
	return nil
}

func isAdmin(ctx context.Context) bool {
	u := auth.From(ctx)
	return u != nil && u.Role.May(model.Administrator)
}
