package jinja

import "slices"

// The kinds of Reference.
const (
	FilterReference   = "filter"
	TestReference     = "test"
	LookupReference   = "lookup"
	TemplateReference = "template" // in include, import, from or extends
)

// Reference is a plugin or another template that a template names.
type Reference struct {
	Kind string
	Name string // "" for a template whose name is computed
	Line int
	// Terms are the arguments of a lookup, with "" for each that is computed.
	Terms []string
	// Keywords are the names of a lookup's keyword arguments.
	Keywords []string
	// Optional says that an include has `ignore missing`.
	Optional bool
	// Conditional says that a render may not reach it: it is in a branch, a loop or a macro.
	Conditional bool
	// OnlyIfReached says that a missing plugin fails only a render that reaches it, and that a
	// render may not.
	OnlyIfReached bool
	// Indirect says that the name is an argument of a filter such as map or select.
	Indirect bool
}

// References parses a template and returns what it names, without resolving or running anything.
// The error is a *SyntaxError.
func References(source string, opts Options) ([]Reference, error) {
	body, err := parse(source, "", opts.settings())
	if err != nil {
		return nil, err
	}
	var all []Reference
	deferred := resolvedWhenReached(body)
	for _, top := range body {
		conditional := false
		branches := map[expr]bool{}
		add := func(r Reference, found, inBranch bool) {
			if found {
				r.Conditional = conditional || inBranch
				all = append(all, r)
			}
		}
		walk([]stmt{top}, func(x expr) {
			if branches[x] || hasBranches(x) {
				exprs(x, func(inner expr) { branches[inner] = true })
			}
			skippable := conditional || branches[x]
			r, found := pluginReference(x)
			r.OnlyIfReached = deferred[x] || (skippable && r.Kind == LookupReference)
			add(r, found, branches[x])
			r, found = indirectReference(x)
			r.OnlyIfReached = skippable
			add(r, found, branches[x])
		}, func(s stmt) {
			switch s.(type) {
			case *ifStmt, *forStmt, *macroStmt:
				conditional = true
			}
			r, found := templateReference(s)
			add(r, found, false)
		})
	}
	return all, nil
}

// resolvedWhenReached returns the expressions that are directly in a branch of an if. Elsewhere,
// also in the body of a loop in such a branch, an unknown filter or test fails the compilation.
func resolvedWhenReached(body []stmt) map[expr]bool {
	found := map[expr]bool{}
	mark := func(list ...expr) {
		for _, x := range list {
			if x != nil {
				walk([]stmt{&outputStmt{nodes: []expr{x}}}, func(inner expr) { found[inner] = true }, func(stmt) {})
			}
		}
	}
	walk(body, func(x expr) {
		if c, ok := x.(*condExpr); ok && !found[x] {
			mark(c.then, c.els)
		}
	}, func(s stmt) {
		branching, ok := s.(*ifStmt)
		if !ok {
			return
		}
		mark(branching.tests[1:]...)
		for _, inner := range append(slices.Concat(branching.bodies...), branching.els...) {
			switch inner := inner.(type) {
			case *outputStmt:
				mark(inner.nodes...)
			case *setStmt:
				mark(inner.v)
			case *ifStmt:
				mark(inner.tests[0])
			case *forStmt:
				mark(inner.iter)
			}
		}
	})
	return found
}

// hasBranches reports whether x may leave an operand unused.
func hasBranches(x expr) bool {
	switch x := x.(type) {
	case *condExpr, *logicExpr:
		return true
	case *filterExpr:
		return x.name == "default" || x.name == "d" || x.name == "ternary"
	}
	return false
}

// constantText returns the value of a string literal, or "".
func constantText(x expr) string {
	if c, ok := x.(*constExpr); ok {
		text, _ := c.v.(string)
		return text
	}
	return ""
}

func pluginReference(x expr) (Reference, bool) {
	switch x := x.(type) {
	case *filterExpr:
		return Reference{Kind: FilterReference, Name: x.name, Line: x.at()}, true
	case *testExpr:
		return Reference{Kind: TestReference, Name: x.name, Line: x.at()}, true
	case *callExpr:
		fn, named := x.fn.(*nameExpr)
		isLookup := named && (fn.name == "lookup" || fn.name == "query" || fn.name == "q")
		if !isLookup || len(x.pos) == 0 {
			return Reference{}, false
		}
		r := Reference{Kind: LookupReference, Name: constantText(x.pos[0]), Line: x.at()}
		for _, term := range x.pos[1:] {
			r.Terms = append(r.Terms, constantText(term))
		}
		for _, k := range x.kw {
			r.Keywords = append(r.Keywords, k.name)
		}
		return r, r.Name != ""
	}
	return Reference{}, false
}

// indirectReference returns the filter or test that a filter applies to each item.
func indirectReference(x expr) (Reference, bool) {
	f, ok := x.(*filterExpr)
	if !ok {
		return Reference{}, false
	}
	kind, index := TestReference, 0
	switch f.name {
	case "map":
		kind = FilterReference
	case "select", "reject":
	case "selectattr", "rejectattr":
		index = 1
	default:
		return Reference{}, false
	}
	if index >= len(f.pos) {
		return Reference{}, false
	}
	name := constantText(f.pos[index])
	return Reference{Kind: kind, Name: name, Line: f.at(), Indirect: true}, name != ""
}

func templateReference(s stmt) (Reference, bool) {
	r := Reference{Kind: TemplateReference, Line: s.at()}
	switch s := s.(type) {
	case *includeStmt:
		r.Name, r.Optional = constantText(s.template), s.ignoreMissing
	case *importStmt:
		r.Name = constantText(s.template)
	case *fromStmt:
		r.Name = constantText(s.template)
	case *extendsStmt:
		r.Name = constantText(s.template)
	default:
		return r, false
	}
	return r, true
}
