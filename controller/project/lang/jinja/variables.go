package jinja

import "slices"

// Variables returns the names that a template reads in any of its branches, in order, without
// those that it assigns. It returns nil if the template has a syntax error.
func Variables(source string) []string {
	body, err := parse(source, "", Options{}.settings())
	if err != nil {
		return nil
	}
	var names []string
	local := map[string]bool{"loop": true}
	var assign func(expr)
	assign = func(x expr) {
		if n, ok := x.(*nameExpr); ok {
			local[n.name] = true
		}
		exprs(x, assign)
	}
	walk(body, func(x expr) {
		if n, ok := x.(*nameExpr); ok && !local[n.name] && !slices.Contains(names, n.name) {
			names = append(names, n.name)
		}
	}, func(s stmt) {
		switch s := s.(type) {
		case *forStmt:
			assign(s.target)
		case *setStmt:
			assign(s.target)
		case *setBlockStmt:
			assign(s.target)
		case *withStmt:
			for _, target := range s.targets {
				assign(target)
			}
		case *macroStmt:
			local[s.name] = true
			for _, name := range s.args {
				local[name] = true
			}
		}
	})
	return names
}
