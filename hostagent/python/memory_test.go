package python

import (
	"testing"

	"volant/internal/py/value"
)

// tune runs a module until the general server uses memory.py.
func (r *rig) tune(t *testing.T) {
	t.Helper()
	req := r.source(t, "nothing", head+"AnsibleModule({}).exit_json()\n", value.NewDict(0))
	for range tuneAfter {
		r.run(t, req)
	}
}

func TestTunedServerGivesSameResults(t *testing.T) {
	r := newRig(t)
	req := r.source(t, "look", head+`import gc, locale, types
AnsibleModule.runs = getattr(AnsibleModule, 'runs', 0) + 1
m = AnsibleModule(dict(a={}))
gc.unfreeze(), gc.collect()
m.exit_json(runs=m.runs, env=list(os.environ.items()), locale=locale.setlocale(locale.LC_ALL), path=sys.path, pid=os.getpid(),
  sockets=sum('socket:' in os.path.realpath(f.path) for f in os.scandir('/proc/self/fd')) < 3,
  counted=sys.getrefcount(AnsibleModule) < 1 << 20,
  tuned=any(type(f) is types.FunctionType and f.__module__ == 'memory' for f in gc.get_objects()))
`, value.DictOf("a", "b"))
	req.Environ = []string{"LANG=C.UTF-8", "COLOUR=red"}
	want := r.run(t, req)
	want.Set("counted", true)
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
	r := newRig(t)
	req, _ := r.withLibrary(t, "freed = []\nclass C:\n  def __del__(self): freed.append(1)\nowner = {'c': C()}",
		"delattr(mine, 'owner') or len(mine.freed)")
	r.preload(t, req) // this server is replaced
	r.tune(t)
	if out, _ := r.preload(t, req); Parse(out, "").Lookup("got") != int64(1) {
		t.Errorf("the finalizer did not run: %s", out.Stdout)
	}
}
