package undo

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

func TestEachCauseWithEachOption(t *testing.T) {
	type option = func(*wire.UndoRequest)
	for cause, c := range map[string]struct {
		prepare func(*host)
		// results has the options that lift the cause, with what the item then reports besides it.
		results map[string]string
	}{
		"changed_since": {func(h *host) {
			h.write("item", "run")
			h.put("item", "by hand")
		}, map[string]string{"override": "", "lockout": ""}},
		"irreversible": {func(h *host) {
			h.scope.MaxBytes = 1 << 20
			h.put("item", strings.Repeat("x", 2<<20))
			h.write("item", "run")
		}, map[string]string{"override": " stays", "lockout": " stays", "unhealthy": " stays"}},
		"dependency": {func(h *host) {
			h.write("item", "run")
			h.putLater("newer.conf", "include "+h.path("item"))
		}, map[string]string{"override": "", "lockout": ""}},
		"newer_data": {func(h *host) {
			h.put("old/rows", "1")
			h.put("new/rows", "1")
			h.put("item", "dir "+h.path("old"))
			h.write("item", "dir "+h.path("new"))
			h.putLater("new/rows", "1 2")
		}, map[string]string{"override": ""}},
		"credential": {func(h *host) {
			h.put("item", "password=old")
			h.write("item", "password=new")
		}, map[string]string{"override": " stays", "credentials": "", "lockout": ""}},
	} {
		options := map[string]option{
			"none": func(*wire.UndoRequest) {}, "override": override, "credentials": credentials, "unhealthy": unhealthy, "lockout": lockedOut, "keep": nil,
		}
		for name, set := range options {
			t.Run(cause+" "+name, func(t *testing.T) {
				h := newHost(t)
				h.write("other", "run")
				c.prepare(h)
				item := string(must(os.ReadFile(h.path("item"))))

				suffix, lifted := c.results[name]
				want := "item " + cause + suffix + ", other restored"
				switch {
				case name == "keep":
					set, want, suffix, lifted = h.keep("item"), "item kept, other restored", " stays", true
				case !lifted:
					want = alone + "item " + cause + c.results["override"] + ", other restored"
				case name == "lockout" && (cause == "dependency" || cause == "credential"): // a revert does not look for those
					want = "item restored, other restored"
				}
				h.undo("run", want, set)

				now, _ := os.ReadFile(h.path("item"))
				if stays := !lifted || suffix != ""; (string(now) == item) != stays || missing(h.path("other")) != lifted {
					t.Errorf("expected the item to stay = %t and the other file to be removed = %t, got %q", stays, lifted, now)
				}
			})
		}
	}
}

func TestOverrideSavesWhatItOverwrites(t *testing.T) {
	replace := func(h *host, with func(path string) error) {
		h.check(os.Remove(h.path("conf")))
		h.check(with(h.path("conf")))
	}
	for name, later := range map[string]func(*host){
		"edited":      func(h *host) { h.put("conf", "by hand") },
		"deleted":     func(h *host) { h.check(os.Remove(h.path("conf"))) },
		"other mode":  func(h *host) { h.check(os.Chmod(h.path("conf"), 0o400)) },
		"a link":      func(h *host) { replace(h, func(path string) error { return os.Symlink("elsewhere", path) }) },
		"a directory": func(h *host) { replace(h, func(path string) error { return os.Mkdir(path, 0o700) }) },
		"between two tasks": func(h *host) {
			h.put("conf", "by hand")
			h.write("conf", "again")
		},
		"a later run": func(h *host) {
			h.next("second")
			h.write("conf", "later")
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.put("conf", "old")
			before := h.snapshot()
			h.write("conf", "run")
			h.task(resource.Attributes(h.path("conf")), func() { h.check(os.Chmod(h.path("conf"), 0o600)) })
			later(h)
			changed := h.snapshot()

			if reply := h.serve(h.request("run"), Options{}); !reply.LeftAlone {
				t.Errorf("expected the host to be left alone, got %+v", reply.Items)
			}
			h.expect(changed)

			req := h.request("run")
			req.Override = true
			overwritten := func(it wire.UndoItem) bool { return it.Action == wire.UndoOverwritten && it.Reason != "" }
			if items := h.serve(req, Options{}).Items; !slices.ContainsFunc(items, overwritten) {
				t.Errorf("expected an overwritten item with its evidence, got %+v", items)
			}
			h.expect(before)

			if reply := h.serve(h.request("run"), Options{}); reply.LeftAlone {
				t.Errorf("expected nothing to stop a repetition, got %+v", reply.Items)
			}
			h.serve(h.request("undo of run"), Options{})
			h.expect(changed)
		})
	}
}

