package ui

import (
	"errors"
	"net/http"
	"slices"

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

func (p *adminPages) servers(w http.ResponseWriter, r *http.Request) error {
	list, err := p.Services.DB.Servers(r.Context())
	if err != nil {
		return err
	}
	self := p.Services.Cluster
	page := &serversPage{Self: self.ID, Admin: isAdmin(r.Context())}
	page.KeysDiffer = slices.ContainsFunc(list, func(s model.Server) bool { return s.Up() && s.KeyID != self.Sealer.ID() })
	page.List = newList(r, "", "Filter servers")
	page.Servers = pageOf(page.List, list, func(s model.Server) string { return s.Name + " " + s.ID + " " + serverLabel(s).Word },
		byText("name", func(s model.Server) string { return s.Name }),
		byText("status", func(s model.Server) string { return serverLabel(s).Word }),
		byNumber("-runs", func(s model.Server) int { return s.Runs }),
		byNumber("-started", func(s model.Server) int64 { return s.Started.Unix() }))
	return p.show(w, r, http.StatusOK, "servers", adminPage("Servers", page), page.List)
}

func (p *adminPages) drain(drain bool) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		_, err := p.Services.Requests.Drain(r.Context(), r.PathValue("server"), drain)
		if errors.As(err, new(model.UserError)) {
			return errNoPage
		} else if err != nil {
			return err
		}
		return redirect(w, r, "/servers")
	}
}
