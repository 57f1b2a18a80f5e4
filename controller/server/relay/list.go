package relay

import (
	"context"

	"volant/controller/server/model"
)

// After returns the first hosts whose names sort after a name, by name.
func (h *Hosts) After(ctx context.Context, name string, limit int) ([]model.EnrolledHost, error) {
	list, err := h.DB.EnrolledHostsAfter(ctx, name, limit)
	for i := range list {
		list[i].Seen = h.lastSeen(list[i])
	}
	return list, err
}

// Named returns a host, or nil.
func (h *Hosts) Named(ctx context.Context, name string) (*model.EnrolledHost, error) {
	host, err := h.DB.EnrolledHostNamed(ctx, name)
	if host != nil {
		host.Seen = h.lastSeen(*host)
	}
	return host, err
}
