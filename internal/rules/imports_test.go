package rules

import (
	"go/ast"
	"os"
	"os/exec"
	"path/filepath"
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
// journal that may wrap it. The tests of resume run a strategy, with package strategytest.
var only = map[string]string{
	"controller/cli":             "cmd/volant controller/cli",
	"controller/engine/run":      "cmd/volant controller/cli controller/report/callbacks controller/change/undo controller/inspect/check controller/inspect/explain controller/report/meter controller/report/record/recording",
	"controller/engine/strategy": "controller/engine/run controller/engine/resume internal/testkit",
	"controller/engine/resume":   "controller/engine/run controller/engine/strategy",
	"controller/engine/task":     "controller/engine/run controller/engine/strategy controller/engine/resume internal/testkit",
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

// mayGroup lists, for each group of the controller, the other groups and the packages that it may
// import.
var mayGroup = map[string]string{
	"project": "report/events", // Python callbacks receive them
	"link":    "project",
	"report":  "project link change engine/run engine/resume/journal",
	"change":  "project link report engine/run engine/health engine/resume/journal",
	"engine":  "project link report change inspect/ask inspect/compare/evidence",
	"inspect": "project link report change engine/run server/setup/jobs",
	"server":  "project link report change inspect/ask engine/resume/journal engine/watch/listen",
	"cli":     "project link report change engine inspect server",
}

// isBelow reports whether a path is one of dirs, or is inside one.
func isBelow(path string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(path+"/", dir+"/") })
}

func TestImportsOfGroups(t *testing.T) {
	eachSource(t, func(path string, f *ast.File) {
		importer := strings.TrimPrefix(filepath.Dir(path), "controller/")
		group := top(importer)
		allowed, known := mayGroup[group]
		if !known {
			t.Errorf("%s is in no group of the controller", path)
		}
		for _, imp := range f.Imports {
			name, ok := strings.CutPrefix(strings.Trim(imp.Path.Value, `"`), "volant/controller/")
			if ok && !isBelow(name, append(strings.Fields(allowed), group)...) {
				t.Errorf("%s imports %s, but %s may import only [%s]", path, name, group, allowed)
			}
			if isBelow(name, "server/web") && importer != "server" && !isBelow(importer, "server/web", "cli") {
				t.Errorf("%s imports %s, which only the server itself and the commands may", path, name)
			}
		}
	}, "controller")
}

func TestArchitectureListsEachGroup(t *testing.T) {
	doc, err := os.ReadFile("docs/develop/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, parent := range []string{"controller", "controller/server"} {
		dirs, err := os.ReadDir(parent)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range dirs {
			if d.IsDir() && !strings.Contains(string(doc), "| `"+parent+"/"+d.Name()+"` |") {
				t.Errorf("%s/%s is not a group in architecture.md", parent, d.Name())
			}
		}
	}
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
