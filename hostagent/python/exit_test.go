package python

import (
	"os"
	"path/filepath"
	"testing"

	"volant/internal/py/value"
)

// TestExitFinalizes expects the cleanup that a module leaves to the interpreter's exit to run exactly once.
func TestExitFinalizes(t *testing.T) {
	r, dir := newRig(t), t.TempDir()
	got := r.run(t, r.source(t, "untidy", head+`import tempfile
m = AnsibleModule(dict(dir={}))
log = open(m.params['dir'] + '/log', 'a')
log.write('written')
class Last:
    scratch = tempfile.NamedTemporaryFile(dir=m.params['dir'])
    def __del__(self, log=log):
        log.write(', finalized')
last = Last()
m.exit_json()
`, value.DictOf("dir", dir)))
	text, err := os.ReadFile(filepath.Join(dir, "log"))
	left, _ := os.ReadDir(dir)
	if err != nil || got.Bool("failed") || string(text) != "written, finalized" || len(left) != 1 {
		t.Errorf("log %q, files %v, result %s: %v", text, left, value.Repr(got), err)
	}
}

func TestPreloadedServerRunsFinalizers(t *testing.T) {
	r := newRig(t)
	req, _ := r.withLibrary(t, "freed = []\nclass C:\n  def __del__(self): freed.append(1)\nowner = {'c': C()}",
		"delattr(mine, 'owner') or len(mine.freed)")
	if out, _ := r.preload(t, req); Parse(out, "").Lookup("got") != int64(1) {
		t.Errorf("the finalizer did not run: %s", out.Stdout)
	}
}
