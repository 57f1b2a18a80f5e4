package modulespec

import (
	"path/filepath"
	"slices"
	"strings"

	"volant/internal/py/value"
)

// variable returns the value that a variable has at the evaluator's line. It is known if the
// variable is imported or assigned once, and all other lines that use it only add to it, on every
// path to this line.
func (e evaluator) variable(name string) any {
	var v any = unknown{}
	defined := false
	for _, i := range e.file.uses[name] {
		t := tokens(e.file.lines[i].Tokens)
		at := evaluator{e.file, i, e.depth}
		switch {
		case i == e.line, e.file.isOutside(i, e.line, name):
		case i > e.line && e.file.sameFunction(i, e.line): // it comes too late to matter
		case !e.file.alwaysBefore(i, e.line):
			return unknown{}
		case t.is(0, "from") && !defined:
			defined = true
			if from := e.file.imported(t); from != nil {
				v = evaluator{from, len(from.lines), e.depth + 1}.evaluate(tokens{{Text: name}})
			}
		case t.is(0, name) && t.is(1, "=") && !defined:
			defined = true
			v = at.evaluate(t[2:])
		case !t.is(0, name) || !at.change(v, t[1:]):
			return unknown{}
		}
	}
	return v
}

// change applies `[key]... = value` or `[key]... .update(...)` to v. It reports false for other
// statements.
func (e evaluator) change(v any, t tokens) bool {
	d, ok := v.(*value.Dict)
	if !ok {
		return false
	}
	if t.is(0, ".") && t.is(1, "update") {
		arguments, isCall := t.enclosed(2, "(")
		return isCall && merge(d, e.keywords(arguments))
	}
	if !t.is(0, "[") || !t.is(2, "]") || !t[1].Literal {
		return false
	}
	if t.is(3, "=") && !t.is(4, "=") {
		d.Set(t[1].Text, e.evaluate(t[4:]))
		return true
	}
	return e.change(d.Lookup(t[1].Text), t[3:])
}

// call returns the result of a function without parameters that has one return statement.
func (e evaluator) call(name string) any {
	var result any = unknown{}
	definitions := 0
	for _, i := range e.file.uses[name] {
		t := tokens(e.file.lines[i].Tokens)
		switch {
		case t.is(0, "from"):
			definitions++
			if from := e.file.imported(t); from != nil && e.depth < maxDepth {
				result = evaluator{from, len(from.lines), e.depth + 1}.call(name)
			}
		case t.is(0, "def") && t.is(1, name):
			definitions++
			decorated := i > 0 && tokens(e.file.lines[i-1].Tokens).is(0, "@")
			if t.is(3, ")") && e.file.lines[i].Indent == 0 && !decorated {
				result = e.returned(i)
			}
		case t.is(0, name) && t.is(1, "="):
			return unknown{}
		}
	}
	if definitions != 1 {
		return unknown{}
	}
	return result
}

// returned evaluates the only return statement of the function that begins at a line.
func (e evaluator) returned(def int) any {
	found := -1
	for i := def + 1; i < len(e.file.lines) && e.file.lines[i].Indent > 0; i++ {
		if !tokens(e.file.lines[i].Tokens).has("return") {
			continue
		}
		if found >= 0 {
			return unknown{}
		}
		found = i
	}
	if found < 0 || !tokens(e.file.lines[found].Tokens).is(0, "return") {
		return unknown{}
	}
	return evaluator{e.file, found, e.depth}.evaluate(e.file.lines[found].Tokens[1:])
}

// sameFunction reports whether two lines are in one function.
func (f *file) sameFunction(a, b int) bool {
	return f.function(a) >= 0 && f.function(a) == f.function(b)
}

// function returns the line of the innermost function around a line, or -1.
func (f *file) function(line int) int {
	for line >= 0 && line < len(f.lines) {
		line = f.parent[line]
		if line >= 0 && tokens(f.lines[line].Tokens).is(0, "def") {
			return line
		}
	}
	return -1
}

// isOutside reports whether a line uses a name for another variable than the one that is local to
// the function around the line user.
func (f *file) isOutside(line, user int, name string) bool {
	if f.function(user) < 0 || f.sameFunction(line, user) {
		return false
	}
	return slices.ContainsFunc(f.uses[name], func(i int) bool {
		t := tokens(f.lines[i].Tokens)
		return f.sameFunction(i, user) && t.is(0, name) && t.is(1, "=")
	})
}

// alwaysBefore reports whether line has run when the line user runs. The line after the last
// stands for an import of the file.
func (f *file) alwaysBefore(line, user int) bool {
	block := f.parent[line]
	if block < 0 {
		return line < user || f.function(user) >= 0
	}
	for around := user; around >= 0 && around < len(f.lines); around = f.parent[around] {
		if f.parent[around] == block {
			return line < user
		}
	}
	return false
}

// imported returns the file that a `from` statement imports from, or nil.
func (f *file) imported(t tokens) *file {
	if t.has("as") {
		return nil
	}
	var dotted strings.Builder
	for i := 1; i < len(t) && !t.is(i, "import"); i++ {
		dotted.WriteString(t[i].Text)
	}
	name := strings.TrimLeft(dotted.String(), ".")
	dots := dotted.Len() - len(name)
	parts := strings.Split(name, ".")
	dir := ""
	switch {
	case dots > 0:
		dir = filepath.Join(f.path, strings.Repeat("../", dots))
	case parts[0] == "ansible_collections" && len(parts) > 3:
		dir, parts = f.reader.collectionDir(parts[1]+"."+parts[2]), parts[3:]
	case parts[0] == "ansible":
		dir, parts = f.reader.core, parts[1:]
	}
	if dir == "" {
		return nil
	}
	return f.reader.file(filepath.Join(dir, filepath.Join(parts...)) + ".py")
}