func TestForeignFilesInANewDirectory(t *testing.T) {
	h := newHost(t)
	h.put("etc/other", "x")
	for _, dir := range []string{"data", "etc/app"} {
		h.mkdir(dir)
		h.write(dir+"/own", "x")
		h.putLater(dir+"/foreign", "x")
	}
	const want = "etc/app/own restored, etc/app changed_since stays, data/own restored, data note"
	h.undo("run", alone+want)
	h.undo("run", want, override)
}

func TestKeptFileKeepsOnlyItsDirectory(t *testing.T) {
	h := newHost(t)
	h.mkdir("dir")
	h.write("cert", "x")
	h.write("dir/other", "x")
	h.write("dir/site.conf", "uses "+h.path("cert"))
	h.undo("run", "dir/site.conf kept, dir/other restored, cert restored, dir note", h.keep("dir/site.conf"))
}

func TestDataFileGetsItsModeBackWithItsNewContent(t *testing.T) {
	for file, want := range map[string]string{"rows": "rows restored", "app.conf": "app.conf changed_since"} {
		h := newHost(t)
		h.put(file, "1")
		h.task(resource.Attributes(h.path(file)), func() { h.check(os.Chmod(h.path(file), 0o600)) })
		h.put(file, "1 2")
		h.undo("run", want, override)
		h.undo("run", file+" unchanged")
		if st := must(os.Stat(h.path(file))); st.Mode() != 0o644 || st.Size() != 3 {
			t.Errorf("%s: expected the old mode and the new content, got %v and %d bytes", file, st.Mode(), st.Size())
		}
	}
}

func TestLinkWithoutItsOldTargetStopsTheHost(t *testing.T) {
	h := deploy(t)
	h.check(os.RemoveAll(h.path("v1")))
	h.undo("run", alone+"current changed_since, conf restored, v2/app restored, v2 restored")
}

func TestReleaseIsRestoredWhateverItsMigrationsSay(t *testing.T) {
	h := deploy(t)
	h.write("v2/migrate.sql", "ALTER TABLE orders RENAME COLUMN one TO two;")
	h.undo("run", "v2/migrate.sql restored, current restored, conf restored, v2/app restored, v2 restored", func(req *wire.UndoRequest) { req.UnknownEffects = true })
}

func TestServiceThatIsDownLiftsAnIrreversibleChange(t *testing.T) {
	for loaded, leftAlone := range map[string]bool{"two": true, "": false} {
		root := newHost(t)
		app := root.otherUser()
		d := newDaemon(root)
		app.scope.MaxBytes = 1 << 20
		app.put("large", strings.Repeat("x", 2<<20))
		app.remove("large")
		root.write("conf", "two")
		d.restart(loaded)

		if got := undoTogether(Options{}, root, app); strings.HasPrefix(got, alone) != leftAlone {
			t.Errorf("with %q loaded, expected the host to be left alone = %t, got %q", loaded, leftAlone, got)
		}
		d.wantLoaded(map[bool]string{true: "two", false: "one"}[leftAlone])
	}
}

func TestChangeThatOnlyTheControllerKnowsStopsTheHost(t *testing.T) {
	h := newHost(t)
	h.write("conf", "x")
	irreversible := func(req *wire.UndoRequest) { req.Irreversible = true }
	h.undo("run", alone+"conf restored", irreversible)
	h.undo("run", "conf restored", irreversible, override)
}

