package plugins

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"strings"

	"volant/controller/project/inventory"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

var _ inventory.Foreign = (*Helper)(nil)

// legacy is the name by which plugins of directories are found.
func legacy(name string) string { return strings.TrimPrefix(name, "ansible.legacy.") }

// Wants implements inventory.Foreign.
func (h *Helper) Wants(ctx context.Context, name, source string) (known string, wants bool, err error) {
	// ansible-core's loader warns of a collection that is not installed, so it is asked even then.
	inCollection := strings.Count(legacy(name), ".") >= 2
	if strings.HasPrefix(name, "ansible.builtin.") || (!inCollection && !h.may("inventory", legacy(name))) {
		return "", false, nil
	}
	defer stopwatch.Begin(ctx, stopwatch.PythonInventory, name).End()
	frame := op("wants")
	frame.Set("name", name)
	frame.Set("source", source)
	v, err := h.call(ctx, frame, h.sources())
	if err != nil {
		return "", false, err
	}
	d, _ := v.(*value.Dict)
	known, _ = d.Str("name")
	return known, d.Bool("wants"), failure(d)
}

// Read implements inventory.Foreign.
func (h *Helper) Read(ctx context.Context, name string, from inventory.From) (*inventory.Addition, error) {
	defer stopwatch.Begin(ctx, stopwatch.PythonInventory, name).End()
	frame := op("inventory")
	frame.Set("name", name)
	frame.Set("source", from.Source)
	frame.Set("cache", from.Cache)
	frame.Set("processed", value.Strings(from.Processed...))
	extra, err := codec{raw: true}.encodeDict(from.Extra, 0)
	if err != nil {
		return nil, fmt.Errorf("passing the extra variables to a plugin: %w", err)
	}
	frame.Set("extra", extra)
	groups, err := encodeGroups(from.Groups)
	if err != nil {
		return nil, err
	}
	hosts := &value.List{}
	for _, host := range from.Hosts {
		hosts.Items = append(hosts.Items, host.Name)
	}
	frame.Set("have", value.DictOf("groups", groups, "hosts", hosts))

	r := &reading{from: from, codec: codec{raw: true, vault: h.opt.Vault}, others: h.sources()}
	v, err := h.call(ctx, frame, r.serve)
	if err := cmp.Or(err, r.err); err != nil {
		return nil, err
	}
	d, _ := v.(*value.Dict)
	return &inventory.Addition{Hosts: r.added, Groups: addedGroups(d), Gone: texts(d.Lookup("gone"))}, failure(d)
}

// reading serves a plugin that reads a source. The variables of hosts travel apart from the call
// and its answer, because those of a large fleet do not fit in one frame.
type reading struct {
	from   inventory.From
	codec  codec
	others serve
	added  []inventory.AddedHost
	err    error // the first in a note, which has no reply
}

func (r *reading) serve(frame *value.Dict) *value.Dict {
	if what, _ := frame.Str("ask"); what == "host" {
		return r.hostVars(frame)
	}
	if kind, _ := frame.Str("note"); kind == "hosts" {
		r.err = cmp.Or(r.err, r.addHosts(frame))
		return nil
	}
	return r.others(frame)
}

// hostVars returns the variables of a host from an earlier source.
func (r *reading) hostVars(frame *value.Dict) *value.Dict {
	index, ok := value.ToInt(frame.Lookup("index"))
	if !ok || index < 0 || int(index) >= len(r.from.Hosts) {
		return refusal("the inventory has no such host")
	}
	vars, err := r.codec.encodeDict(r.from.Hosts[index].Vars, 0)
	if err != nil {
		return refusal(err.Error())
	}
	return value.DictOf("value", vars)
}

func (r *reading) addHosts(frame *value.Dict) error {
	v, err := r.codec.decode(frame.Lookup("hosts"), 0)
	if err != nil {
		return fmt.Errorf("reading the hosts of a plugin: %w", err)
	}
	hosts, _ := v.(*value.List)
	for _, e := range items(hosts) {
		host, _ := e.(*value.Dict)
		name, _ := host.Str("name")
		vars, _ := host.Lookup("vars").(*value.Dict)
		r.added = append(r.added, inventory.AddedHost{Name: name, Vars: vars, Places: places(host)})
	}
	return nil
}

