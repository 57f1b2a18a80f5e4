package rules

import (
	"go/ast"
	"go/types"
	"path/filepath"
	"strings"
	"testing"
)

// TestNoTypeHasMoreThan80Methods counts the methods that a type declares, for all platforms together.
// The store is exempt: it has one method for each query.
func TestNoTypeHasMoreThan80Methods(t *testing.T) {
	const most = 80
	methods := map[string]map[string]bool{} // by directory and type
	_, files := parsed(t)
	for path, f := range files {
		for _, d := range f.Decls {
			method, ok := d.(*ast.FuncDecl)
			if !ok || method.Recv == nil || filepath.Dir(path) == "controller/server/store" {
				continue
			}
			receiver, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(method.Recv.List[0].Type), "*"), "[")
			name := filepath.Dir(path) + "." + receiver
			if methods[name] == nil {
				methods[name] = map[string]bool{}
			}
			methods[name][method.Name.Name] = true
		}
	}
	if len(methods) == 0 {
		t.Fatal("found no methods, want those of the whole tree")
	}
	for name, declared := range methods {
		if len(declared) > most {
			t.Errorf("%s has %d methods, want at most %d: give a part of its work a type of its own", name, len(declared), most)
		}
	}
}
