package api

import (
	"context"
	"net/http"
	"reflect"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"volant/controller/server/model"
	"volant/controller/server/notify"
	"volant/controller/server/runindex"
)

type answer[T any] struct{ Body T }

// listPage is a part of a list.
type listPage[T any] struct {
	Total int `header:"Total-Count" doc:"The total number of items"`
	Body  []T
}

// schemaName keeps the released names of the schemas whose Go types have other names.
func schemaName(t reflect.Type, hint string) string {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch t {
	case reflect.TypeFor[runindex.Finding]():
		return "Look"
	case reflect.TypeFor[fleetStatus]():
		return "Fleet"
	case reflect.TypeFor[notify.Notification]():
		return "Notice"
	case reflect.TypeFor[notify.Attempt]():
		return "Try"
	}
	return huma.DefaultSchemaNamer(t, hint)
}

type fleetStatus struct {
	*runindex.Fleet
	Failures []model.Failure `json:"failures,omitempty" doc:"Current failures of projects and jobs"`
}

func (a *API) fleet() {
	respond(a, operation("get-fleet", "/fleet", "Get the status of all hosts and the open findings"),
		func(ctx context.Context, in *struct {
			Group string `query:"group" doc:"Only hosts of this group"`
		},
		) (fleetStatus, error) {
			out, err := a.fleetStatus(ctx, in.Group)
			if err != nil {
				return fleetStatus{}, err
			}
			out.Jobs = out.JobsWithStates(len(out.Jobs))
			return out, nil
		})
	handle(a, operation("list-changes", "/changes", "List recent changes"),
		func(ctx context.Context, in *struct {
			Since time.Time `query:"since" doc:"Only changes at or after this time; default: 24 hours ago"`
			Group string    `query:"group" doc:"Only runs on a host of this group"`
			Limit int       `query:"most" minimum:"1" maximum:"1000" default:"20" doc:"The maximum number of changes"`
		},
		) (*listPage[model.Change], error) {
			list, total, err := a.recentChanges(ctx, in.Since, in.Group, in.Limit)
			return &listPage[model.Change]{total, list}, err
		})
	respond(a, operation("search", "/search", "Search hosts, runs, tasks, messages, packages and commits"),
		func(ctx context.Context, in *struct {
			Text string `query:"q" required:"true" minLength:"1" maxLength:"500" doc:"The search text"`
		},
		) (*runindex.Found, error) {
			return a.History.Search(ctx, in.Text)
		})
}

func (a *API) fleetStatus(ctx context.Context, group string) (out fleetStatus, err error) {
	if out.Fleet, err = a.History.Fleet(ctx, group); err == nil && a.Services != nil {
		out.Failures, err = a.Services.Projects.Failures(ctx)
	}
	return out, err
}

func (a *API) recentChanges(ctx context.Context, since time.Time, group string, limit int) (list []model.Change, total int, err error) {
	if since.IsZero() {
		since = time.Now().Add(-24 * time.Hour)
	}
	return a.History.Index.RecentChanges(ctx, since, group, limit)
}

func (a *API) findings() {
	respond(a, change(http.MethodPost, "mark-finding", "/findings/marks", "Acknowledge a finding, or silence it until a given time", http.StatusCreated), func(ctx context.Context, in *struct {
		Body struct {
			model.FindingKey
			Reason string    `json:"reason,omitempty" maxLength:"1000" doc:"Visible to other users; required for a silence"`
			Until  time.Time `json:"until,omitzero" required:"false" doc:"Silence the finding until this time. If omitted, the finding is acknowledged"`
		}
	},
	) (*model.Mark, error) {
		m := &model.Mark{Reason: in.Body.Reason, Until: in.Body.Until, Key: in.Body.FindingKey}
		if err := a.History.Mark(ctx, m); err != nil {
			return nil, err
		}
		return m, nil
	})
	act(a, change(http.MethodDelete, "unmark-finding", "/findings/marks/{mark}", "End an acknowledgment or a silence", http.StatusNoContent), func(ctx context.Context, in *struct {
		Mark int64 `path:"mark" minimum:"1" doc:"The ID of the acknowledgment or silence"`
	},
	) error {
		return a.History.Unmark(ctx, in.Mark)
	})
}
