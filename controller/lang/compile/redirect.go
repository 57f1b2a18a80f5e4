package compile

import (
	"strings"
)

// movedLookup is where ansible-core's routing sends a lookup that left it, or
// "". A collection that is not there is warned of, as in ansible-core.
func (c *Catalog) movedLookup(name string) string {
	to := c.Routed("lookup", name)
	c.warnMissing(to, to)
	return to
}

// Routed is where ansible-core's routing sends a filter, test or lookup that
// left it, or "".
func (c *Catalog) Routed(kind, name string) string {
	if c.Union == nil || c.Files == nil || strings.Contains(name, ".") {
		return ""
	}
	return c.Union.Redirect(kind, name)
}
