package modules

import (
	"context"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
)

// changes are the calls that change a host, by package; "" for functions of the caller's own
// package. The callers of our own functions call Env.Act.
var changes = map[string]map[string]bool{
	"os": set("Chmod Chown Chtimes Create CreateTemp Lchown Link Mkdir MkdirAll MkdirTemp OpenFile Remove RemoveAll Rename Symlink Truncate WriteFile"),
	"syscall": set("Chmod Chown Fchmod Fchmodat Fchown Fchownat Ftruncate Kill Lchown Link Mkdir Mkdirat Mknod Mount Open Rename Renameat Rmdir " +
		"Sethostname Setxattr Symlink Truncate Unlink Unlinkat Unmount Utimes UtimesNano Write"),
	"unix": set("Chmod Chown Fchmod Fchmodat Fchown Fchownat Ftruncate Kill Lchown Link Linkat Lsetxattr Mkdir Mkdirat Mknod Mount Rename Renameat " +
		"Renameat2 Rmdir Sethostname Setxattr Symlink Symlinkat Truncate Unlink Unlinkat Unmount UtimesNanoAt Write"),
	"exec":   set("Command CommandContext"),
	"":       set("CopyContent CopyStat copyTree copyXattrs eachXattr TempFileIn touchNow"),
	"native": set("CopyContent CopyStat TempFileIn"),
}

func set(words string) map[string]bool {
	m := map[string]bool{}
	for w := range strings.FieldsSeq(words) {
		m[w] = true
	}
	return m
}

const (
	jobFiles     = "the files and the process of a background job, whose module calls Act itself"
	stagedFiles  = "files in the sub-task's own directory, for the package manager to read"
	packageStore = "the agent's store of downloaded packages, and the timer that removes it"
)

const freshLists = "a temporary copy of the package lists"

// unguarded are functions that change something without a call of Env.Act in front of it.
var unguarded = map[string]string{
	"(e *Env) start":        "Run calls Act",
	"(d *database) lookUp":  "getent reads",
	"(a UnitAnswer) Save":   "a file in the agent's own cache",
	"readIndex":             "apt-helper cat-file reads",
	"(k *knownHost) sane":   "a file in the sub-task's own directory, for ssh-keygen to read",
	"(f *fileRun) touch":    "removes what createFile made, which calls Act",
	"(r *Mover) newFile":    "AtomicMove calls Act",
	"(r *Mover) moveAcross": "AtomicMove calls Act",
	"(r *Mover) keepOwner":  "AtomicMove calls Act",
	"(o *keyOwner) give":    "prepare calls Act",
	"(s *jobSpec) start":    jobFiles,
	"(s *jobSpec) launch":   jobFiles,
	"(s *jobSpec) scope":    jobFiles,
	"(r *runner) startJob":  jobFiles,
	"(r *runner) asyncDir":  jobFiles,
	"(r *runner) stopJob":   jobFiles,
	"(s *jobSpec) run":      "ends the job's own process",
	"moveFile":              jobFiles,
	"writeStatus":           jobFiles,
	"RunJob":                jobFiles,
	"lockJob":               jobFiles,
	"sweepJobs":             jobFiles,
	"askFile":               "opens a file for reading",
	"labelStaging":          "the agent's own directory",
	"(r *taskHandle) await": "ends the sub-task's own processes",
	"readHead":              "opens a file for reading",

	"(h *Host) dnfView":        stagedFiles,
	"(h *Host) inTemporaryDir": stagedFiles,
	"(h *Host) UseFreshLists":  freshLists,
	"(h *Host) Close":          freshLists,
	"(h *Host) refreshApt":     freshLists,
	"copyLists":                freshLists,
	"copyList":                 freshLists,
	"(h *Host) askApt":         stagedFiles,
	"linkDnfLists":             stagedFiles,
	"linkTree":                 stagedFiles,
	"(a *apt) configure":       stagedFiles,
	"(a *apt) pins":            stagedFiles,
	"(a *apt) restrict":        stagedFiles,
	"(d *dnf) configured":      stagedFiles,
	"(d *dnf) addPlugin":       stagedFiles,
	"(d *dnf) addWrapper":      stagedFiles,
	"(a *apt) freshLists":      packageStore,
	"(a *apt) copyLists":       packageStore,
	"(a *apt) downloadFrom":    packageStore,
	"(a *apt) keep":            packageStore,
	"(d *dnf) restrict":        packageStore,
	"(s *store) lists":         packageStore,
	"copyFile":                 packageStore,
	"makeDirs":                 packageStore,
	"openStore":                packageStore,
	"purgeStores":              packageStore,
	"removeStore":              packageStore,
	"removeStores":             packageStore,
	"scheduleRemoval":          packageStore,
}

