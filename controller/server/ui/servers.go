package ui

import (
	"errors"
	"net/http"
	"slices"

	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/model"
)

// serversPage lists the servers that share the database.
type serversPage struct {
	Servers    []cluster.Server
	Self       string // the id of the one that answers
	KeysDiffer bool
	Admin      bool
}

func (p *Pages) servers(w http.ResponseWriter, r *http.Request) {
	list, err := cluster.List(r.Context(), p.Executor.DB)
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	self, who := p.Executor.Cluster, auth.From(r.Context())
	page := &serversPage{Servers: list, Self: self.ID, Admin: who != nil && who.Role.May(auth.Administrator)}
	page.KeysDiffer = slices.ContainsFunc(list, func(s cluster.Server) bool { return s.Up() && s.KeyID != self.Sealer.ID() })
	p.Render(w, r, http.StatusOK, "servers", &Page{Title: "Servers", Section: "jobs", Data: page})
}

func (p *Pages) drain(drain bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, err := p.Executor.Drain(r.Context(), r.PathValue("server"), drain)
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
