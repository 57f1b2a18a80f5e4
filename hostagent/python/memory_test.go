package python

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/py/value"
)

// newTunableRig prefers a Python that has immortal objects.
func newTunableRig(t *testing.T) *rig {
	t.Helper()
	r := newRig(t)
	for _, pattern := range []string{"/usr/bin/python3.1[2-4]", os.Getenv("HOME") + "/.pyenv/versions/3.1[2-4].*[0-9]/bin/python3"} {
		if found, _ := filepath.Glob(pattern); len(found) > 0 {
			r.core.Python = found[len(found)-1]
		}
	}
	return r
}

// tune runs a module until the general server uses memory.py.
func (r *rig) tune(t *testing.T) {
	t.Helper()
	req := r.source(t, "nothing", head+"AnsibleModule({}).exit_json()\n", value.NewDict(0))
	for range tuneAfter {
		r.run(t, req)
	}
}

func TestTunedServerGivesSameResults(t *testing.T) {
	r := newTunableRig(t)
	req := r.source(t, "look", head+`import gc, locale
AnsibleModule.runs = getattr(AnsibleModule, 'runs', 0) + 1
m = AnsibleModule(dict(a={}))
gc.unfreeze(), gc.collect()
m.exit_json(runs=m.runs, env=list(os.environ.items()), locale=locale.setlocale(locale.LC_ALL), path=sys.path, pid=os.getpid(),
  sockets=sum('socket:' in os.path.realpath(f.path) for f in os.scandir('/proc/self/fd')) < 3,
  tuned=(sys.getrefcount(AnsibleModule) > 1 << 30) == ((3, 12) <= sys.version_info[:2] <= (3, 14)))
`, value.DictOf("a", "b"))
	req.Environ = []string{"LANG=C.UTF-8", "COLOUR=red"}
	want := r.run(t, req)
	pids := map[any]bool{}
	for range tuneAfter + 4 {
		got := r.run(t, req)
		want.Set("tuned", len(pids) >= tuneAfter || got.Bool("tuned"))
		pid := got.Lookup("pid")
		if want.Set("pid", pid); got.Bool("failed") || pids[pid] || !value.Equal(got, want) {
			t.Fatalf("got %s\nwant %s in a new process", value.Repr(got), value.Repr(want))
		}
		pids[pid] = true
	}
}

func TestTunedServerRunsFinalizers(t *testing.T) {
	r := newTunableRig(t)
	req, _ := r.withLibrary(t, "freed = []\nclass C:\n  def __del__(self): freed.append(1)\nowner = {'c': C()}",
		"delattr(mine, 'owner') or len(mine.freed)")
	r.preload(t, req) // this server is replaced
	r.tune(t)
	if out, _ := r.preload(t, req); Parse(out, "").Lookup("got") != int64(1) {
		t.Errorf("the finalizer did not run: %s", out.Stdout)
	}
}

func TestTunedServerCachesImportedPatterns(t *testing.T) {
	r := newTunableRig(t)
	r.tune(t)
	req, _ := r.withLibrary(t, `import re
def cached(argument):
    before = repr(list(re._cache)) if sys.version_info >= (3, 13) else 'constant+'
    re.compile('constant+'), re.compile(argument)
    return before`, "mine.cached(AnsibleModule(dict(a={})).params['a'])")
	req.Args = value.DictOf("a", "hunter2+")
	for range 100 {
		out, _ := r.preload(t, req)
		cached, _ := Parse(out, "").Str("got")
		if strings.Contains(cached, "hunter2") {
			t.Fatal("a module sees the argument of an earlier one")
		}
		if strings.Contains(cached, "constant+") {
			return
		}
	}
	t.Error("the pattern was never cached")
}
