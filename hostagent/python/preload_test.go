package python

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/py/value"
	"volant/internal/testkit/testwait"
)

// withLibrary returns a module that imports the library "mine" and returns result, and a
// directory with a link to that library. The library knows the directory as DIR.
func (r *rig) withLibrary(t *testing.T, library, result string) (*Request, string) {
	t.Helper()
	dir, data := t.TempDir(), t.TempDir()
	put(t, dir, "plain.py", "")
	put(t, dir, "mine.py", "import os, sys\nDIR = "+value.Repr(data)+"\n"+library+"\n")
	req := r.source(t, "uses", "'doc'\n"+head+"sys.path.append("+value.Repr(dir)+")\nimport plain\n'no doc'\nimport mine\nAnsibleModule(dict(a={})).exit_json(got="+result+")\n", value.NewDict(0))
	if err := os.Symlink(filepath.Join(dir, "mine.py"), filepath.Join(data, "mine.py")); err != nil {
		t.Fatal(err)
	}
	return req, data
}

func put(t *testing.T, dir, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// preload runs a module until it runs in a server of its own.
func (r *rig) preload(t *testing.T, req *Request) (last Output, runs int) {
	t.Helper()
	testwait.Until(t, "the module to get a server of its own", func() bool {
		var err error
		if last, err = r.pool.Run(t.Context(), req, nil, nil); err != nil || last.RC != 0 {
			t.Fatalf("%v: %s%s", err, last.Stdout, last.Stderr)
		}
		runs++
		return last.preloaded
	})
	return last, runs
}

// forget retires the servers of single modules, to make room for the next case.
func (r *rig) forget() {
	for _, e := range r.pool.servers {
		e.s.preloads.mu.Lock()
		for _, c := range e.s.preloads.modules {
			c.drop()
		}
		e.s.preloads.mu.Unlock()
	}
}

func TestPreloadedRunsAreIsolated(t *testing.T) {
	r := newRig(t)
	req, _ := r.withLibrary(t, "seen = []\nprint('out')\nprint('err', file=sys.stderr)\nimport atexit\natexit.register(print, 'end', file=sys.stderr)",
		"[mine.seen.append(1), mine.seen, __doc__, sys.path, sys.argv, os.getcwd()]")
	first, err := r.pool.Run(t.Context(), req, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if next, _ := r.preload(t, req); string(next.Stdout) != string(first.Stdout) || string(next.Stderr) != "err\nend\n" {
			t.Fatalf("first %s%s\nthen %s%s", first.Stdout, first.Stderr, next.Stdout, next.Stderr)
		}
	}
}

func TestPreloadSeesChanges(t *testing.T) {
	r := newRig(t)
	for _, c := range []struct{ name, library, file string }{
		{"source", "V = 0", "mine.py"},
		{"content", "with open(DIR + '/old') as f: V = f.read()", "old"},
		{"existence", "V = os.path.exists(DIR + '/new')", "new"},
		{"listing", "V = os.listdir(DIR)", "new"},
		{"installed package", "sys.path.append(DIR)\ntry: from new import V\nexcept ImportError: V = 0", "new.py"},
		{"clock", "import datetime\nV = str(datetime.datetime.now())", ""},
		{"process", "V = os.getpid()", ""},
		{"call from C", "import functools\nV = functools.partial(os.getpid)()", ""},
		{"dangling link", "V = os.path.islink(DIR + '/link')", ""},
		{"random", "import random\nV = random.random()", ""},
		{"generator", "import random\nR = random.Random()\ndef __getattr__(name): return R.random()", ""},
		{"kernel", "with open('/proc/self/stat') as f: V = f.read()", ""},
		{"command", "import subprocess\nV = subprocess.getoutput('echo $$')", ""},
		{"arguments", "from ansible.module_utils import basic\nV = str(basic._ANSIBLE_ARGS)", ""},
		{"environment", "V = os.environ.get('COLOUR')", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			defer r.forget()
			req, dir := r.withLibrary(t, c.library, "mine.V")
			put(t, dir, "old", "")
			out, _ := r.preload(t, req)
			if c.file != "" {
				put(t, dir, c.file, "V = 'changed'")
			}
			if c.name == "dangling link" {
				if err := os.Symlink("nowhere", dir+"/link"); err != nil {
					t.Fatal(err)
				}
			}
			if c.name == "environment" {
				req.Environ = append(req.Environ, "COLOUR=red")
			}
			req.Args = value.DictOf("a", "b")
			if res := r.run(t, req); res.Bool("failed") || value.Equal(res.Lookup("got"), Parse(out, "").Lookup("got")) {
				t.Errorf("before %s\nafter %s", out.Stdout, value.Repr(res))
			}
		})
	}
}

func TestImportWritesOnceInEachRun(t *testing.T) {
	r := newRig(t)
	req, dir := r.withLibrary(t, "with open(DIR + '/log', 'a') as f: f.write('x')", "1")
	_, runs := r.preload(t, req)
	if b, _ := os.ReadFile(filepath.Join(dir, "log")); len(b) != runs {
		t.Errorf("%d writes in %d runs", len(b), runs)
	}
}

func TestOnlyConstantPatternsAreCached(t *testing.T) {
	r := newRig(t)
	req := r.source(t, "patterns", head+`import re
cached = repr(list(re._cache))
m = AnsibleModule(dict(a={}))
re.compile('constant+'), re.compile(m.params['a'])
m.exit_json(cached=cached)
`, value.DictOf("a", "hunter2"))
	for range 100 {
		cached, _ := r.run(t, req).Str("cached")
		if strings.Contains(cached, "hunter2") {
			t.Fatal("a module sees the argument of an earlier one")
		}
		if strings.Contains(cached, "constant+") {
			return
		}
	}
	t.Error("the pattern was never cached")
}
