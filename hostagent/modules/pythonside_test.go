package modules

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"volant/hostagent/modules/native"
	"volant/hostagent/python"
	"volant/hostagent/python/coretest"
)

// pythonSide runs ansible-core's modules for all tests of this process: laid out once, as an
// agent has them, so that a warm server knows them from the second run on.
type pythonSide struct {
	dir  string // removed at the end
	base string
	pool *python.Pool
}

var side struct {
	sync.Mutex
	byCore map[string]*pythonSide
}

func newPythonSide(t *testing.T, core coretest.Core) *pythonSide {
	t.Helper()
	side.Lock()
	defer side.Unlock()
	if s := side.byCore[core.Path]; s != nil {
		return s
	}
	dir, err := os.MkdirTemp("", "volant-modules-") //nolint:usetesting // for all tests
	must(t, err)
	s := &pythonSide{dir: dir, base: filepath.Join(dir, "base"), pool: python.NewPool(python.Options{Dir: filepath.Join(dir, "pool")})}
	core.Base(t, s.base)
	if side.byCore == nil {
		side.byCore = map[string]*pythonSide{}
	}
	side.byCore[core.Path] = s
	return s
}

// closePythonSide ends what newPythonSide began, if it did.
func closePythonSide() {
	side.Lock()
	defer side.Unlock()
	for _, s := range side.byCore {
		_ = s.pool.Close()
		_ = os.RemoveAll(s.dir)
	}
}

// layout is where a module lies: its directory, its file below it, and the name it runs under.
type layout struct{ dir, file, fqn string }

// layOut lays a module out for the Python side, once for all runs of d.
func (d *differ) layOut(t *testing.T, module string) layout {
	t.Helper()
	if l, ok := d.laidOut[module]; ok {
		return l
	}
	dir, err := os.MkdirTemp(d.py.dir, "module-") //nolint:usetesting // the server may still read it
	must(t, err)
	find := d.core.Module
	if d.source != nil {
		find = d.source
	}
	l := layout{dir: dir}
	l.file, l.fqn = find(t, dir, module)
	must(t, python.Join(d.py.base, dir))
	d.laidOut[module] = l
	return l
}

// collection has d run the modules of a collection such as "ansible/posix", which is in
// ansible-core's packages or in the collections path that VOLANT_TEST_COLLECTIONS names.
func collection(t *testing.T, d *differ, name string) *differ {
	t.Helper()
	plugins, root := "ansible_collections/"+name+"/plugins", ""
	for _, dir := range []string{os.Getenv("VOLANT_TEST_COLLECTIONS"), filepath.Dir(d.core.Path)} {
		if p := filepath.Join(dir, plugins); dir != "" && native.Exists(p) {
			root = p
			break
		}
	}
	if root == "" {
		t.Skipf("no collection %s: set VOLANT_TEST_COLLECTIONS to a collections path", name)
	}
	d.source = func(t testing.TB, dir, module string) (string, string) {
		file := "modules/" + module[strings.LastIndexByte(module, '.')+1:]
		source, err := os.ReadFile(filepath.Join(root, file+".py"))
		to := filepath.Join(dir, plugins)
		err = errors.Join(err,
			os.CopyFS(filepath.Join(to, "module_utils"), os.DirFS(filepath.Join(root, "module_utils"))),
			os.Mkdir(filepath.Join(to, "modules"), 0o755),
			os.WriteFile(filepath.Join(to, file+".py"), source, 0o644))
		if err != nil {
			t.Fatal(err)
		}
		_, _ = coretest.Source(t, dir, "none", "") // the package around it
		return plugins + "/" + file + ".py", strings.ReplaceAll(plugins+"/"+file, "/", ".")
	}
	return d
}
