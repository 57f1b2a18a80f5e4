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

// may lists, for each top-level folder, the folders of ours it may import. All may import
// internal, which holds small things that several of them need.
var may = map[string]string{
	"internal":   "",
	"wire":       "",
	"metrics":    "",
	"stage":      "wire",
	"actions":    "stage wire",
	"bootstrap":  "stage wire",
	"hostagent":  "stage wire metrics",
	"controller": "stage wire metrics actions bootstrap",
	// Helpers for tests build the controller's own values.
	"internal/testkit": "controller wire", // records contain types of wire
	// A run has the agent of this machine in its own process.
	"controller/engine/run": "stage wire metrics actions bootstrap hostagent",
	"cmd":                   "stage wire metrics actions bootstrap controller hostagent",
	"e2e":                   "stage wire metrics actions bootstrap controller hostagent cmd",
	"bench":                 "stage wire metrics actions bootstrap controller hostagent cmd e2e",
}

// mayInside lists, for packages whose top-level folder has layers, the packages of that
// folder they may import.
var mayInside = map[string]string{
	"hostagent/dedup":    "",
	"hostagent/home":     "access become dbus hostenv idle limits proc unitfile",
	"hostagent/subtask":  "home lockout/gate proc selinux undo undo/files undo/resource undo/space",
	"hostagent/limits":   "",
	"hostagent/overlap":  "proc",
	"hostagent/selinux":  "",
	"hostagent/unitfile": "",
	"hostagent/workers":  "become home hostenv idle limits subtask undo undo/space",
	"hostagent/callhome": "home",
	"hostagent/daemon":   "become callhome dedup home idle limits lockout overlap proc rootwatch subtask undo/require undo/space unitfile watch workers",
}

// only lists packages that few may import: a task does not know its strategy, nor the
// journal that may wrap it.
var only = map[string]string{
	"controller/cli":             "cmd/volant controller/cli",
	"controller/engine/run":      "cmd/volant controller/cli controller/report/callbacks controller/change/undo controller/inspect/check controller/inspect/explain controller/report/meter controller/report/record/recording",
	"controller/engine/strategy": "controller/engine/run",
	"controller/engine/resume":   "controller/engine/run controller/engine/strategy",
	"controller/engine/task":     "controller/engine/run controller/engine/strategy controller/engine/resume",
}

func top(path string) string {
	path = strings.TrimPrefix(path, "volant/")
	first, _, _ := strings.Cut(path, "/")
	return first
}

// TestImports holds every import between our folders to the arrows of
// docs/develop/architecture.md, tests included.
func TestImports(t *testing.T) {
	out, err := exec.Command("go", "list", "-f",
		`{{.ImportPath}} {{join .Imports " "}} {{join .TestImports " "}} {{join .XTestImports " "}}`, "./...").Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		from := top(fields[0])
		importer := strings.TrimPrefix(fields[0], "volant/")
		for _, family := range []string{"controller/cli", "internal/testkit"} {
			if strings.HasPrefix(importer, family+"/") {
				importer = family
			}
		}
		allowed, known := may[importer]
		if !known {
			allowed, known = may[from]
		}
		if !known {
			t.Errorf("%s: no such top-level folder in the design", fields[0])
			continue
		}
		inside, layered := mayInside[strings.TrimPrefix(fields[0], "volant/")]
		for _, imp := range fields[1:] {
			to := top(imp)
			name := strings.TrimPrefix(imp, "volant/")
			if few, ok := only[name]; ok && imp != fields[0] && !slices.Contains(strings.Fields(few), importer) {
				t.Errorf("%s imports %s, which only [%s] may", fields[0], imp, few)
			}
			if rest, same := strings.CutPrefix(imp, "volant/"+from+"/"); same && layered && !strings.Contains(" "+inside+" ", " "+rest+" ") {
				t.Errorf("%s imports %s: of %s it may import only [%s]", fields[0], imp, from, inside)
			}
			if fields[0] == "volant/controller/project/compat" && strings.HasPrefix(imp, "volant/") {
				t.Errorf("%s imports %s, want none of our packages, since all of them may import it", fields[0], imp)
			}
			if !strings.HasPrefix(imp, "volant/") || to == from || to == "internal" || name == "controller/project/compat" {
				continue
			}
			if !strings.Contains(" "+allowed+" ", " "+to+" ") {
				t.Errorf("%s imports %s: %s may import only [%s]", fields[0], imp, from, allowed)
			}
		}
	}
}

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
		if d.IsDir() && (d.Name() == "testdata" || d.Name() == "bin" || d.Name() == "dist" || strings.HasPrefix(d.Name(), ".") && path != ".") {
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
		packages[dir] = packages[dir] || f.Doc != nil && len(f.Doc.Text()) > 20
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

// TestPackageTable: docs/develop/architecture.md says what each package of the controller
// and of the agent is for.
func TestPackageTable(t *testing.T) {
	doc, err := os.ReadFile("docs/develop/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, top := range []string{"controller", "hostagent"} {
		dirs, err := os.ReadDir(top)
		if err != nil {
			t.Fatal(err)
		}
		// A row names one package or several: | `controller/project/lang/yaml`, `vault` | ...
		rows := strings.Join(regexp.MustCompile("(?m)^\\| `"+top+"/[^|]*\\|").FindAllString(string(doc), -1), "")
		for _, d := range dirs {
			if d.IsDir() && !strings.Contains(rows, "`"+top+"/"+d.Name()+"`") && !strings.Contains(rows, "`"+d.Name()+"`") {
				t.Errorf("%s/%s is not in the table of packages", top, d.Name())
			}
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

// pathRow is a row of the table of docs/develop/architecture.md that follows a task.
var pathRow = regexp.MustCompile("(?m)^\\| (\\S+\\.go) \\| `(?:(\\w+)\\.)?(\\w+)` \\|")

// TestTaskPath: the functions that the way of a task is explained with are there, and
// few enough to keep in mind.
func TestTaskPath(t *testing.T) {
	doc, err := os.ReadFile("docs/develop/architecture.md")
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
	eachSource(t, func(path string, f *ast.File) {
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
	}, "controller/server/model", "controller/server/work/queue", "controller/server/status/remediation", "controller/server/status/converge", "controller/server/status/revision",
		"controller/server/status")
}

// mayFamily lists the families of commands that a family may import. Others import none.
var mayFamily = map[string]string{
	"agentcmd":    "servecmd",         // enrol writes to the server's database
	"lockcmd":     "setupcmd",         // both take --core
	"playbookcmd": "runscmd setupcmd", // --resume and --on show runs; a run offers to install ansible-core
	"runscmd":     "clientcmd",        // --on shows the runs of a server
	"servecmd":    "runscmd",          // both import records
	"undocmd":     "setupcmd",         // its verify and drain playbooks need ansible-core
}

func TestCommandFamiliesAreIndependent(t *testing.T) {
	eachSource(t, func(path string, f *ast.File) {
		family := filepath.Base(filepath.Dir(path))
		for _, imp := range f.Imports {
			other, ok := strings.CutPrefix(strings.Trim(imp.Path.Value, `"`), "volant/controller/cli/")
			if ok && !slices.Contains(strings.Fields(mayFamily[family]), other) {
				t.Errorf("%s imports %s, want only the families [%s]", path, other, mayFamily[family])
			}
		}
	}, "controller")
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
