package vars

import "volant/internal/py/value"

// InventoryNames returns the variables that inventory sources, group_vars and host_vars define for
// the host. A name may repeat.
func (c *Context) InventoryNames() (names []string) {
	for _, layer := range c.layer.dicts {
		for name := range layer.All() {
			names = append(names, value.Str(name))
		}
	}
	return names
}
