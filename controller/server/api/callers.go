package api

import (
	"context"
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"volant/controller/server/auth"
	"volant/controller/server/relay"
)

// caller is a host that nobody can reach, whose agent calls the server.
type caller struct {
	Name      string    `json:"name"`
	Groups    []string  `json:"groups"`
	Connected time.Time `json:"connected,omitzero" doc:"Since when; missing for one that is away"`
	Seen      time.Time `json:"last_seen"`
	Address   string    `json:"address"`
	System    string    `json:"system,omitempty"`
	Release   string    `json:"release" doc:"Of the agent"`
	Agent     string    `json:"agent" doc:"The key of the agent, in base64"`
}

// enrolled is a command that lets hosts in.
type enrolled struct {
	Command string    `json:"command" doc:"Installs the agent where it is run"`
	Expires time.Time `json:"expires"`
}

func (a *API) callers() {
	if a.Relay == nil {
		return
	}
	huma.Register(a.huma, operation("list-callers", "/access/callers", "Hosts that nobody can reach, whose agents call the server"),
		func(ctx context.Context, _ *struct{}) (*answer[[]caller], error) {
			list, err := a.Relay.Hosts.List(ctx)
			if err != nil {
				return nil, a.failed(err)
			}
			out := []caller{}
			for _, h := range list {
				out = append(out, caller{h.Name, h.Groups, a.Relay.Connected(h.Agent), h.Seen, h.Address, h.System, h.Release, base64.StdEncoding.EncodeToString(h.Agent)})
			}
			return &answer[[]caller]{out}, nil
		})
	o := operation("enrol-hosts", "/access/callers", "Make the command that installs the agent on such hosts")
	o.Method, o.DefaultStatus = http.MethodPost, http.StatusCreated
	huma.Register(a.huma, o, func(ctx context.Context, in *struct {
		Body struct {
			Hosts  int      `json:"hosts" minimum:"1" maximum:"100000" doc:"How many it is good for"`
			Days   int      `json:"days" minimum:"1" maximum:"399" doc:"How long it is good"`
			Groups []string `json:"groups,omitempty" maxItems:"50" doc:"Groups of the inventory that they come into"`
		}
	},
	) (*answer[enrolled], error) {
		e := relay.Enrolment{Hosts: in.Body.Hosts, Groups: in.Body.Groups, Expires: time.Now().AddDate(0, 0, in.Body.Days), Who: auth.From(ctx).Name}
		if err := e.Check(time.Now()); err != nil {
			return nil, huma.Error422UnprocessableEntity(err.Error())
		}
		command, err := a.Relay.Enrol(ctx, e)
		if err != nil {
			return nil, a.failed(err)
		}
		a.Access.Log(ctx, "hosts may be enrolled", strings.Join(e.Groups, ", "), strconv.Itoa(e.Hosts)+" until "+e.Expires.Format(time.DateOnly))
		return &answer[enrolled]{enrolled{command, e.Expires}}, nil
	})
}
