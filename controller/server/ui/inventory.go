package ui

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/runindex"
)

// inventoryView is the inventory on a job's page.
type inventoryView struct {
	model.Inventory
	List   *List
	Page   []model.InventoryHost
	Sizes  map[string]int // of all groups
	Names  []string       // of the first groups
	Reload string
}

const (
	inventoryPageSize = 20
	shownGroups       = 30
)

func (p *jobPages) inventoryView(r *http.Request) (*inventoryView, error) {
	inventory, err := p.Services.Remote.Inventory(r.Context(), r.PathValue("project"), r.PathValue("job"))
	v := &inventoryView{Inventory: inventory, List: newList(r, "hosts.", "Filter by host or group"), Sizes: inventory.Groups()}
	names := slices.SortedFunc(maps.Keys(v.Sizes), runindex.CompareNames)
	v.List.Size, v.List.Anchor, v.Names = inventoryPageSize, "inventory", first(shownGroups, names)
	hosts := inventory.Hosts
	if group := v.List.chooseName("group", "Group", "All groups", names); group != "" {
		hosts = slices.DeleteFunc(slices.Clone(hosts), func(h model.InventoryHost) bool { return !slices.Contains(h.Groups, group) })
	}
	groups := func(h model.InventoryHost) string { return strings.Join(h.Groups, " ") }
	v.Page = pageOf(v.List, hosts, func(h model.InventoryHost) string { return h.Name + " " + groups(h) },
		byText("name", func(h model.InventoryHost) string { return h.Name }), byText("groups", groups))
	v.Reload = r.URL.RequestURI()
	return v, err
}
