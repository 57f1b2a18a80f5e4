package versions

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
	"volant/internal/transaction"
	"volant/wire"
)

type changes = []transaction.Change

func TestChangesOfApt(t *testing.T) {
	const simulation = `Remv old [1.0]
Purg leftover
Inst libc6:i386 [2.36-9] (2.36-9+deb12u1 Debian:12.1/stable [i386]) [libc-bin:amd64 ]
Inst new (1:2 local-deb [all])
Conf new (1:2 local-deb [all])
`
	want := changes{{Name: "old", Old: "1.0"}, {Name: "leftover"}, {Name: "libc6:i386", Old: "2.36-9", New: "2.36-9+deb12u1"}, {Name: "new", New: "1:2"}}
	if got := new(apt).changes(value.DictOf("stdout", simulation)); !slices.Equal(got, want) {
		t.Errorf("expected %#v, got %#v", want, got)
	}
}

func TestChangesOfDNFKeepKernelsApart(t *testing.T) {
	d := &dnf{task: &task{before: installed{"a-b.noarch": {"1-1"}, "kernel.x86_64": {"5-1", "6-1"}}}}
	results := value.ListOf("Installed: a-b-1:2-1.el9.noarch", "Installed: kernel-7-1.x86_64", "Removed: kernel-5-1.x86_64", "Removed: a-b-1-1.noarch", "Group x installed.")
	want := changes{{Name: "a-b.noarch", Old: "1-1", New: "1:2-1.el9"}, {Name: "kernel.x86_64", New: "7-1"}, {Name: "kernel.x86_64", Old: "5-1"}}
	if got := d.changes(value.DictOf("results", results)); !slices.Equal(got, want) {
		t.Errorf("expected %#v, got %#v", want, got)
	}
}

func TestDNF5IsHeldToThePlannedVersions(t *testing.T) {
	args := value.DictOf("name", "demo", "state", "latest")
	env := &native.Env{Environ: []string{"PYTHONPATH=/opt/own"}, Tmpdir: t.TempDir}
	d := &dnf{task: &task{Host: Host{Env: env}, args: transaction.Arguments{Dict: args}}, isDNF5: true}
	if !d.canRestrict() {
		t.Error("expected that the task can be restricted")
	}

	got, dir, err := d.configured(&wire.Task{Args: wire.Dict{Dict: args}}, pluginRequest{Restrict: true})
	if err != nil {
		t.Fatal(err)
	}
	want := []wire.EnvVar{{Name: "PYTHONPATH", Value: dir + ":/opt/own"}}
	if !slices.Equal(got.Environment, want) || !got.NoFastPaths {
		t.Errorf("expected a new process with %v, got %+v", want, got)
	}
	if files, _ := fs.Glob(os.DirFS(dir), "*"); !slices.Equal(files, []string{"libdnf5.py", "request.json"}) {
		t.Errorf("expected the wrapper and its request, got %q", files)
	}
}

func TestDowngradeOfDNF5IsNotARemoval(t *testing.T) {
	d := &dnf{task: &task{before: installed{"a.noarch": {"2-1"}}}, isDNF5: true}
	results := value.ListOf("Downgrade: a-1-1.noarch", "Removed: a-2-1.noarch")
	want := changes{{Name: "a.noarch", Old: "2-1", New: "1-1"}}
	if got := d.changes(value.DictOf("results", results)); !slices.Equal(got, want) {
		t.Errorf("expected %#v, got %#v", want, got)
	}
}

func TestExpiredStoresAreRemovedUnlessInUse(t *testing.T) {
	root := t.TempDir()
	for _, name := range []string{"expired", "expired-in-use", "recent"} {
		s, err := openStore(t.Context(), root, &transaction.Request{Store: name})
		if err != nil {
			t.Fatal(err)
		}
		if name != "recent" {
			if err := os.Chtimes(s.lock.Name(), time.Time{}, time.Now().Add(-time.Hour)); err != nil {
				t.Fatal(err)
			}
		}
		if name == "expired-in-use" {
			t.Cleanup(s.close)
		} else {
			s.close()
		}
	}

	err := removeStores(t.Context(), root, "", false)
	want := []string{filepath.Join(root, "expired-in-use"), filepath.Join(root, "recent")}
	if got, _ := filepath.Glob(root + "/*"); err != nil || !slices.Equal(got, want) {
		t.Errorf("expected %q to stay, got %q and %v", want, got, err)
	}
}

// useStores opens and closes the store of a run and that of a rollout.
func useStores(t *testing.T, root string) {
	t.Helper()
	for _, r := range []*transaction.Request{{Store: "run"}, {Store: "rollout", Keep: true}} {
		s, err := openStore(t.Context(), root, r)
		if err != nil {
			t.Fatal(err)
		}
		s.close()
	}
}

func TestStoresLastOneDayOrFourteenInARollout(t *testing.T) {
	for hours, want := range map[int][]string{23: {"rollout", "run"}, 25: {"rollout"}, 14*24 - 1: {"rollout"}, 14*24 + 1: nil} {
		synctest.Test(t, func(t *testing.T) {
			root := t.TempDir()
			useStores(t, root)
			time.Sleep(time.Duration(hours) * time.Hour) // the stores age on the fake clock

			err := removeStores(t.Context(), root, "", false)
			if got, _ := fs.Glob(os.DirFS(root), "*"); err != nil || !slices.Equal(got, want) {
				t.Errorf("expected %q after %d hours, got %q and %v", want, hours, got, err)
			}
		})
	}
}

func TestPurgeLeavesNoDirectory(t *testing.T) {
	root := filepath.Join(t.TempDir(), "stores")
	useStores(t, root)
	if err := purgeStores(t.Context(), root); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(root); err == nil {
		t.Errorf("expected %s to be removed", root)
	}
}

func TestOnlyAPreferredOlderVersionBlocksAnUpgrade(t *testing.T) {
	for _, c := range []struct {
		version  string
		priority int
		want     bool
	}{{"1", 990, false}, {"1", 1001, true}, {"2", 500, false}, {"2", 501, true}, {"3", 900, true}, {"5", 1001, false}} {
		got := new(apt).prefersOlder(transaction.Change{Old: "2", New: "4"}, map[string]int{"4": 500, c.version: c.priority})
		if got != c.want {
			t.Errorf("version %s at priority %d: expected %t, got %t", c.version, c.priority, c.want, got)
		}
	}
}
