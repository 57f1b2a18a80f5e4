package jinja

// A loaded template can change what the loading one has already bound to a local name. Variables
// are shared among hosts, so the render must copy them from its start.

// computedName stands for a template whose name is known only during the render.
const computedName = ""

// loadedName returns the template that a statement loads, if it loads one.
func loadedName(s stmt) (name string, ok bool) {
	var template expr
	switch s := s.(type) {
	case *extendsStmt:
		template = s.template
	case *includeStmt:
		template = s.template
	case *importStmt:
		template = s.template
	case *fromStmt:
		template = s.template
	}
	if constant, ok := template.(*constExpr); ok {
		if name, ok := constant.v.(string); ok {
			return name, true
		}
	}
	return computedName, template != nil
}

// scanLoads notes the templates that t loads, and whether it binds a name before that.
func scanLoads(t *Template, body []stmt) {
	binds := false
	walk(body, func(expr) {}, func(s stmt) {
		switch s.(type) {
		case *setStmt, *forStmt, *withStmt, *macroStmt:
			binds = true
		}
		if name, ok := loadedName(s); ok {
			t.loads = append(t.loads, name)
			t.bindsBeforeLoad = binds
		}
	})
}

// loadsMutator reports whether c's template loads one that may change containers.
func loadsMutator(c *Context) bool {
	return loadsAny(c, c.t, map[string]bool{}, func(t *Template) bool { return t.mutates })
}

// loadsAny reports whether t may load a template, directly or not, that matches.
// A template that cannot be loaded fails when the render reaches it.
func loadsAny(c *Context, t *Template, seen map[string]bool, matches func(*Template) bool) bool {
	for _, name := range t.loads {
		if name == computedName {
			return true
		}
		if seen[name] {
			continue
		}
		seen[name] = true
		if loaded, err := c.load(name, false); err == nil && (matches(loaded) || loadsAny(c, loaded, seen, matches)) {
			return true
		}
	}
	return false
}

// copyVariables makes the rest of the render work on copies of the variables.
func copyVariables(c *Context) {
	c.run.loadedMutator = true
	forgetNames(c)
}

// forgetNames drops the variables that c and the templates around it have looked up.
func forgetNames(c *Context) {
	for around := c; around != nil; around = around.outer {
		clear(around.names) // they are looked up again, and then copied
	}
}
