package api

import (
	"context"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"volant/controller/server/model"
)

func (a *API) findings() {
	mark := operation("mark-finding", "/findings/marks", "Acknowledge a finding, or silence it until a given time")
	mark.Method, mark.DefaultStatus = http.MethodPost, http.StatusCreated
	huma.Register(a.huma, mark, func(ctx context.Context, in *struct {
		Body struct {
			model.FindingKey
			Reason string    `json:"reason,omitempty" maxLength:"1000" doc:"Visible to other users; required for a silence"`
			Until  time.Time `json:"until,omitzero" required:"false" doc:"Silence the finding until this time. If omitted, the finding is acknowledged"`
		}
	},
	) (*answer[*model.Mark], error) {
		m := &model.Mark{Reason: in.Body.Reason, Until: in.Body.Until, Key: in.Body.FindingKey}
		if err := a.History.Mark(ctx, m); err != nil {
			return nil, a.requestError(err)
		}
		return &answer[*model.Mark]{m}, nil
	})
	end := operation("unmark-finding", "/findings/marks/{mark}", "End an acknowledgment or a silence")
	end.Method, end.DefaultStatus = http.MethodDelete, http.StatusNoContent
	huma.Register(a.huma, end, func(ctx context.Context, in *struct {
		Mark int64 `path:"mark" minimum:"1" doc:"The ID of the acknowledgment or silence"`
	},
	) (*struct{}, error) {
		return nil, a.requestError(a.History.Unmark(ctx, in.Mark))
	})
}
