package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The reasons for which a file reads a message.
const (
	ofAnsible        = "the text is ansible-core's, and a Python module or plugin may have sent it"
	ofEarlierRelease = "it turns the text that an earlier release has stored into a type"
)

// readsMessages has the files that may compare a message with a phrase of this project, and why.
var readsMessages = map[string]string{
	"actions/fetch.go":                                 ofAnsible,
	"controller/change/plan/classify.go":               ofAnsible,
	"controller/change/plan/supplies.go":               ofAnsible,
	"controller/change/plan/upgrade.go":                ofEarlierRelease,
	"controller/inspect/compare/cause.go":              ofAnsible,
	"controller/report/events/junit.go":                ofAnsible,
	"controller/inspect/explain/secrets.go":            ofAnsible,
	"controller/link/fleet/api.go":                     ofAnsible,
	"controller/report/record/upgrade.go":              ofEarlierRelease,
	"controller/server/model/run.go":                   ofAnsible,
	"controller/server/storage/store/migrate_facts.go": ofEarlierRelease,
	"controller/server/web/ui/run.go":                  ofAnsible,
	"controller/engine/task/controller_side.go":        ofAnsible,
	"controller/engine/task/elsewhere.go":              ofAnsible,
	"controller/engine/task/keep_files.go":             ofAnsible,
	"hostagent/modules/runner/git.go":                  ofAnsible,
	"hostagent/python/unsupported.go":                  ofAnsible,
	"hostagent/undo/doubt.go":                          ofEarlierRelease,
	"hostagent/watch/store.go":                         ofEarlierRelease,
}

var (
	messageName = regexp.MustCompile(`^(?i:cause|error|message|msg|note|problem|reason|why)$`)
	textSearch  = regexp.MustCompile(`^(Contains|Cut|CutPrefix|CutSuffix|HasPrefix|HasSuffix|Index)$`)
	twoWords    = regexp.MustCompile(`\pL[,:]? \pL`)
)

// TestNoCodeBranchesOnAMessage finds the comparisons of a message with a phrase that the product
// writes itself. Rewording that phrase would silently change a decision.
func TestNoCodeBranchesOnAMessage(t *testing.T) {
	positions := token.NewFileSet()
	var texts []string
	constants := map[string]string{} // by PACKAGE.NAME
	files := productFiles(t, positions)
	for _, f := range files {
		texts = append(texts, collectTexts(f, constants)...)
	}
	written := strings.Join(texts, "\x00")

	unused := maps.Clone(readsMessages)
	for _, f := range files {
		ast.Inspect(f, func(n ast.Node) bool {
			subject, operand := comparison(n)
			if !isMessage(subject) {
				return true
			}
			phrase, isConstant := constants[qualifiedName(f, operand)]
			if !isConstant {
				phrase = literalText(operand)
			}
			// A literal also counts itself.
			if !twoWords.MatchString(phrase) || (!isConstant && strings.Count(written, phrase) < 2) {
				return true
			}
			at := positions.Position(n.Pos())
			delete(unused, at.Filename)
			if readsMessages[at.Filename] == "" {
				t.Errorf("%s: it branches on the message %.60q; use a type or a field", at, phrase)
			}
			return true
		})
	}
	for _, name := range slices.Sorted(maps.Keys(unused)) {
		t.Errorf("%s no longer reads a message; remove it from readsMessages", name)
	}
}

// productFiles parses the Go files of the programs, without their tests.
func productFiles(t *testing.T, positions *token.FileSet) (files []*ast.File) {
	t.Helper()
	for _, root := range []string{"actions", "bootstrap", "controller", "hostagent", "metrics", "wire"} {
		err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.IsDir() && (d.Name() == "testdata" || d.Name() == "difftest") {
				return fs.SkipDir
			}
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			f, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
			files = append(files, f)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// collectTexts returns the string literals of a file, and adds its untyped constants to a map.
func collectTexts(f *ast.File, constants map[string]string) (texts []string) {
	ast.Inspect(f, func(n ast.Node) bool {
		if text := literalText(n); text != "" {
			texts = append(texts, text)
		}
		return true
	})
	for _, d := range f.Decls {
		decl, ok := d.(*ast.GenDecl)
		if !ok || decl.Tok != token.CONST {
			continue
		}
		for _, spec := range decl.Specs {
			if v, ok := spec.(*ast.ValueSpec); ok && v.Type == nil && len(v.Values) == 1 {
				constants[qualifiedName(f, v.Names[0])] = literalText(v.Values[0])
			}
		}
	}
	return texts
}

func literalText(n ast.Node) string {
	literal, ok := n.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return ""
	}
	text, _ := strconv.Unquote(literal.Value) // the parser has accepted it
	return text
}

func qualifiedName(f *ast.File, e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return f.Name.Name + "." + e.Name
	case *ast.SelectorExpr:
		if pkg, ok := e.X.(*ast.Ident); ok {
			return pkg.Name + "." + e.Sel.Name
		}
	}
	return ""
}

// comparison returns the operands of ==, != or a search in a string, or nil.
func comparison(n ast.Node) (subject, operand ast.Expr) {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		if n.Op == token.EQL || n.Op == token.NEQ {
			return n.X, n.Y
		}
	case *ast.CallExpr:
		if called, ok := n.Fun.(*ast.SelectorExpr); ok && len(n.Args) == 2 && textSearch.MatchString(called.Sel.Name) {
			return n.Args[0], n.Args[1]
		}
	}
	return nil, nil
}

// isMessage reports whether an expression is a variable, field or method with the name of one.
func isMessage(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Ident:
		return messageName.MatchString(e.Name)
	case *ast.SelectorExpr:
		return messageName.MatchString(e.Sel.Name)
	case *ast.CallExpr:
		return isMessage(e.Fun)
	}
	return false
}
