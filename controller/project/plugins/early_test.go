package plugins

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"volant/internal/testkit/testwait"
)

func TestHelperStartsEarlyIfTheLastRunNeededIt(t *testing.T) {
	base, _ := project(t)
	opt, tmp := base.opt, t.TempDir()
	opt.CacheDir, opt.Environ = t.TempDir(), append(opt.Environ, "ANSIBLE_LOCAL_TEMP="+tmp)
	for i, run := range []struct {
		playbook         string
		off, call, early bool
	}{
		{playbook: "a.yml", call: true},
		{playbook: "b.yml"},
		{playbook: "a.yml", off: true},
		{playbook: "a.yml", early: true},
		{playbook: "a.yml"},
	} {
		opt.NoFastPaths = run.off
		h := New(opt)
		end := h.StartEarly([]string{run.playbook}, nil, nil)
		h.AddDir(opt.Dir)
		if early := h.preloading.Load() != nil; early != run.early {
			t.Errorf("run %d: started early: %v, expected %v", i, early, run.early)
		}
		if run.early {
			testwait.Until(t, "the helper to start", func() bool { return len(h.idle) == 1 })
		}
		if run.call && rendered(t, h, "1 | add") != "2" {
			t.Errorf("run %d: expected the filter to return 2", i)
		}
		end()
		h.Close()
		if left, _ := os.ReadDir(tmp); len(left) > 0 {
			t.Errorf("run %d: expected %s to be removed", i, filepath.Join(tmp, left[0].Name()))
		}
	}
}

func TestCallbacksStartEarlyIfTheLastRunHadThem(t *testing.T) {
	base, _ := project(t)
	opt := base.opt
	opt.CacheDir = t.TempDir()
	for i, run := range []struct {
		screen        string
		early, reused bool
	}{{}, {early: true, reused: true}, {screen: "mine", early: true}, {}} {
		h := New(opt)
		end := h.StartEarly([]string{"a.yml"}, io.Discard, io.Discard)
		early := h.earlyCallbacks.Load()
		p, err := h.callbackProcess(CallbackOptions{Stdout: run.screen, Out: io.Discard, Err: io.Discard})
		if err != nil {
			t.Fatal(err)
		}
		if (early != nil) != run.early || (p == early) != run.reused {
			t.Errorf("run %d: started early: %v, used: %v; expected %v and %v", i, early != nil, p == early, run.early, run.reused)
		}
		p.end()
		end()
		h.Close()
		if early != nil && early.cmd.ProcessState == nil {
			t.Errorf("run %d: expected the early process to have ended", i)
		}
	}
}
