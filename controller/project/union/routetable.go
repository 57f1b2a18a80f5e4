package union

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// routeTable holds routes as sorted lines: a quoted name, a tab, the route as JSON.
// ansible-core has 4,500 routes and a run asks for a few, so only these are decoded.
type routeTable string

func newRouteTable(routes map[string]*route) routeTable {
	lines := make([]string, 0, len(routes))
	for name, r := range routes {
		b, _ := json.Marshal(r) // only strings: it cannot fail
		lines = append(lines, strconv.Quote(name)+"\t"+string(b)+"\n")
	}
	slices.Sort(lines)
	return routeTable(strings.Join(lines, ""))
}

// get returns the route of a name, or nil.
func (t routeTable) get(name string) *route {
	key := strconv.Quote(name) + "\t"
	for rest := string(t); rest != ""; {
		start := strings.LastIndexByte(rest[:len(rest)/2], '\n') + 1
		line, after, _ := strings.Cut(rest[start:], "\n")
		if text, ok := strings.CutPrefix(line, key); ok {
			var r *route
			if json.Unmarshal([]byte(text), &r) != nil {
				return nil
			}
			return r
		}
		if line < key {
			rest = after
		} else {
			rest = rest[:start]
		}
	}
	return nil
}
