package evidence

import (
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

func newTask(root, line string) *Task {
	t := &Task{Roots: []string{root}, Avoid: func(string) bool { return false }}
	t.Add(line)
	return t
}

func readStates(t *testing.T, root string) map[string]resource.State {
	states := map[string]resource.State{}
	paths, _ := files.Walk(root, 1000)
	for _, path := range paths {
		state, err := files.Kind{}.Read(t.Context(), path, nil)
		if err != nil {
			t.Fatal(err)
		}
		states[path] = state
	}
	return states
}

func TestOnlyTheFilesOfOthersAreUnnamed(t *testing.T) {
	const setup = `mkdir -p @/etc/app @/etc/old @/src/sub; echo 1 | tee @/etc/conf @/etc/old/a @/src/sub/b @/etc/edited
		echo 1 > @/etc/shared; ln @/etc/shared @/etc/app/alias
		tar cf @/a.tar --mtime=2020-01-01 -C @/src sub
		echo 'sh @/inner.sh' > @/outer; echo 'echo 2 > @/etc/conf' > @/inner.sh; chmod +x @/outer`
	for _, line := range []string{
		"sed -i.bak s/1/2/ @/etc/conf",
		"echo app > @/etc/app/ours",
		"echo 2 > @/etc/shared",
		"chmod 600 @/etc/shared",
		`echo 1 > "@/etc/a b"`,
		"cd @/etc; mv old new; echo 2 > conf",
		"mkdir -p @/etc/x/y; rm -r @/etc/old",
		"for i in 1 2; do echo $i > @/etc/app/part-$i.conf; done",
		"for name in one two; do touch @/etc/$name.conf; done",
		`dir=@/etc; name=x; touch "$dir"/${name}.conf`,
		"cp @/etc/conf @/etc/conf.$(date +%s)",
		"cp -r @/src/* @/etc/",
		"tar xf @/a.tar -C @/etc",
		"@/outer",
		"cd @; sh ./outer",
		"if grep -q 1 @/etc/edited; then ls @/etc/app | tee @/etc/list; fi",
		"ls -l @/etc > @/etc/conf",
	} {
		dir := t.TempDir()
		run := func(script string) {
			if out, err := exec.CommandContext(t.Context(), "sh", "-ec", strings.ReplaceAll(script, "@", dir)).CombinedOutput(); err != nil {
				t.Fatalf("%s: %v: %s", script, err, out)
			}
		}
		run(setup)
		root := dir + "/etc"
		before := readStates(t, root)
		began := time.Now().Add(-time.Minute)
		run(line)
		run("echo theirs | tee @/etc/theirs.conf @/etc/app/state @/etc/edited")

		after := readStates(t, root)
		all := maps.Clone(before)
		maps.Copy(all, after)
		var seen []resource.Observation
		for name := range all {
			if !before[name].Equal(after[name]) {
				seen = append(seen, resource.Observation{Kind: wire.ChangeFile, Name: name, Before: before[name], After: after[name], Anonymous: true})
			}
		}

		got := slices.Sorted(maps.Keys(newTask(root, strings.ReplaceAll(line, "@", dir)).UnnamedFiles(seen, began)))
		if want := []string{root + "/app/state", root + "/edited", root + "/theirs.conf"}; !slices.Equal(got, want) {
			t.Errorf("%s: expected %q, got %q", line, want, got)
		}
	}
}

func TestPackagesOfAnotherAptCommandAreRecognized(t *testing.T) {
	history := t.TempDir() + "/history.log"
	const text = `
Start-Date: 2026-01-01  10:00:00
Commandline: apt install -y cowsay
Install: cowsay:amd64 (3.03), libtext:amd64 (1:0.04, automatic)

Start-Date: 2026-01-01  10:00:05
Commandline: /usr/bin/apt-get -y -o DPkg::Lock::Timeout=60 install jq=1.6
Install: libjq1:amd64 (1.6, automatic), jq:amd64 (1.6)
`
	if err := os.WriteFile(history, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	want := map[string]bool{"cowsay": true, "libtext": true, "jq": false, "libjq1": false, "by-dpkg": false}
	task := newTask("/etc", "/usr/bin/apt-get install -y jq")
	if got := task.InstalledByOthers(history, time.Time{}, slices.Collect(maps.Keys(want))); !maps.Equal(got, want) {
		t.Errorf("expected %v, got %v", want, got)
	}
	if !task.ManagesPackages() || newTask("/etc", "sleep 5").ManagesPackages() {
		t.Error("expected apt-get to manage packages, and sleep not to")
	}
}
