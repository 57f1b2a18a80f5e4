package api

import (
	"context"

	"volant/controller/server/notify"
)

func (a *API) notices() {
	respond(a, operation("list-notices", "/notices", "List notifications and their delivery attempts, newest first"),
		func(ctx context.Context, in *struct {
			Before int64 `query:"before" minimum:"0" doc:"Only notifications older than this ID, for paging"`
			Most   int   `query:"most" minimum:"1" maximum:"1000" default:"100" doc:"The maximum number of notifications"`
		},
		) ([]*notify.Delivery, error) {
			return a.Notifier.List(ctx, in.Before, in.Most)
		})
}
