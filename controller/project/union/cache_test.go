package union

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/internal/fileid"
	"volant/internal/testkit/testwait"
)

// TestCacheSurvives holds that what one run learned is there for the next, also
// what that run did not ask for, and that a damaged file is no cache.
func TestCacheSurvives(t *testing.T) {
	dir := t.TempDir()
	files(t, dir, map[string]string{"a.py": "import os\n", "b.py": "#!/bin/sh\n"})
	a, b := filepath.Join(dir, "a.py"), filepath.Join(dir, "b.py")
	c := openCache(dir)
	for _, path := range []string{a, b} {
		if _, err := c.file(path); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.save(); err != nil {
		t.Fatal(err)
	}
	second := openCache(dir)
	if _, err := second.imports(a, "x.a", false); err != nil {
		t.Fatal(err)
	}
	if err := second.save(); err != nil {
		t.Fatal(err)
	}
	third := openCache(dir)
	if got := third.known(b); got == nil || got.Shebang != "/bin/sh" {
		t.Errorf("b.py: %+v", got)
	}
	if got := third.known(a); got == nil || got.Scanned["x.a"] == nil {
		t.Errorf("a.py: %+v", got)
	}
	whole, err := os.ReadFile(c.path)
	if err != nil {
		t.Fatal(err)
	}
	for _, damaged := range [][]byte{nil, whole[:len(whole)-1], whole[:len(cacheHead)+3], []byte("{}"), append([]byte(cacheHead), 0xff, 0xff, 0xff, 0xff, 0xff)} {
		if err := os.WriteFile(c.path, damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		again := openCache(dir)
		if f, err := again.file(b); err != nil || f.Shebang != "/bin/sh" {
			t.Errorf("with %d bytes of cache: %+v, %v", len(damaged), f, err)
		}
	}
}

func TestChangedModuleIsSeenDespiteSameSizeAndTime(t *testing.T) {
	dir := t.TempDir()
	opt := Options{Core: core(t), Adjacent: []string{dir + "/library"}, ModuleUtilsPath: []string{dir + "/module_utils"}, CacheDir: t.TempDir()}
	write := func(n string) {
		texts := map[string]string{
			"library/py.py": "from ansible.module_utils.own import n\n", "module_utils/own.py": "n = " + n, "library/sh.sh": "#!/bin/sh\necho " + n,
		}
		files(t, dir, texts)
		for name := range texts {
			if err := os.Chtimes(filepath.Join(dir, name), time.Unix(1e9, 0), time.Unix(1e9, 0)); err != nil {
				t.Fatal(err)
			}
		}
		for name := range texts {
			testwait.Until(t, name+" to settle", fileid.Stat(filepath.Join(dir, name)).Settled)
		}
	}
	u, last := New(opt), map[string]*Module{}
	expect := func(when string, changed map[string]bool) {
		t.Helper()
		for name, want := range changed {
			m, err := u.Resolve(name, Scope{})
			if err != nil {
				t.Fatal(err)
			}
			if got := last[name] == nil || m.ExtraHash != last[name].ExtraHash; got != want {
				t.Errorf("%s: %s changed: got %v, expected %v", when, name, got, want)
			}
			last[name] = m
		}
	}
	write("1")
	expect("at first", map[string]bool{"py": true, "sh": true})
	if err := u.Save(); err != nil {
		t.Fatal(err)
	}
	write("2")
	u = New(opt)
	expect("in the next run", map[string]bool{"py": true, "sh": true})
	write("3")
	expect("before the first task", map[string]bool{"py": true, "sh": true})
	for _, m := range last {
		if _, err := u.Python(m); err != nil {
			t.Fatal(err)
		}
	}
	write("4")
	expect("after the first task", map[string]bool{"py": false, "sh": true})
}
