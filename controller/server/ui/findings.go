package ui

import (
	"net/http"
	"strings"
	"time"

	"volant/controller/server/model"
)

// mark notes that the reader looks after a finding, or silences it.
func (p *fleetPages) mark(w http.ResponseWriter, r *http.Request) error {
	m := &model.Mark{
		Reason: strings.TrimSpace(r.PostForm.Get("reason")),
		Key:    model.FindingKey{State: model.HostStatus(r.PostForm.Get("state")), Job: r.PostForm.Get("job"), Task: r.PostForm.Get("task")},
	}
	if r.PostForm.Get("what") == "silence" {
		day, err := time.ParseInLocation(time.DateOnly, r.PostForm.Get("until"), time.Local)
		if err != nil {
			return model.UserError("Choose the last day of the silence.")
		}
		m.Until = day.AddDate(0, 0, 1) // the day counts
	}
	if err := p.History.Mark(r.Context(), m); err != nil {
		return err
	}
	return redirect(w, r, "/")
}

// unmark takes a mark back.
func (p *fleetPages) unmark(w http.ResponseWriter, r *http.Request) error {
	if err := p.History.Unmark(r.Context(), pathID(r, "mark")); err != nil {
		return err
	}
	return redirect(w, r, "/")
}
