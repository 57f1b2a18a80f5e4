package undo

import (
	"strings"
	"testing"

	"volant/internal/testkit/testneed"
)

// deployRelease prunes releases by their modification times, as Ansistrano does.
const deployRelease = `
- hosts: all
  tasks:
    - file: {path: "{{ app }}/releases/{{ release }}/lib", state: directory}
    - copy: {dest: "{{ app }}/releases/{{ release }}/lib/version", content: "{{ release }}"}
    - lineinfile: {path: "{{ app }}/shared/history", line: "{{ release }}"}
    - copy: {dest: "{{ app }}/shared/conf", content: "{{ release }}", validate: "test -s %s"}
    - file: {path: "{{ app }}/shared/restart.txt", state: touch}
    - file: {path: "{{ app }}/current", src: "./releases/{{ release }}", state: link}
    - find: {paths: "{{ app }}/releases", file_type: directory}
      register: found
    - file: {path: "{{ item.path }}", state: absent}
      loop: "{{ (found.files | sort(attribute='mtime', reverse=true))[3:] }}"
`

func TestUndoKeepsTheOrderOfReleases(t *testing.T) {
	testneed.SystemTier(t)
	t.Parallel()
	l, _ := trackedLab(t, "1")
	app := t.TempDir()
	sh := func(script string) string { return onSystemdHost(l, "set -e; cd "+app+"; "+script) }
	const listing = `find . -printf '%p %y %m %T@ %l\n' | sort`
	want := func(when, expected string) {
		t.Helper()
		if got := sh(listing); got != expected {
			t.Fatalf("expected this tree %s:\n%s\ngot:\n%s", when, expected, got)
		}
	}
	deploy := func(release string) string {
		return applyPlay(l, deployRelease, "-e", "app="+app, "-e", "release="+release)
	}

	before := sh(`mkdir shared; touch shared/history shared/conf shared/restart.txt; ln -s ./releases/c current; day=0
		for r in a b c; do mkdir -p releases/$r/lib; echo $r >releases/$r/lib/version; day=$((day+1))
		find releases/$r -exec touch -d 2020-01-0$day {} +; done; ` + listing)
	run := deploy("d")
	after := sh(listing)
	wantVolant(l, "undo "+run, 0)
	want("after the undo", before)
	wantVolant(l, "undo last", 0)
	want("after its reversal", after)
	wantVolant(l, "undo last", 0)
	want("after the reversal of that", before)

	deploy("e")
	if got := strings.Fields(sh("ls releases")); strings.Join(got, " ") != "b c e" {
		t.Errorf("expected the oldest release to be pruned, got %q", got)
	}
}
