package main

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// callGraph names a function "package name" and a method "package .name". The declarations
// of the tiers appear as the functions "system" and "release".
type callGraph struct {
	callers map[string][]string
	tests   []string
}

// declaredTiers maps "package test" to "system" or "release" for the tests below the working directory
// that call SystemTier or ReleaseTier, directly or through other functions. ReleaseTier takes precedence.
func declaredTiers() (map[string]string, error) {
	graph := callGraph{callers: map[string][]string{}}
	err := filepath.WalkDir(".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && file != "." && (entry.Name() == "testdata" || strings.HasPrefix(entry.Name(), ".")):
			return filepath.SkipDir
		case entry.IsDir() || filepath.Ext(file) != ".go":
			return nil
		}
		return graph.addFile(file)
	})
	if err != nil {
		return nil, err
	}
	reached := map[string]string{}
	graph.markCallers("release", "release", reached)
	graph.markCallers("system", "system", reached)
	tiers := map[string]string{}
	for _, test := range graph.tests {
		if tier := reached[test]; tier != "" {
			tiers[test] = tier
		}
	}
	return tiers, nil
}

func (g *callGraph) markCallers(function, tier string, reached map[string]string) {
	for _, caller := range g.callers[function] {
		if reached[caller] == "" {
			reached[caller] = tier
			g.markCallers(caller, tier, reached)
		}
	}
}

// addFile adds the functions of a file that imports the package testing.
func (g *callGraph) addFile(file string) error {
	source, err := os.ReadFile(file)
	if err != nil || !bytes.Contains(source, []byte(`"testing"`)) {
		return err
	}
	parsed, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	imports := map[string]string{}
	for _, spec := range parsed.Imports {
		imported := strings.TrimPrefix(strings.Trim(spec.Path.Value, `"`), "volant/")
		name := path.Base(imported)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imports[name] = imported
	}
	pkg := filepath.Dir(file)
	for _, declaration := range parsed.Decls {
		function, ok := declaration.(*ast.FuncDecl)
		if !ok {
			continue
		}
		caller := pkg + " " + function.Name.Name
		if function.Recv != nil {
			caller = pkg + " ." + function.Name.Name
		} else if strings.HasSuffix(file, "_test.go") && strings.HasPrefix(function.Name.Name, "Test") {
			g.tests = append(g.tests, caller)
		}
		for node := range ast.Preorder(function) {
			if call, ok := node.(*ast.CallExpr); ok {
				called := callee(call, pkg, imports)
				g.callers[called] = append(g.callers[called], caller)
			}
		}
	}
	return nil
}

// callee names the function of a call in the package pkg. It assumes that a method belongs to that package.
func callee(call *ast.CallExpr, pkg string, imports map[string]string) string {
	var name string
	switch function := call.Fun.(type) {
	case *ast.Ident:
		name = function.Name
	case *ast.SelectorExpr:
		name = "." + function.Sel.Name
		if qualifier, ok := function.X.(*ast.Ident); ok && imports[qualifier.Name] != "" {
			pkg, name = imports[qualifier.Name], function.Sel.Name
		}
	}
	switch name {
	case "ReleaseTier":
		return "release"
	case "SystemTier":
		return "system"
	case "NewLab", "WrappedLab": // they call SystemTier only for systemd hosts
		if len(call.Args) > 1 && types.ExprString(call.Args[1]) == `"systemd"` {
			return "system"
		}
		return ""
	}
	return pkg + " " + name
}
