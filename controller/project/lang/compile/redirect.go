package compile

import (
	"strings"
)

// movedLookup returns the name to which ansible-core's routing redirects a lookup, or "". A missing
// collection causes a warning, as in ansible-core.
func (c *Catalog) movedLookup(name string) string {
	to := c.Routed("lookup", name)
	c.warnMissing(to, to)
	return to
}

// Routed returns the name to which ansible-core's routing redirects a filter, test or lookup, or "".
func (c *Catalog) Routed(kind, name string) string {
	if c.Union == nil || c.Files == nil || strings.Contains(name, ".") {
		return ""
	}
	return c.Union.Redirect(kind, name)
}