// sources lists the Go files of this package, of all below it and of package subtask, without tests and their sandbox.
func sources(t *testing.T) (files []string) {
	t.Helper()
	visit := func(name string, _ fs.DirEntry, err error) error {
		if name == "sandbox" {
			return fs.SkipDir
		}
		if strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
			files = append(files, name)
		}
		return err
	}
	must(t, errors.Join(filepath.WalkDir(".", visit), filepath.WalkDir("../subtask", visit)))
	return files
}

// TestChangesAreGuarded: where a module or a sub-task changes something, Env.Act was
// called before, in the same block or one around it.
func TestChangesAreGuarded(t *testing.T) {
	found := 0
	for _, name := range sources(t) {
		fset := token.NewFileSet()
		f, err := parser.ParseFile(fset, name, nil, 0)
		must(t, err)
		for _, d := range f.Decls {
			fn, ok := d.(*ast.FuncDecl)
			if !ok || fn.Body == nil || unguarded[funcName(fn)] != "" || fn.Recv == nil && changes[""][fn.Name.Name] {
				continue
			}
			g := &guard{report: func(call ast.Node, what string) {
				t.Errorf("%s: %s calls %s without Env.Act before it", fset.Position(call.Pos()), funcName(fn), what)
			}}
			g.block(fn.Body.List, false)
			found += g.found
		}
	}
	if found < 40 {
		t.Errorf("only %d changes were found", found)
	}
}

func funcName(fn *ast.FuncDecl) string {
	if fn.Recv == nil {
		return fn.Name.Name
	}
	recv := fn.Recv.List[0]
	if name, ok := recv.Type.(*ast.Ident); ok && len(recv.Names) > 0 {
		return "(" + recv.Names[0].Name + " " + name.Name + ") " + fn.Name.Name
	}
	star, ok := recv.Type.(*ast.StarExpr)
	if !ok || len(recv.Names) == 0 {
		return fn.Name.Name
	}
	return "(" + recv.Names[0].Name + " *" + types.ExprString(star.X) + ") " + fn.Name.Name
}

// guard walks through a function's blocks.
type guard struct {
	found  int
	report func(call ast.Node, what string)
}

// block looks at statements in turn; acted tells whether Act was called before them.
func (g *guard) block(list []ast.Stmt, acted bool) {
	for _, s := range list {
		g.node(s, acted)
		acted = acted || callsAct(s)
	}
}

// callsAct reports whether a statement always calls Act: if err := x.Act(); err != nil.
func callsAct(s ast.Stmt) bool {
	cond, ok := s.(*ast.IfStmt)
	if !ok || cond.Init == nil {
		return false
	}
	assign, ok := cond.Init.(*ast.AssignStmt)
	if !ok {
		return false
	}
	call, ok := assign.Rhs[0].(*ast.CallExpr)
	if !ok {
		return false
	}
	sel, ok := call.Fun.(*ast.SelectorExpr)
	return ok && (sel.Sel.Name == "Act" || sel.Sel.Name == "ActAll" || sel.Sel.Name == "act")
}

