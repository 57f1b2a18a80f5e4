package api

import (
	"context"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
)

// JobInventory is a page of the hosts of a job's inventory that are within its limit.
type JobInventory struct {
	Page[InventoryHost]
	Pending  bool      `json:"pending" doc:"The server is listing the hosts or checking for changes. Ask again for the current ones"`
	ListedAt time.Time `json:"listed_at,omitzero" doc:"Absent until the first listing has finished"`
	Error    string    `json:"error,omitempty" doc:"Why the hosts are unknown"`
}

// InventoryHost is a host of a job's inventory.
type InventoryHost struct {
	Name   string       `json:"name"`
	Groups List[string] `json:"groups" doc:"Including parent groups"`
}

func (v *v2) jobInventory(ctx context.Context, in *struct {
	JobInput
	Paging
	InGroup
	Text string `query:"q" maxLength:"500" doc:"Text in the name"`
},
) (*JobInventory, error) {
	inventory, err := v.Services.Remote.Inventory(ctx, in.Project, in.Job)
	if err != nil {
		return nil, err
	}
	hosts := each(inventory.Hosts, func(h model.InventoryHost) InventoryHost { return InventoryHost{h.Name, h.Groups} })
	page, err := pageByKey(in.Paging, slices.DeleteFunc(hosts, func(h InventoryHost) bool {
		return in.Group != "" && !slices.Contains(h.Groups, in.Group) || lacks(h.Name, in.Text)
	}), func(h InventoryHost) string { return h.Name })
	return &JobInventory{page, inventory.Pending, inventory.Listed, inventory.Error}, err
}

// lacks reports whether a filter excludes a text, ignoring case.
func lacks(text, filter string) bool {
	return !strings.Contains(strings.ToLower(text), strings.ToLower(filter))
}
