package jinja

import (
	"strings"

	"volant/internal/py/value"
)

// builtinPrefix starts the full names of the filters of ansible-core.
const builtinPrefix = "ansible.builtin."

// AllGroups is the name that a GroupWatcher gets if any group may have been read.
const AllGroups = "*"

// GroupWatcher is told which entries of the variable `groups` a template reads. Templates that may
// use more than single entries get the variable from Resolver.Resolve.
type GroupWatcher interface {
	// ResolveGroups is Resolve for `groups`, of which only what ReadGroup names is then read.
	ResolveGroups() (v any, ok bool, err error)
	// ReadGroup is called when the members of a group are read.
	ReadGroup(name string)
	// ReadOrder is also called if the result may depend on their order.
	ReadOrder(name string)
	// IsOwnHost reports whether name is that of the host for which the template is rendered.
	// Testing whether this host is in a group does not read the group's members.
	IsOwnHost(name string) bool
}

// groupState is the part of a render that serves a GroupWatcher.
type groupState struct {
	selectsGroup bool // `groups` is being resolved for one of its entries
	onlyTested   expr // the access whose members are not read
}

// resolveVariable asks the Resolver for a variable.
func resolveVariable(c *Context, name string) (any, bool, error) {
	if c.run.selectsGroup {
		c.run.selectsGroup = false
		if w := c.r.Groups; w != nil {
			return w.ResolveGroups()
		}
	}
	return c.r.Vars.Resolve(name)
}

// isGroups reports whether x is the variable `groups`.
func (p *compiler) isGroups(x expr) bool {
	n, ok := x.(*nameExpr)
	return ok && n.name == "groups" && len(p.scope.places(n.name)) == 0
}

// groupAccess returns the expression by which x selects one group, or nil if x does more than that.
func (p *compiler) groupAccess(x expr) expr {
	switch x := x.(type) {
	case *attrExpr:
		if _, isMethod := dictMethods[x.name]; p.isGroups(x.x) && !isMethod {
			return x
		}
	case *itemExpr:
		if _, isSlice := x.key.(*sliceExpr); p.isGroups(x.x) && !isSlice {
			return x
		}
	case *callExpr:
		if method, ok := x.fn.(*attrExpr); ok && method.name == "get" && p.isGroups(method.x) {
			return method
		}
	}
	return nil
}

// testedGroup is groupAccess for the right side of `in`, which may have a default.
func (p *compiler) testedGroup(x expr) expr {
	f, ok := x.(*filterExpr)
	if !ok {
		return p.groupAccess(x)
	}
	given, _ := lookupFilter(p.table, f.name)
	isDefault := func(arguments int) bool {
		return plainly(given, Builtins.Filter, "default", f.callArgs, arguments) || plainly(given, Builtins.Filter, "d", f.callArgs, arguments)
	}
	if isDefault(1) {
		return p.groupAccess(f.x)
	}
	if isDefault(2) { // it also replaces an empty group
		if other, ok := f.pos[0].(*listExpr); ok && len(other.items) == 0 {
			return p.groupAccess(f.x)
		}
	}
	return nil
}

// noteUnordered notes that the order of the items of x does not matter. If x is the members of a
// group, also after filters that treat each item alone, their order is not read. Call it before x
// is compiled.
func (p *compiler) noteUnordered(x expr) {
	if f, ok := x.(*filterExpr); ok {
		if itemwiseFilters[strings.TrimPrefix(f.name, builtinPrefix)] {
			p.noteUnordered(f.x)
		}
		return
	}

	if access := p.groupAccess(x); access != nil {
		if p.unordered == nil {
			p.unordered = map[expr]bool{}
		}
		p.unordered[access] = true
	}
}

// itemwiseFilters return the same items for each order of their input.
var itemwiseFilters = map[string]bool{
	"d": true, "default": true, "difference": true, "intersect": true, "list": true, "map": true,
	"reject": true, "rejectattr": true, "select": true, "selectattr": true, "union": true,
}

// ignoresOrder reports whether a filter has the same result for each order of its input. Sorting by
// an attribute keeps the order of items with equal values.
func ignoresOrder(x *filterExpr) bool {
	switch strings.TrimPrefix(x.name, builtinPrefix) {
	case "count", "length":
		return true
	case "max", "min", "sort":
		return len(x.pos)+len(x.kw) == 0 && x.star == nil && x.starstar == nil
	}
	return false
}

// groups compiles the variable `groups` for a use that reports the entries that it reads.
func (p *compiler) groups() eval {
	id := p.t.nameID("groups.") // apart from the variable, so that a later use as a whole is resolved
	return func(c *Context, _ *frame) (any, error) {
		c.run.selectsGroup = true
		v, ok, err := c.find("groups", &c.names[id])
		c.run.selectsGroup = false
		if err == nil && !ok {
			return c.undefined("groups", "'groups' is undefined"), nil
		}
		return v, err
	}
}

// groupsFor compiles the left side of `groups.name`.
func (p *compiler) groupsFor(access *attrExpr) eval {
	groups := p.groups()
	ordered := !p.unordered[access]
	return func(c *Context, f *frame) (any, error) {
		readGroup(c, access, access.name, ordered)
		return groups(c, f)
	}
}

// groupKey wraps the key of `groups[key]` or `groups.get(key)`.
func (p *compiler) groupKey(access expr, key eval) eval {
	ordered := !p.unordered[access]
	return func(c *Context, f *frame) (any, error) {
		k, err := key(c, f)
		if name, ok := value.Text(k); ok {
			if _, isMethod := dictMethods[name]; isMethod { // what a missing item falls back to
				name = AllGroups
			}
			readGroup(c, access, name, ordered)
		}
		return k, err
	}
}

func readGroup(c *Context, access expr, name string, ordered bool) {
	if w := c.r.Groups; w != nil && c.run.onlyTested != access {
		w.ReadGroup(name)
		if ordered {
			w.ReadOrder(name)
		}
	}
}

// testOnly evaluates e without reporting an access to a group, which may be nil.
func testOnly(c *Context, access expr, e eval, f *frame) (any, error) {
	outer := c.run.onlyTested
	c.run.onlyTested = access
	v, err := c.decides(e, f)
	c.run.onlyTested = outer
	return v, err
}

// rightOperand evaluates the right side of a comparison. access is its testedGroup, or nil.
func rightOperand(c *Context, left any, access expr, e eval, f *frame) (any, error) {
	if access == nil {
		return c.decides(e, f)
	}
	name, isText := value.Text(left)
	if w := c.r.Groups; w == nil || !isText || !w.IsOwnHost(name) {
		access = nil
	}
	return testOnly(c, access, e, f)
}
