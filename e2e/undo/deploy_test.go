package undo

import (
	"os"
	"strings"
	"testing"
)

func TestDeploymentsAreUndone(t *testing.T) {
	t.Parallel()
	l, tracked := trackedLab(t, "1")
	l.Env = append(l.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	dir := t.TempDir()
	sh := func(script string) {
		out, code := l.Exec("h1", "set -e; cd "+dir+"; "+script)
		l.Want(out, code, 0)
	}
	apply := func(tasks ...string) string {
		return applyPlay(l, "- hosts: all\n  gather_facts: false\n  tasks:\n    - "+strings.Join(tasks, "\n    - ")+"\n")
	}
	sh(`git init -q origin; cd origin; for v in 1 2; do echo $v | tee version file$v; git add .
		git -c user.name=a -c user.email=a@example.com commit -qm $v; git tag v$v; done`)
	git := func(dest, options string) string {
		return apply("git: {repo: " + dir + "/origin, dest: " + dest + ", " + options + "}")
	}

	// Only the Python module has umask.
	for dest, option := range map[string]string{tracked + "/native": "depth: 1", dir + "/python": "umask: '022'"} {
		git(dest, option+", version: v1")
		wantVolant(l, "undo "+git(dest, option+", version: v2"), 0, "undone: h1")
		wantFile(t, dest+"/version", "1\n")
		wantFile(t, dest+"/file2", absent)
		wantVolant(l, "undo last", 0)
		wantFile(t, dest+"/version", "2\n")

		putFile(t, dest+"/version", "edited\n")
		wantVolant(l, "undo "+git(dest, option+", version: v1, force: true"), 2, "discarded local modifications")
	}
	putFile(t, tracked+"/native/file2", "2\n")
	wantVolant(l, "undo "+git(tracked+"/native", "version: v2"), 2, "untracked path file2")
	wantFile(t, tracked+"/native/file2", "2\n")

	sh("for v in 0 1; do mkdir -p app/releases/$v; echo $v > app/releases/$v/version; done; ln -s $PWD/app/releases/1 app/current")
	helper := "community.general.deploy_helper: {path: " + dir + "/app, release: '2', keep_releases: 1, state: "
	run := apply(helper+"present}",
		"file: {state: directory, path: "+dir+"/app/releases/2}", helper+"finalize}")
	wantFile(t, dir+"/app/current/version", absent)
	wantVolant(l, "undo "+run, 0, "undone: h1")
	for name, want := range map[string]string{"current/version": "1\n", "releases/0/version": "0\n", "releases/2": absent, "shared": absent} {
		wantFile(t, dir+"/app/"+name, want)
	}
}
