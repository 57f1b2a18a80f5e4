package modules

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

// caseRun is one case while it runs through the native and the Python module.
type caseRun struct {
	*differ
	*diffCase
	module         string
	args           *value.Dict
	native, python outcome

	prepared []string // what was there once the case was set up
	answers  []answer // of the Python module that changed nothing
}

// outcome holds the results of a case on one path, and the states after check mode, the first run and the
// second run.
type outcome struct {
	results [3]*value.Dict
	states  [3][]string
}

// answer is the result of a Python module that left the files unchanged.
type answer struct {
	check  bool
	files  []string
	result *value.Dict
}

// both runs the phases of both paths. Check mode comes first, since it leaves the files as
// they are for what follows.
func (r *caseRun) both(t *testing.T) {
	t.Helper()
	r.phase(t, 0, true)
	if r.native.results[0] != nil { // else there is nothing to compare with
		r.phase(t, 0, false)
	}
	for _, native := range []bool{true, false} {
		if !native && r.native.results[1] == nil && r.native.results[2] == nil {
			return // both runs were handed back
		}
		r.phase(t, 1, native)
		if !r.once {
			r.phase(t, 2, native)
		}
	}
}

// phase runs a phase through one path. Where the native hands back, the Python
// module goes on, as it does on a host.
func (r *caseRun) phase(t *testing.T, i int, inGo bool) {
	t.Helper()
	what, check, out := phases[i], i == 0, &r.python
	if i < 2 {
		r.prepare(t)
	}
	if !inGo {
		out.results[i] = r.ask(t, check)
		out.states[i] = r.state(t)
		return
	}
	out = &r.native
	before := r.state(t)
	compare := r.ahead(t, what, r.module, r.args, check, before)
	audit := r.audited(t)
	res := r.run(t, true, r.module, r.args, check)
	audit()
	if replayed := r.replay != nil; replayed != (r.replayed && !check) {
		t.Errorf("%s: replayed is %v, expected the opposite", what, replayed)
	}
	compare(res)
	out.states[i] = r.state(t)
	unchanged := cmp.Diff(before, out.states[i])
	var h *native.HandBackError
	if err, _ := res.Lookup("error").(error); errors.As(err, &h) {
		if allowed := r.handBack || r.either || r.handBackCheck && check; !allowed {
			t.Errorf("%s: expected a native result: %v", what, err)
		} else {
			t.Logf("%s: handed back to Python: %s", what, h.Reason)
		}
		if value.Truth(res.Lookup("requests")) {
			t.Errorf("%s: handed back after a request: %s", what, value.Repr(res.Lookup("requests")))
		}
		if unchanged != "" {
			t.Errorf("%s: handed back after a change: %s", what, unchanged)
		}
		if i == 1 && !r.once { // the second run needs what the first leaves
			_ = r.ask(t, false)
		}
		return
	}
	if r.handBack && i == 1 {
		t.Errorf("%s: not handed back: %s", what, value.Repr(res))
	}
	if check && unchanged != "" {
		t.Errorf("check mode changed something: %s", unchanged)
	}
	out.results[i] = res
}

// ignoresCheckMode are the modules of ansible-core that only report, and never look at check mode.
var ignoresCheckMode = map[string]bool{
	"find": true, "getent": true, "package_facts": true, "ping": true, "service_facts": true, "slurp": true, "stat": true,
}

// ask runs the Python module, unless it gave an answer for the same files already.
func (r *caseRun) ask(t *testing.T, check bool) *value.Dict {
	t.Helper()
	check = check && !ignoresCheckMode[r.module]
	files := r.files(t)
	for _, a := range r.answers {
		if a.check == check && slices.Equal(a.files, files) {
			return a.result
		}
	}
	res := r.run(t, false, r.module, r.args, check)
	if slices.Equal(files, r.files(t)) {
		r.answers = append(r.answers, answer{check, files, res})
	}
	return res
}

// prepare sets the case up, unless no file has changed since the last setup.
func (r *caseRun) prepare(t *testing.T) {
	t.Helper()
	if r.prepared != nil && slices.Equal(r.prepared, r.files(t)) {
		return
	}
	if r.box != nil {
		r.box.Fresh(t)
	}
	must(t, os.RemoveAll(r.dir))
	must(t, os.MkdirAll(r.dir, 0o755))
	if r.setup != nil {
		r.setup(t, r.dir)
	}
	r.prepared = r.files(t)
}

// files is the state, and each file that a case may change with the time of its last change
// of any kind.
func (r *caseRun) files(t *testing.T) []string {
	t.Helper()
	dirs := []string{r.dir}
	if r.box != nil {
		for _, dir := range r.box.Dirs {
			dirs = append(dirs, r.box.Upper(dir))
		}
	}
	out := r.state(t)
	for _, dir := range dirs {
		must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			var st syscall.Stat_t
			if err == nil {
				err = syscall.Lstat(path, &st)
			}
			out = append(out, fmt.Sprint(path, st.Ino, st.Ctim))
			return ignoreMissing(err)
		}))
	}
	return out
}
