package api

import (
	"context"
	"encoding/json"

	"volant/controller/events"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
)

// host describes a host, with its facts.
type host struct {
	*runindex.Host
	Facts json.RawMessage `json:"facts,omitempty"`
}

func (a *API) hosts() {
	handle(a, operation("list-hosts", "/hosts", "List hosts by name"),
		func(ctx context.Context, in *struct {
			Group  string `query:"group" doc:"Filter by inventory group"`
			State  string `query:"state" enum:"ok,drifted,intended,new,failing,silent,unknown" doc:"Filter by status"`
			Text   string `query:"text" doc:"Filter by text in the name"`
			Offset int    `query:"offset" minimum:"0" doc:"The number of hosts to skip"`
			Limit  int    `query:"most" minimum:"1" doc:"The maximum number of hosts; default: all"`
		},
		) (*listPage[*runindex.HostLine], error) {
			list, total, err := a.History.Hosts(ctx, runindex.HostQuery{Group: in.Group, State: model.HostStatus(in.State), Text: in.Text, Offset: in.Offset, Limit: in.Limit})
			return &listPage[*runindex.HostLine]{total, list}, err
		})
	respond(a, operation("get-host", "/hosts/{host}", "Get a host"),
		func(ctx context.Context, in *struct {
			Host string `path:"host" doc:"The inventory name of the host"`
		},
		) (*host, error) {
			h, err := a.host(ctx, in.Host)
			if err != nil {
				return nil, err
			}
			out := &host{Host: h}
			if h.Facts != nil {
				out.Facts = json.RawMessage(events.Dump(h.Facts, -1, true))
			}
			return out, nil
		})
}

func (a *API) host(ctx context.Context, name string) (*runindex.Host, error) {
	h, err := a.History.Host(ctx, name)
	if h == nil && err == nil {
		err = model.NotFoundError("No such host.")
	}
	return h, err
}
