package lockout

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"volant/wire"
)

// vlanFilters has the VLANs of each bridge that filters them, and of each of its ports, as
// arguments of bridge vlan add such as "vid 10 pvid untagged".
type vlanFilters map[string][]string

// defaultVLAN is what a link gets when it joins a bridge.
const defaultVLAN = "vid 1 pvid untagged"

// vlanFiltering returns the setting of a bridge, "0" or "1", and "" for other links.
func vlanFiltering(h *host, link string) string {
	file := "/sys/class/net/" + link + "/bridge/vlan_filtering"
	return strings.TrimSpace(h.readFiles(file)[file])
}

func readVLANs(ctx context.Context, h *host) vlanFilters {
	var links []struct {
		Name  string `json:"ifname"`
		VLANs []struct {
			First int      `json:"vlan"`
			Last  int      `json:"vlanEnd"`
			Flags []string `json:"flags"`
		} `json:"vlans"`
	}
	out, err := h.run(ctx, "", "bridge", "-json", "-compressvlans", "vlan", "show")
	if err != nil || json.Unmarshal([]byte(out), &links) != nil {
		return nil
	}

	filters := vlanFilters{}
	for _, link := range links {
		if vlanFiltering(h, link.Name) != "1" && vlanFiltering(h, link.Name+"/master") != "1" {
			continue
		}
		for _, v := range link.VLANs {
			args := "vid " + strconv.Itoa(v.First)
			if v.Last > v.First {
				args += "-" + strconv.Itoa(v.Last)
			}
			if slices.Contains(v.Flags, "PVID") {
				args += " pvid"
			}
			if slices.Contains(v.Flags, "Egress Untagged") {
				args += " untagged"
			}
			filters[link.Name] = append(filters[link.Name], args)
		}
	}
	return filters
}

// restoreVLANs adds back the filters that links lose with their bridge. Of other VLANs it removes
// only the default one, which would connect a guest to another network.
func (l *live) restoreVLANs(ctx context.Context) (items []wire.UndoItem) {
	wanted := vlanFilters{}
	maps.Copy(wanted, l.left.VLANs)
	maps.Copy(wanted, l.VLANs)
	if len(wanted) == 0 {
		return nil
	}
	apply := func(command string) {
		_, err := l.run(ctx, "", strings.Fields(command)...)
		items = append(items, result(wire.ChangeExternal, command, err))
	}

	links := slices.Sorted(maps.Keys(wanted))
	for _, link := range links {
		if vlanFiltering(l.host, link) == "0" {
			apply("ip link set dev " + link + " type bridge vlan_filtering 1")
		}
	}

	now := readVLANs(ctx, l.host)
	for _, link := range links {
		device := "dev " + link
		if vlanFiltering(l.host, link) != "" {
			device += " self"
		} else if vlanFiltering(l.host, link+"/master") != "1" { // its guest may have stopped
			continue
		}

		if slices.Contains(now[link], defaultVLAN) && !slices.Contains(wanted[link], defaultVLAN) {
			apply("bridge vlan del " + device + " vid 1")
		}
		for _, vlan := range wanted[link] {
			if !slices.Contains(now[link], vlan) {
				apply("bridge vlan add " + device + " " + vlan)
			}
		}
	}
	return items
}
