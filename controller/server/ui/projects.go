package ui

import (
	"errors"
	"fmt"
	"net/http"

	"volant/controller/server/model"
)

// syncProject fetches a project. The page Jobs shows the result.
func (p *jobPages) syncProject(w http.ResponseWriter, r *http.Request) error {
	err := p.Services.Projects.Sync(r.Context(), r.PathValue("project"))
	if errors.As(err, new(model.NotFoundError)) || errors.As(err, new(model.ForbiddenError)) {
		return err
	}
	return redirect(w, r, "/jobs")
}

// maxWebhook is the largest payload that GitHub sends.
const maxWebhook = 25 << 20

// webhook receives the call of a git host after a push. The signature authenticates it.
func (p *jobPages) webhook(w http.ResponseWriter, r *http.Request) {
	err := p.Services.Projects.Webhook(model.Unrestricted(r.Context()), r.PathValue("project"), r.Header, http.MaxBytesReader(w, r.Body, maxWebhook))
	if err == nil {
		w.WriteHeader(http.StatusAccepted)
		return
	}
	status := http.StatusForbidden
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		status, err = http.StatusRequestEntityTooLarge, fmt.Errorf("the body is larger than %d MB", maxWebhook>>20)
	}
	p.Log.Warn("A webhook was refused", "project", fmt.Sprintf("%.100s", r.PathValue("project")), "error", err)
	http.Error(w, "The webhook was rejected. See the server log for the reason.", status)
}