func (g *guard) node(n ast.Node, acted bool) {
	ast.Inspect(n, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BlockStmt:
			g.block(n.List, acted)
			return false
		case *ast.CaseClause:
			for _, e := range n.List {
				g.node(e, acted)
			}
			g.block(n.Body, acted)
			return false
		case *ast.CallExpr:
			pkg, name := "", ""
			switch fun := n.Fun.(type) {
			case *ast.Ident:
				name = fun.Name
			case *ast.SelectorExpr:
				if x, ok := fun.X.(*ast.Ident); ok {
					pkg, name = x.Name, fun.Sel.Name
				}
			}
			if name != "" && changes[pkg][name] {
				g.found++
				if !acted {
					g.report(n, strings.TrimPrefix(pkg+"."+name, "."))
				}
			}
		}
		return true
	})
}

// TestGuardsAreFound checks that the walk tells guarded calls from unguarded ones.
func TestGuardsAreFound(t *testing.T) {
	for body, want := range map[string]int{
		`os.Remove("x")`: 1,
		`if err := c.Act(); err != nil { return }; os.Remove("x")`:                                    0,
		`if x { if err := c.Act(); err != nil { return } }; os.Remove("x")`:                           1,
		`if err := c.Act(); err != nil { return }; if x { f(func() { os.Remove("x") }) }`:             0,
		`switch { case x: os.Remove("x"); default: if err := c.Act(); err != nil { return } }`:        1,
		`defer os.Remove("x"); if err := c.Act(); err != nil { return }`:                              1,
		`if err := c.Act(); err != nil { return }; switch { case os.Remove("x") == nil: CopyStat() }`: 0,
		`native.CopyStat()`: 1,
	} {
		f, err := parser.ParseFile(token.NewFileSet(), "x.go", "package x\nfunc f() { "+body+" }", 0)
		must(t, err)
		got := 0
		g := &guard{report: func(ast.Node, string) { got++ }}
		g.block(f.Decls[0].(*ast.FuncDecl).Body.List, false)
		if got != want {
			t.Errorf("%s: %d unguarded, not %d", body, got, want)
		}
	}
}

// TestEveryReaderIsNative: a name that is misspelled would never be read ahead.
func TestEveryReaderIsNative(t *testing.T) {
	for name := range ReadsFirst {
		if Table[name] == nil {
			t.Errorf("there is no native %s", name)
		}
	}
}

// readAhead runs a module in read mode. Where it refuses, the result is nil.
func readAhead(t *testing.T, env *native.Env, module string, args *value.Dict) (res native.Result, refused bool) {
	t.Helper()
	env.ReadOnly = true
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	res, err := Lookup(module)(ctx, env, args.Clone())
	var h *native.HandBackError
	if env.Refused || errors.As(err, &h) || errors.Is(err, native.ErrWouldAct) {
		return nil, true
	}
	must(t, err)
	return res, false
}

// TestIgnoredRefusalGivesNoResult: a module that goes on after Act refused gives no result.
func TestIgnoredRefusalGivesNoResult(t *testing.T) {
	env := &native.Env{Name: "x", ReadOnly: true}
	if err := env.Act(resource.Scratch()); err == nil || !env.Refused || env.Acted {
		t.Errorf("%v, %+v", err, env)
	}
	env = &native.Env{Name: "x"}
	if err := env.Act(resource.Scratch()); err != nil || env.Refused || !env.Acted {
		t.Errorf("%v, %+v", err, env)
	}
	dir := t.TempDir()
	mkfile("f", "", 0o644)(t, dir)
	// chattr's refusal becomes a failure of the module, which must not be an answer.
	res, refused := readAhead(t, &native.Env{Name: "file", Umask: -1, Cwd: dir, Environ: []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}}, "file", value.DictOf("path", dir+"/f", "attributes", "+i"))
	if _, ok := (&native.Env{Environ: []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}}).BinPath("chattr"); ok && !refused {
		t.Errorf("answered %s", value.Repr(res))
	}
}
