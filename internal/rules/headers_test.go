package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// TestHeadersAssignOnlyWhatTheyTest covers the Go files that were added after 0.1.0.
func TestHeadersAssignOnlyWhatTheyTest(t *testing.T) {
	if exec.Command("git", "cat-file", "-e", "4848190^{commit}").Run() != nil {
		t.Skip("this clone lacks commit 4848190: run git fetch --unshallow")
	}
	baseline, err := exec.Command("scripts/baseline.sh", "4848190").Output()
	if err != nil {
		t.Fatalf("reading the files of commit 4848190: %v", err)
	}
	added, err := exec.Command("git", "diff", "--name-only", "--find-renames", "-l0", "--diff-filter=A", strings.TrimSpace(string(baseline)), "--", "*.go", ":!*/testdata/*").Output()
	if err != nil || len(added) == 0 {
		t.Fatalf("expected the files that were added after commit 4848190: %v", err)
	}
	for path := range strings.FieldsSeq(string(added)) {
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if hidesStatement(n) {
				t.Errorf("%s: expected the header to assign only what its condition tests; give the statement its own line", set.Position(n.Pos()))
			}
			return true
		})
	}
}

func TestHiddenStatementsAreFound(t *testing.T) {
	for statement, want := range map[string]bool{
		`if a {}`:                            false,
		`if v, ok := m[k]; ok {}`:            false,
		`if s.n, err = f(); err != nil {}`:   false,
		`if s.n++; s.n > 3 {}`:               false,
		`switch v := f(); { case v > 0: }`:   false,
		`switch v := f(); x := v.(type) {}`:  false,
		`if verb = "stop"; err != nil {}`:    true,
		`if s.n = 1; s.m > 0 {}`:             true,
		`if n = 1; s.n > 0 {}`:               true,
		`if a, b := f(), g(); a {}`:          true,
		`if f(); ok {}`:                      true,
		`switch v := f(); w { case 1: v() }`: true,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func _() {"+statement+"}", parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if got := hidesStatement(file.Decls[0].(*ast.FuncDecl).Body.List[0]); got != want {
			t.Errorf("%s: expected %t, got %t", statement, want, got)
		}
	}
}

// hidesStatement reports whether n is an if or switch statement whose header does something that
// its conditions do not test. Of the results of one call, testing any is enough.
func hidesStatement(n ast.Node) bool {
	init, conditions := header(n)
	if init == nil {
		return false
	}
	tested := map[string]bool{}
	var note func(ast.Node) bool
	note = func(n ast.Node) bool {
		if e, ok := n.(ast.Expr); ok {
			tested[types.ExprString(e)] = true
		}
		if selector, ok := n.(*ast.SelectorExpr); ok { // the name of a field is not a variable
			ast.Inspect(selector.X, note)
			return false
		}
		return true
	}
	for _, condition := range conditions {
		ast.Inspect(condition, note)
	}
	isTested := func(e ast.Expr) bool { return tested[types.ExprString(e)] }
	switch init := init.(type) {
	case *ast.IncDecStmt:
		return !isTested(init.X)
	case *ast.AssignStmt:
		if len(init.Rhs) == 1 {
			return !slices.ContainsFunc(init.Lhs, isTested)
		}
		return slices.ContainsFunc(init.Lhs, func(e ast.Expr) bool { return !isTested(e) })
	}
	return true
}

// header returns the initial statement and the conditions of an if or switch statement.
func header(n ast.Node) (ast.Stmt, []ast.Node) {
	switch n := n.(type) {
	case *ast.IfStmt:
		return n.Init, []ast.Node{n.Cond}
	case *ast.TypeSwitchStmt:
		return n.Init, []ast.Node{n.Assign}
	case *ast.SwitchStmt:
		var conditions []ast.Node
		if n.Tag != nil {
			conditions = append(conditions, n.Tag)
		}
		for _, clause := range n.Body.List {
			for _, e := range clause.(*ast.CaseClause).List {
				conditions = append(conditions, e)
			}
		}
		return n.Init, conditions
	}
	return nil, nil
}
