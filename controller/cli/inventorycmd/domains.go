package inventorycmd

import (
	"context"
	"encoding/json"
	"io"

	"volant/controller/inventory"
	"volant/controller/lang/template"
	"volant/internal/py/value"
)

// domains prints the failure domains of hosts for a rollout of the server: the rendered values of a
// variable or, if no host has it, the child groups of a group. It prints no other variable.
func (r *inventoryReport) domains(ctx context.Context, w io.Writer, engine *template.Engine, by string) error {
	out := map[string][]string{}
	for _, h := range r.inv.Hosts() {
		c, err := r.store.Host(h.Name, r.basedir)
		if err != nil {
			return err
		}
		v, _, ok := c.Lookup(by)
		if !ok {
			continue
		}
		if v, _, err = engine.Scope(ctx, c, r.store.ScopeOptions(c, []string{r.basedir})).Render(v); err != nil {
			return err
		}
		if v != nil && value.Str(v) != "" {
			out[h.Name] = []string{value.Str(v)}
		}
	}
	if parent := r.inv.Group(by); len(out) == 0 && parent != nil {
		for _, child := range parent.Children {
			seen := map[any]bool{}
			for todo := []*inventory.Group{child}; len(todo) > 0; todo = todo[1:] {
				if g := todo[0]; !seen[g] {
					seen[g], todo = true, append(todo, g.Children...)
					for _, h := range g.Hosts {
						if !seen[h] {
							seen[h], out[h.Name] = true, append(out[h.Name], child.Name)
						}
					}
				}
			}
		}
	}
	return json.NewEncoder(w).Encode(out)
}
