package ui

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"volant/controller/server/model"
)

// mark notes that the reader looks after a finding, or silences it.
func (p *Pages) mark(w http.ResponseWriter, r *http.Request) {
	m := &model.Mark{
		Reason: strings.TrimSpace(r.PostForm.Get("reason")),
		Key:    model.FindingKey{State: model.HostStatus(r.PostForm.Get("state")), Job: r.PostForm.Get("job"), Task: r.PostForm.Get("task")},
	}
	if r.PostForm.Get("what") == "silence" {
		day, err := time.ParseInLocation(time.DateOnly, r.PostForm.Get("until"), time.Local)
		if err != nil {
			p.Error(w, r, http.StatusUnprocessableEntity, errors.New("Choose the last day of the silence.")) //nolint:staticcheck // shown as it is
			return
		}
		m.Until = day.AddDate(0, 0, 1) // the day counts
	}
	err := p.History.Mark(r.Context(), m)
	if err != nil {
		p.requestError(w, r, err)
		return
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// unmark takes a mark back.
func (p *Pages) unmark(w http.ResponseWriter, r *http.Request) {
	id, err := strconv.ParseInt(r.PathValue("mark"), 10, 64)
	if err != nil {
		p.Error(w, r, http.StatusNotFound, nil)
		return
	}
	_, err = p.History.Unmark(r.Context(), id)
	if err != nil {
		p.requestError(w, r, err)
		return
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
}