// failure returns what a plugin has raised, or nil.
func failure(answer *value.Dict) error {
	if code, ok := value.ToInt(answer.Lookup("exit")); ok {
		return &usererr.Exit{Code: int(code)}
	}
	if chain, ok := answer.Lookup("failed").(*value.List); ok {
		return exceptions(chain.Items)
	}
	return nil
}

// everything encodes the hosts and groups there are.
func everything(from inventory.From) (*value.Dict, error) {
	groups, err := encodeGroups(from.Groups)
	if err != nil {
		return nil, err
	}
	hosts := &value.List{}
	for _, host := range from.Hosts {
		vars, err := codec{raw: true}.encodeDict(host.Vars, 0)
		if err != nil {
			return nil, fmt.Errorf("passing the variables of the host %s to a plugin: %w", host.Name, err)
		}
		hosts.Items = append(hosts.Items, value.ListOf(host.Name, vars))
	}
	return value.DictOf("groups", groups, "hosts", hosts), nil
}

func encodeGroups(all []*inventory.Group) (*value.List, error) {
	groups := &value.List{}
	for _, g := range all {
		vars, err := codec{raw: true}.encodeDict(g.Vars, 0)
		if err != nil {
			return nil, fmt.Errorf("passing the variables of the group %s to a plugin: %w", g.Name, err)
		}
		children, members := &value.List{}, &value.List{}
		for _, c := range g.Children {
			children.Items = append(children.Items, c.Name)
		}
		for _, m := range g.Hosts {
			members.Items = append(members.Items, m.Name)
		}
		groups.Items = append(groups.Items, value.DictOf("name", g.Name, "vars", vars, "priority", int64(g.Priority),
			"children", children, "hosts", members))
	}
	return groups, nil
}

func addedGroups(answer *value.Dict) []inventory.AddedGroup {
	var out []inventory.AddedGroup
	groups, _ := answer.Lookup("groups").(*value.List)
	for _, e := range items(groups) {
		g, ok := e.(*value.Dict)
		if !ok {
			continue
		}
		name, _ := g.Str("name")
		vars, _ := g.Lookup("vars").(*value.Dict)
		priority, _ := value.ToInt(g.Lookup("priority"))
		out = append(out, inventory.AddedGroup{
			Name: name, Vars: vars, Places: places(g), Priority: int(priority),
			Children: texts(g.Lookup("children")), Hosts: texts(g.Lookup("hosts")),
		})
	}
	return out
}

// places returns where the names of the variables of a host or group were written.
func places(entity *value.Dict) map[string]value.Pos {
	listed, _ := entity.Lookup("places").(*value.Dict)
	if listed.Len() == 0 {
		return nil
	}
	out := make(map[string]value.Pos, listed.Len())
	for k, v := range listed.All() {
		name, _ := value.Text(k)
		out[name] = position(v)
	}
	return out
}

// position decodes a file, a line and a column. It returns zero for anything else.
func position(v any) value.Pos {
	list, ok := v.(*value.List)
	if !ok || list.Len() != 3 {
		return value.Pos{}
	}
	file, _ := value.Text(list.Items[0])
	line, _ := value.ToInt(list.Items[1])
	column, _ := value.ToInt(list.Items[2])
	return value.Pos{File: file, Line: int(line), Column: int(column)}
}

func items(l *value.List) []any {
	if l == nil {
		return nil
	}
	return l.Items
}

func texts(v any) []string {
	l, _ := v.(*value.List)
	var out []string
	for _, e := range items(l) {
		if s, ok := value.Text(e); ok {
			out = append(out, s)
		}
	}
	return out
}

// sink takes the messages of plugins that run outside of tasks.
func (h *Helper) sink() usererr.Sink {
	if h.opt.Sink == nil {
		return usererr.Discard
	}
	return h.opt.Sink
}

// sources answers what an inventory plugin asks, and shows its messages.
func (h *Helper) sources() serve {
	return func(frame *value.Dict) *value.Dict {
		if frame.Has("note") {
			note(h.sink(), frame)
			return nil
		}
		if what, _ := frame.Str("ask"); what != "decrypt" {
			return nil
		}
		text, _ := frame.Str("data")
		data, err := base64.StdEncoding.DecodeString(text)
		if err == nil && h.opt.Vault == nil {
			return refusal("Attempting to decrypt but no vault secrets found.")
		}
		if err == nil {
			data, err = h.opt.Vault.Decrypt(data, "")
		}
		if err != nil {
			return refusal(err.Error())
		}
		return value.DictOf("value", tagged("bytes", base64.StdEncoding.EncodeToString(data)))
	}
}
