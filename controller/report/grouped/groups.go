package grouped

import (
	"cmp"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

// result is what hosts must have in common to be shown together.
type result struct {
	status     status
	task       string // only in the summary
	text, diff string
	delegated  bool // an error in text is that of another host
}

// group is a result with its hosts.
type group struct {
	result
	hosts []string
}

// groups collects hosts by their results. The zero value is empty.
type groups struct {
	byResult map[result]*group
	list     []*group
}

// minHostName is the length below which a host's name is too likely a part of other words.
const minHostName = 3

// sshAddress matches the address in the error of a failed connection.
var sshAddress = lazyregexp.New(`(via ssh: ssh: connect to host )\S+ port \d+`)

// add puts a host into the group of its result. Errors that differ only in the name or the address
// of the host are equal, and then have HOST in its place.
func (g *groups) add(host string, r result) {
	key := r
	if r.status >= ignored && !r.delegated {
		key.text = sshAddress.ReplaceAllString(r.text, "${1}HOST")
	}
	if r.status >= ignored && len(host) >= minHostName {
		key.text = strings.ReplaceAll(key.text, host, "HOST")
	}
	if found := g.byResult[key]; found != nil {
		found.hosts = append(found.hosts, host)
		if found.text != r.text {
			found.text = key.text
		}
		return
	}
	if g.byResult == nil {
		g.byResult = map[result]*group{}
	}
	added := &group{result: r, hosts: []string{host}}
	g.byResult[key] = added
	g.list = append(g.list, added)
}

// sorted returns the groups, problems first, and then those with the most hosts.
func (g *groups) sorted() []*group {
	slices.SortStableFunc(g.list, func(a, b *group) int {
		return cmp.Or(cmp.Compare(b.status, a.status), cmp.Compare(len(b.hosts), len(a.hosts)))
	})
	return g.list
}

// wordWidth returns the length of the longest status of the groups.
func wordWidth(list []*group) int {
	width := len(statuses[changed].word) // most tasks then align
	for _, g := range list {
		width = max(width, len(statuses[g.status].word))
	}
	return width
}
