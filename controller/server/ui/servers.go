package ui

import (
	"errors"
	"net/http"
	"slices"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

// serversPage lists the servers that share the database.
type serversPage struct {
	Servers    []model.Server
	List       *List
	Self       string // the id of the one that answers
	KeysDiffer bool
	Admin      bool
}

func (p *Pages) servers(w http.ResponseWriter, r *http.Request) {
	list, err := p.Services.DB.Servers(r.Context())
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	self, who := p.Services.Cluster, auth.From(r.Context())
	page := &serversPage{Self: self.ID, Admin: who != nil && who.Role.May(model.Administrator)}
	page.KeysDiffer = slices.ContainsFunc(list, func(s model.Server) bool { return s.Up() && s.KeyID != self.Sealer.ID() })
	page.List = newList(r, "", "Filter servers")
	page.Servers = pageOf(page.List, list, func(s model.Server) string { return s.Name + " " + s.ID + " " + serverLabel(s).Word },
		byText("name", func(s model.Server) string { return s.Name }),
		byText("status", func(s model.Server) string { return serverLabel(s).Word }),
		byNumber("-runs", func(s model.Server) int { return s.Runs }),
		byNumber("-started", func(s model.Server) int64 { return s.Started.Unix() }))
	if !p.badList(w, r, page.List) {
		p.Render(w, r, http.StatusOK, "servers", adminPage("Servers", page))
	}
}

func (p *Pages) drain(drain bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, err := p.Services.Requests.Drain(r.Context(), r.PathValue("server"), drain)
		switch _, mistake := errors.AsType[model.UserError](err); {
		case mistake:
			p.Error(w, r, http.StatusNotFound, nil)
		case err != nil:
			p.Error(w, r, http.StatusInternalServerError, err)
		default:
			http.Redirect(w, r, "/servers", http.StatusSeeOther)
		}
	}
}
