package plugins

import (
	"context"

	"volant/controller/project/inventory"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// HoldsPython reports whether a directory has Python files.
func HoldsPython(dir string) bool { return holdsPython(dir) }

// VarsPlaces counts the directories of the project that hold vars plugins.
func (h *Helper) VarsPlaces() int { return int(h.vars.Load()) }

// Vars calls the vars plugins; see inventory.VarsPlugins.
func (h *Helper) Vars(ctx context.Context, q inventory.VarsQuery) ([]*value.Dict, error) {
	defer h.opt.Watch.BeginShared(stopwatch.PythonVars, "")()
	kind, names := "group", &value.List{}
	seen := family{}
	if q.Host != nil {
		kind = "host"
		names.Items = append(names.Items, q.Host.Name)
		seen.host(q.Host)
	}
	for _, g := range q.Groups {
		names.Items = append(names.Items, g.Name)
		seen.group(g)
	}
	frame := op("vars")
	frame.Set("path", q.Path)
	frame.Set("stage", q.Stage)
	frame.Set("basedir", h.opt.Dir)
	frame.Set("kind", kind)
	frame.Set("names", names)
	others := h.sources()
	v, err := h.call(ctx, frame, func(frame *value.Dict) *value.Dict {
		if what, _ := frame.Str("ask"); what == "entity" {
			return seen.answer(frame)
		}
		return others(frame)
	})
	if err != nil {
		return nil, err
	}
	list, _ := v.(*value.List)
	var out []*value.Dict
	for _, e := range items(list) {
		answer, ok := e.(*value.Dict)
		if !ok {
			out = append(out, nil)
			continue
		}
		d, ok := answer.Lookup("vars").(*value.Dict)
		if !ok {
			return nil, usererr.New(usererr.Generic, value.Pos{},
				"failed to combine variables, expected dicts but got a 'dict' and a '%s'.", value.TypeName(answer.Lookup("vars")))
		}
		known, _ := answer.Lookup("places").(*value.Dict)
		place(d, known)
		out = append(out, d)
	}
	return out, nil
}

// place notes where the names of variables were written.
func place(d, known *value.Dict) {
	for k, v := range known.All() {
		at, ok := v.(*value.List)
		if !ok || at.Len() != 3 {
			continue
		}
		file, _ := value.Text(at.Items[0])
		line, _ := value.ToInt(at.Items[1])
		column, _ := value.ToInt(at.Items[2])
		p := &value.Places{File: file, Entries: []value.EntryPlace{{
			Key: value.Str(k), KeyLine: int32(line), KeyColumn: int32(column), ValueLine: int32(line), ValueColumn: int32(column), //nolint:gosec // of a file
		}}}
		if d.Places == nil {
			d.Places = p
		} else {
			d.Places = d.Places.Join(p)
		}
	}
}

// family holds the hosts and groups that were sent to plugins, by kind and name.
type family map[string]any

func (f family) host(h *inventory.Host) any {
	f["host "+h.Name] = h
	return h.Name
}

func (f family) group(g *inventory.Group) any {
	f["group "+g.Name] = g
	return g.Name
}

// answer returns further details of a host or group.
func (f family) answer(frame *value.Dict) *value.Dict {
	kind, _ := frame.Str("kind")
	name, _ := frame.Str("name")
	raw := codec{raw: true}
	groups := func(all []*inventory.Group) *value.List {
		l := &value.List{}
		for _, g := range all {
			l.Items = append(l.Items, f.group(g))
		}
		return l
	}
	var more *value.Dict
	var err error
	var vars any
	switch e := f[kind+" "+name].(type) {
	case *inventory.Host:
		vars, err = raw.encodeDict(e.Vars, 0)
		more = value.DictOf("vars", vars, "members", value.DictOf("groups", groups(e.Groups)))
	case *inventory.Group:
		vars, err = raw.encodeDict(e.Vars, 0)
		hosts := &value.List{}
		for _, h := range e.Hosts {
			hosts.Items = append(hosts.Items, f.host(h))
		}
		more = value.DictOf("vars", vars, "depth", int64(e.Depth), "priority", int64(e.Priority),
			"members", value.DictOf("hosts", hosts, "child_groups", groups(e.Children), "parent_groups", groups(e.Parents)))
	default:
		return refusal("unknown " + kind + " " + name)
	}
	if err != nil {
		return refusal(err.Error())
	}
	return value.DictOf("value", more)
}
