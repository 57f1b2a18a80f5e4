package run

import (
	"context"
	"slices"

	"volant/controller/link/reach"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
)

// HostValues is what a host gets from a project before any task has run.
type HostValues struct {
	Host string
	// Variables has what inventory sources, group_vars and host_vars define, as it is written, for
	// each directory of the host's plays. It leaves out what Connection has.
	Variables []map[string]any
	// Connection has the rendered variables that say how the host is reached outside a play, and
	// InPlays the same for each play that selects it, with the play's connectionKeywords.
	Connection map[string]any
	InPlays    []map[string]any
}

// EachHostValues calls use for each host of the inventory, in its order, and then for an implicit
// localhost that a play selects. The plays must be finished. No host is contacted.
func (r *Prepared) EachHostValues(ctx context.Context, plays []*playbook.Play, use func(HostValues)) error {
	inv := r.project.Inventory
	store := r.store.Quiet() // it has no facts, so no host chooses a value
	var hosts []string
	known := map[string]bool{}
	for _, h := range inv.Hosts() {
		hosts = append(hosts, h.Name)
		known[h.Name] = true
	}

	playsOf := map[string][]int{}
	variables := make([]*vars.Play, len(plays))
	for i, play := range plays {
		selected, err := inv.Select(play.Values.Hosts...)
		if err != nil {
			return err
		}
		variables[i] = store.Play(play, "", nil)
		for _, h := range selected {
			playsOf[h.Name] = append(playsOf[h.Name], i)
			if !known[h.Name] {
				hosts = append(hosts, h.Name)
				known[h.Name] = true
			}
		}
	}

	for _, host := range hosts {
		v := HostValues{Host: host}
		var dirs []string
		for _, i := range playsOf[host] {
			dirs = append(dirs, plays[i].Dir)
			c, err := variables[i].For(ctx, host, nil, nil)
			if err != nil { // vars_files may depend on facts. Then only a run can read them.
				if c, err = store.Host(host, plays[i].Dir); err != nil {
					return err
				}
			}
			v.InPlays = append(v.InPlays, r.connectionInPlay(ctx, store, c, plays[i]))
		}
		if len(dirs) == 0 && len(plays) > 0 {
			dirs = []string{plays[0].Dir}
		}

		slices.Sort(dirs)
		for i, dir := range slices.Compact(dirs) {
			c, err := store.Host(host, dir)
			if err != nil {
				return err
			}
			v.Variables = append(v.Variables, inventoryVariablesOf(c))
			if i == 0 {
				v.Connection = r.connectionOf(ctx, store, c, dir)
			}
		}
		use(v)
	}
	return ctx.Err()
}

func inventoryVariablesOf(c *vars.Context) map[string]any {
	values := map[string]any{}
	for _, name := range c.InventoryNames() {
		if v, _, ok := c.Own(name); ok && !reach.IsDestinationVariable(name) {
			values[name] = v
		}
	}
	return values
}

// connectionKeywords are the keywords that say how hosts are reached, by their names.
var connectionKeywords = map[string]playbook.Keyword{
	"connection": playbook.Connection, "port": playbook.Port, "remote_user": playbook.RemoteUser,
}

// connectionInPlay returns an entry of HostValues.InPlays. A keyword that the play lacks is nil,
// since the default differs from what another play may set.
func (r *Prepared) connectionInPlay(ctx context.Context, store *vars.Store, c *vars.Context, play *playbook.Play) map[string]any {
	values := r.connectionOf(ctx, store, c, play.Dir)
	scope := r.project.Engine.Scope(ctx, c, store.ScopeOptions(c, []string{play.Dir}))
	for name, keyword := range connectionKeywords {
		values[name] = play.Keywords.Value(keyword)
		if rendered, _, err := scope.Render(values[name]); err == nil {
			values[name] = playbook.Plain(rendered)
		}
	}
	return values
}

// connectionOf returns HostValues.Connection. A value that cannot be rendered stays as it is
// written.
func (r *Prepared) connectionOf(ctx context.Context, store *vars.Store, c *vars.Context, dir string) map[string]any {
	scope := r.project.Engine.Scope(ctx, c, store.ScopeOptions(c, []string{dir}))
	values := map[string]any{}
	for _, prefix := range []string{"ansible_", "volant_"} {
		for _, name := range c.SearchNames(prefix, reach.IsDestinationVariable) {
			written, _, ok := c.Own(name)
			if !ok {
				continue
			}
			values[name] = written
			if rendered, _, err := scope.Render(written); err == nil {
				values[name] = playbook.Plain(rendered)
			}
		}
	}
	return values
}
