package rules

import (
	"go/ast"
	"go/token"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// productDirs are the directories with the code of the programs.
var productDirs = []string{"actions", "bootstrap", "cmd", "controller", "hostagent", "internal", "wire"}

func TestEverySwitchIsUsed(t *testing.T) {
	var switches []string
	used := map[string]bool{}
	eachSource(t, func(path string, f *ast.File) {
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ValueSpec:
				if path == "controller/project/compat/switches.go" {
					switches = append(switches, n.Names[0].Name)
				}
			case *ast.SelectorExpr:
				if id, ok := n.X.(*ast.Ident); ok && id.Name == "compat" {
					used[n.Sel.Name] = true
				}
			case *ast.Ident:
				if filepath.Dir(path) == "controller/project/compat" && filepath.Base(path) != "switches.go" {
					used[n.Name] = true
				}
			}
			return true
		})
	}, productDirs...)
	if len(switches) == 0 {
		t.Error("want switches in controller/project/compat/switches.go")
	}
	for _, name := range switches {
		if !used[name] {
			t.Errorf("compat.%s is in the manual, but no code asks for it", name)
		}
	}
}

// coreVersion matches a string literal that is a version of ansible-core, or the start of one.
var coreVersion = regexp.MustCompile(`^"2\.(1[5-9]|[23]\d)(\.\d*)?"$`)

// comparing matches the names of functions that compare versions or select one.
var comparing = regexp.MustCompile(`(?i)^of$|prefix|contains|compare|newer|older|atleast|version`)

func TestOnlyCompatComparesVersions(t *testing.T) {
	eachSource(t, func(path string, f *ast.File) {
		if strings.HasPrefix(path, "controller/project/compat/") {
			return
		}
		ast.Inspect(f, func(n ast.Node) bool {
			var operands []ast.Expr
			name := ""
			switch n := n.(type) {
			case *ast.BinaryExpr:
				if n.Op != token.ADD {
					operands = []ast.Expr{n.X, n.Y}
				}
			case *ast.CaseClause:
				operands = n.List
			case *ast.CallExpr:
				if s, ok := n.Fun.(*ast.SelectorExpr); ok {
					name = s.Sel.Name
				} else if id, ok := n.Fun.(*ast.Ident); ok {
					name = id.Name
				}
				if name == "Has" || name == "Switch" || comparing.MatchString(name) {
					operands = n.Args
				}
			}
			for _, operand := range operands {
				lit, ok := operand.(*ast.BasicLit)
				if ok && (coreVersion.MatchString(lit.Value) || lit.Kind == token.INT && (name == "Has" || name == "Switch")) {
					t.Errorf("%s compares with the version %s; want a named switch of controller/project/compat", path, lit.Value)
				}
			}
			return true
		})
	}, productDirs...)
}
