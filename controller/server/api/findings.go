package api

import (
	"context"
	"net/http"
	"time"

	"volant/controller/server/model"
)

func (a *API) findings() {
	serve(a, change(http.MethodPost, "mark-finding", "/findings/marks", "Acknowledge a finding, or silence it until a given time", http.StatusCreated), func(ctx context.Context, in *struct {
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
	perform(a, change(http.MethodDelete, "unmark-finding", "/findings/marks/{mark}", "End an acknowledgment or a silence", http.StatusNoContent), func(ctx context.Context, in *struct {
		Mark int64 `path:"mark" minimum:"1" doc:"The ID of the acknowledgment or silence"`
	},
	) error {
		return a.History.Unmark(ctx, in.Mark)
	})
}