func TestCauseInOneStoreStopsAll(t *testing.T) {
	root := newHost(t)
	app := root.otherUser()
	root.put("shared", "a")
	before := root.snapshot()
	root.mkdir("dir")
	app.write("dir/file", "x")
	app.write("shared", "bb")
	root.write("shared", "ccc")
	app.put("dir/file", "edited")
	changed := root.snapshot()

	for _, opt := range []Options{{Check: true}, {}} {
		if got, want := undoTogether(opt, root, app), alone+"shared restored, dir restored, shared restored, dir/file changed_since"; got != want {
			t.Errorf("with %+v, got %q, want %q", opt, got, want)
		}
		root.expect(changed)
	}
	if got, want := undoTogetherWith(root.keep("dir/file"), Options{Check: true}, root, app), "shared restored, shared restored, dir/file kept, dir note"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	want := "shared restored, shared restored, dir/file changed_since, dir restored"
	if got := undoTogetherWith(override, Options{}, root, app); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	root.expect(before)
	if got, want := undoTogether(Options{}, root, app), "shared unchanged, shared unchanged, dir/file unchanged, dir unchanged"; got != want {
		t.Errorf("the second undo: got %q, want %q", got, want)
	}
}

func TestFailedActionPutsTheRunsStateBack(t *testing.T) {
	for _, stores := range []int{1, 2} {
		root := newHost(t)
		hosts := []*host{root, root.otherUser()}[:stores]
		d := newDaemon(root)
		root.write("first", "x")
		root.put("conf", "one")
		root.write("conf", "two")
		d.set("loaded", "")
		root.task(resource.Named(wire.ChangeUnit, d.script), func() { d.set("loaded", "two") })
		hosts[stores-1].write("last", "x")
		after := root.snapshot()
		d.set("daemon", strings.Replace(string(must(os.ReadFile(d.script))), "stop) ", "stop) exit 1; ", 1))

		reply := attempt("run", "undo", hosts...)
		if got := root.summary(reply); !reply.Aborted || !strings.Contains(got, " failed") {
			t.Errorf("with %d stores, expected a failure and a put-back, got %q", stores, got)
		}
		root.expect(after)
		d.wantLoaded("two")
	}
}

func TestOpenUndoIsNeverLeftAlone(t *testing.T) {
	for option, want := range map[bool]string{false: "last unchanged, edited changed_since stays", true: "last unchanged, edited changed_since"} {
		h := newHost(t)
		h.write("edited", "run")
		h.write("last", "run")
		interrupted := h.request("run")
		interrupted.Finish, interrupted.Override = false, option
		interrupted.From = h.serve(wire.UndoRequest{Op: wire.UndoList, Run: "run"}, Options{}).Times[1]
		h.serve(interrupted, Options{})

		h.put("edited", "by hand")
		h.undo("run", want)
	}
}

func TestOnlyTheDependenciesOfNewPackagesArePulledIn(t *testing.T) {
	packages := map[string]*system.Package{
		"web": {Depends: []string{"libssl"}}, "libssl": {Depends: []string{"libc"}}, "libc": {},
		"libc-bin": {Depends: []string{"libc"}}, "kernel": {}, "meta": {Depends: []string{"web"}},
	}
	got := slices.Sorted(maps.Keys(pulledIn(packages, []string{"web"})))
	if want := []string{"libc", "libc-bin", "libssl", "web"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func BenchmarkPlanOfManyTextFiles(b *testing.B) {
	h := newHost(b)
	text := strings.Repeat("an_option = with a value that is of the usual length\n", 200)
	for i := range 500 {
		h.put(fmt.Sprint(i, ".conf"), text+"last = 1\n")
		h.write(fmt.Sprint(i, ".conf"), text+"last = 2\n")
	}
	req := h.request("run")
	for b.Loop() {
		h.serve(req, Options{Check: true})
	}
}
