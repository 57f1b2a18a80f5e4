package rules

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestProgramsLinkNoTestHelpers(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "./cmd/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	for dep := range strings.FieldsSeq(string(out)) {
		if strings.HasPrefix(dep, "volant/internal/testkit/") {
			t.Errorf("a program in cmd links %s, want only tests to import it", dep)
		}
	}
}

// TestPackageComments asks every package to say what it is for.
func TestPackageComments(t *testing.T) {
	packages := map[string]bool{}
	err := filepath.WalkDir(".", func(path string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == "testdata" || d.Name() == "bin" || d.Name() == "dist" || (strings.HasPrefix(d.Name(), ".") && path != ".")) {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.PackageClauseOnly)
		if err != nil {
			return err
		}
		dir := filepath.Dir(path)
		packages[dir] = packages[dir] || (f.Doc != nil && len(f.Doc.Text()) > 20)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for dir, ok := range packages {
		if !ok {
			t.Errorf("%s has no package comment", dir)
		}
	}
}

// TestNoInit keeps wiring visible: tables are literals, main wires.
func TestNoInit(t *testing.T) {
	out, err := exec.Command("git", "grep", "-nE", `^func init\(\)`, "--", "*.go").CombinedOutput()
	if err == nil {
		t.Errorf("init functions:\n%s", out)
	}
}

// pathRow is a row of the table of docs/develop/tour.md that follows a task.
var pathRow = regexp.MustCompile("(?m)^\\| (\\S+\\.go) \\| `(?:(\\w+)\\.)?(\\w+)` \\|")

// TestTaskPath: the functions that the way of a task is explained with are there, and
// few enough to keep in mind.
func TestTaskPath(t *testing.T) {
	doc, err := os.ReadFile("docs/develop/tour.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := pathRow.FindAllStringSubmatch(string(doc), -1)
	if len(rows) < 20 || len(rows) > 40 {
		t.Errorf("%d functions", len(rows))
	}
	for _, r := range rows {
		file, receiver, name := r[1], r[2], r[3]
		src, err := os.ReadFile(file)
		if err != nil {
			t.Error(err)
			continue
		}
		decl := `(?m)^func ` + name + `\(`
		if receiver != "" {
			decl = `(?m)^func \((?:\w+ )?\*?` + receiver + `\) ` + name + `\(`
		}
		if !regexp.MustCompile(decl).Match(src) {
			t.Errorf("%s has no %s %s", file, receiver, name)
		}
	}
}

// TestSurroundings: the controller and its actions are given the directory, the home and
// the terminal of their process, and change or end nothing of it, so that several runs fit
// into one.
func TestSurroundings(t *testing.T) {
	out, err := exec.Command("git", "grep", "-nE", `\b(os\.(Getwd|UserHomeDir|Chdir|Exit|Stdin|Stdout)|unix\.Umask|syscall\.Umask)\b`,
		"--", "controller", "actions", ":!*_test.go", ":!controller/project/lang/template/difftest").CombinedOutput()
	if err == nil {
		t.Errorf("of the process:\n%s", out)
	}
}

// sqlText matches the start of a statement, and clauses that could be appended to one.
var sqlText = regexp.MustCompile(`\b(SELECT\s|INSERT\s+INTO|UPDATE\s+\w+\s+SET|DELETE\s+FROM|WHERE\s|ORDER\s+BY|PRAGMA\s|CREATE\s+(TABLE|INDEX))|=\s*\$\d`)

// eachSource calls check for each Go file below the directories that is not a test.
func eachSource(t *testing.T, check func(path string, f *ast.File), dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(path string, _ os.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			f, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
			if err == nil {
				check(path, f)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestOnlyStoreHasSQL(t *testing.T) {
	driver := regexp.MustCompile(`^"(database/sql|github.com/jackc/|github.com/pressly/|modernc.org/sqlite)`)
	eachSource(t, func(path string, f *ast.File) {
		if strings.HasPrefix(path, "controller/server/storage/store/") {
			return
		}
		ast.Inspect(f, func(n ast.Node) bool {
			if text, ok := n.(*ast.BasicLit); ok && (sqlText.MatchString(text.Value) || driver.MatchString(text.Value)) {
				t.Errorf("%s contains %.60s, want SQL and its drivers only in controller/server/storage/store", path, text.Value)
			}
			return true
		})
	}, "controller/server", "controller/cli", "cmd/volant")
}

func TestModelAndQueueDoNoIO(t *testing.T) {
	pure := strings.Fields(`bytes cmp context crypto/ed25519 crypto/sha256 encoding/hex encoding/json errors fmt iter maps math regexp slices sort strconv strings
		time time/tzdata unicode unicode/utf8 volant/controller/report/record volant/controller/server/model volant/controller/server/status/revision`)
	impure := regexp.MustCompile(`^(fmt\.(Print|Fprint|Scan|Fscan)|context\.(After|With[CDT])|time\.(Now|Since|Until|Sleep|After|Tick|NewTi))`)
	plainTypes := []string{"record.State", "record.Counts"}
	packages := strings.Fields("model work/queue status status/remediation status/converge status/revision")
	eachSource(t, func(path string, f *ast.File) {
		if !slices.Contains(packages, strings.TrimPrefix(filepath.Dir(path), "controller/server/")) {
			return
		}
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ImportSpec:
				if !slices.Contains(pure, strings.Trim(n.Path.Value, `"`)) {
					t.Errorf("%s imports %s, want only packages without I/O: %v", path, n.Path.Value, pure)
				}
			case *ast.SelectorExpr:
				if name := types.ExprString(n); impure.MatchString(name) || (strings.HasPrefix(name, "record.") && !slices.Contains(plainTypes, name)) {
					t.Errorf("%s uses %s, want no I/O and the time as an argument", path, name)
				}
			}
			return true
		})
	}, "controller/server")
}

// The controller, the server and the agent may each have a package for one feature.
func TestPackageNamesAreUnique(t *testing.T) {
	_, files := parsed(t)
	dirs := map[string]string{} // by part and package name
	for path, f := range files {
		name, dir := f.Name.Name, filepath.Dir(path)
		key := fmt.Sprint(strings.HasPrefix(dir, "controller/server/"), strings.HasPrefix(dir, "hostagent/"), name)
		if other, ok := dirs[key]; ok && other != dir && name != "main" {
			t.Errorf("%s and %s are both package %s", other, dir, name)
		}
		dirs[key] = dir
	}
}
