package jinja

import (
	"slices"
	"strings"

	"volant/internal/py/value"
)

// A Python plugin may change a list or dict argument in place, and the rest of the template sees
// that. Variables are shared among hosts, so a render that could see such a change lends its
// plugins only containers of its own. Unlike for list.append, their items stay unrendered,
// because few plugins change anything.
//
// As in ansible-core since 2.19, a plugin gets a copy of a literal, unless that was passed to a
// function before.

// LookupTable is a Table that also knows the lookups.
type LookupTable interface {
	// LookupChanges is Plugin.Changes for a lookup.
	LookupChanges(name string) bool
}

// lending is the state of a render whose plugins may change its containers.
type lending struct {
	lends bool
	owned map[any]bool // the lists and dicts that nothing outside of the render refers to
}

// scanLending notes whether t calls a plugin that may change its arguments, and whether t can
// read a value twice.
func scanLending(t *Template, body []stmt) {
	rereads, seen := t.shares, map[string]bool{}
	walk(body, func(x expr) {
		if name, ok := x.(*nameExpr); ok {
			rereads = rereads || seen[name.name]
			seen[name.name] = true
		}
		t.callsChanger = t.callsChanger || callsChanger(t.table, x)
	}, func(s stmt) {
		switch s.(type) {
		case *setStmt, *forStmt, *withStmt, *macroStmt:
			rereads = true
		}
	})
	t.lends = t.callsChanger && rereads
}

// callsChanger reports whether x calls a plugin that may change its arguments.
func callsChanger(table Table, x expr) bool {
	changes := func(pl *Plugin, ok bool) bool { return ok && pl.Changes }
	switch x := x.(type) {
	case *testExpr:
		return changes(lookupTest(table, x.name))
	case *filterExpr:
		position, find := -1, lookupTest // of the argument that names another plugin
		switch strings.TrimPrefix(x.name, builtinPrefix) {
		case "map":
			position, find = 0, lookupFilter
		case "select", "reject":
			position = 0
		case "selectattr", "rejectattr":
			position = 1
		}
		if position < 0 || position >= len(x.pos) {
			return changes(lookupFilter(table, x.name))
		}
		name := constantText(x.pos[position]) // a computed name could be that of any plugin
		return name == "" || changes(lookupFilter(table, x.name)) || changes(find(table, name))
	case *callExpr:
		fn, isName := x.fn.(*nameExpr)
		lookups, ok := table.(LookupTable)
		return ok && isName && slices.Contains([]string{"lookup", "query", "q"}, fn.name) && lookups.LookupChanges(textArgument(x.pos, 0))
	}
	return false
}

// textArgument returns argument i if that is a string literal, and "" otherwise.
func textArgument(args []expr, i int) string {
	if i >= len(args) {
		return ""
	}
	return constantText(args[i])
}

// beginLending starts to lend if c's template, or one that includes it, could see a change.
func beginLending(c *Context) {
	if c.run.lends || !needsLending(c) {
		return
	}
	c.run.lending = lending{lends: true, owned: map[any]bool{}}
	forgetNames(c)
}

func needsLending(c *Context) bool {
	if c.t.lends || (c.t.callsChanger && c.outer != nil) {
		return true
	}
	return c.t.bindsBeforeLoad && loadsAny(c, c.t, map[string]bool{}, func(t *Template) bool { return t.callsChanger })
}

// Lends reports whether the render could see what a plugin changes in its arguments.
func (c *Context) Lends() bool { return c.run.lends }

// Lend returns the render's own copy of a value that an Indexer has under key, if the
// render Lends. key must be comparable, and tell the value from those of other indexers.
func (c *Context) Lend(key, v any) any {
	if !c.run.lends {
		return v
	}
	return c.run.own(key, v)
}

// notesLiterals reports whether the render must know the containers that the template has made.
func (c *Context) notesLiterals() bool { return c.t.counts || c.run.lends }

// adopt returns v with containers that belong to the render. It copies the others, unless they
// are private already.
func (l *lending) adopt(v any, private bool, depth int) any {
	if depth > value.MaxDepth {
		return v
	}
	switch x := v.(type) {
	case *value.List:
		if l.owned[v] {
			return v
		}
		if !private {
			x = &value.List{Items: slices.Clone(x.Items), Place: x.Place}
		}
		l.owned[x] = true
		l.adoptItems(x.Items, private, depth)
		return x
	case *value.Dict:
		if l.owned[v] {
			return v
		}
		if !private {
			x = x.Clone()
		}
		l.owned[x] = true
		for i := range x.Len() {
			_, item := x.At(i)
			own := l.adopt(item, private, depth+1)
			if !private {
				x.SetAt(i, own)
			}
		}
		return x
	case value.Tuple:
		if !private {
			x = slices.Clone(x)
		}
		l.adoptItems(x, private, depth)
		return x
	case *value.Set:
		if !private {
			return value.Copy(v)
		}
	}
	return v
}

func (l *lending) adoptItems(items []any, private bool, depth int) {
	for i, item := range items {
		own := l.adopt(item, private, depth+1)
		if !private {
			items[i] = own
		}
	}
}

// assigned returns the value that a name gets. A template that calls list.append has copies
// already, and another copy would not see those calls.
func (c *Context) assigned(v any) any {
	if !c.run.lends {
		return v
	}
	switch v.(type) {
	case *value.List, *value.Dict:
		if c.run.raw[v] && !c.old() {
			return v
		}
	}
	return c.run.adopt(v, c.Mutates(), 0)
}

// adoptArguments is assigned for the arguments of a macro or namespace, including literals.
func (c *Context) adoptArguments(a Args) {
	if !c.run.lends {
		return
	}
	for i, v := range a.Pos {
		a.Pos[i] = c.run.adopt(v, c.Mutates(), 0)
	}
	for i, k := range a.Kw {
		a.Kw[i].Value = c.run.adopt(k.Value, c.Mutates(), 0)
	}
}

// Original returns the arguments as the template has them. Those of a may be copies.
func (a Args) Original() Args {
	if a.original != nil {
		return *a.original
	}
	return a
}

// Replace gives a list or dict the contents that a plugin has left in it. untrusted says that they
// may hold text of a managed host. A container that is not the render's own stays as it is: it is
// a literal, or no name of the template refers to it.
func (c *Context) Replace(container, contents any, untrusted bool) {
	if !c.run.owned[container] {
		return
	}
	c.run.localsTainted = c.run.localsTainted || untrusted
	switch contents := c.run.adopt(contents, false, 0).(type) {
	case *value.List:
		if list, ok := container.(*value.List); ok {
			list.Items = contents.Items
		}
	case *value.Dict:
		if dict, ok := container.(*value.Dict); ok {
			*dict = *contents
		}
	}
}
