package run

import (
	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/plugins"
	"volant/internal/py/value"
)

// SetVariables gives effect to the variables that callback plugins set. play is the one that
// is about to start, or nil.
func (p *Project) SetVariables(play *playbook.Play, changes []plugins.VariableChange) {
	if p.store == nil {
		return
	}
	for _, c := range changes {
		if c.Untrusted {
			p.store.Distrust(c.Name)
		}
		edit := func(d *value.Dict) *value.Dict {
			if c.Removed {
				d.Delete(c.Name)
			} else {
				d.Set(c.Name, c.Value)
			}
			return d
		}
		switch c.Of {
		case "play":
			edit(play.Vars)
		case "extra":
			edit(p.store.Extra())
			edit(p.Extra) // in a server's run, the store has a copy
			p.store.ExtraChanged(c.Name)
		case "set_fact":
			p.store.SetFact(c.Owner, c.Name, c.Value, c.Untrusted)
		case "include_vars":
			p.store.Include(c.Owner, c.Name, c.Value, c.Untrusted)
		case "fact":
			p.store.SetFacts(c.Owner, value.DictOf(c.Name, c.Value), c.Untrusted)
		default:
			p.store.Change(func(inv *inventory.Inventory) { // running tasks keep the dicts that they have
				if g := inv.Group(c.Owner); c.Of == "group" && g != nil {
					g.Vars = edit(g.Vars.Clone())
				} else if h := inv.Seen(c.Owner); c.Of == "host" && h != nil {
					h.Vars = edit(h.Vars.Clone())
				}
			})
		}
	}
}
