package recording

import (
	"strconv"

	"volant/controller/project/inventory"
	"volant/controller/report/record"
)

// ranges builds what record.Ranges returns, from ascending numbers that need not be kept.
type ranges struct {
	text       []byte // of the ranges before the last
	first, end int    // of the last range; end is behind it
}

func (r *ranges) add(n int) {
	if n < r.end {
		return
	}
	if n > r.end {
		r.text = r.appendLast(r.text)
		r.first = n
	}
	r.end = n + 1
}

func (r *ranges) appendLast(text []byte) []byte {
	if r.first == r.end {
		return text
	}
	if len(text) > 0 {
		text = append(text, ',')
	}
	text = strconv.AppendInt(text, int64(r.first), 10)
	if r.end-r.first > 1 {
		text = strconv.AppendInt(append(text, '-'), int64(r.end-1), 10)
	}
	return text
}

func (r *ranges) String() string { return string(r.appendLast(r.text)) }

type rangesByName map[string]*ranges

func (m rangesByName) add(name string, n int) {
	if m[name] == nil {
		m[name] = &ranges{}
	}
	m[name].add(n)
}

func (m rangesByName) texts() map[string]string {
	out := make(map[string]string, len(m))
	for name, r := range m {
		out[name] = r.String()
	}
	return out
}

// groupRanges returns record.Hosts.Groups. index has the place of each host.
func groupRanges(inv *inventory.Inventory, index map[string]int) map[string]string {
	groups := map[string]string{}
	for _, g := range inv.Groups() {
		if g.Name == "all" {
			continue
		}
		var members []int
		for _, h := range g.AllHosts() {
			if i, ok := index[h.Name]; ok {
				members = append(members, i)
			}
		}
		if len(members) > 0 {
			groups[g.Name] = record.Ranges(members)
		}
	}
	return groups
}
