package diff

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

var (
	fastPathPlays = flag.Int("fastpaths.plays", playsPerSeed, "how many generated plays run with fast paths and undo on and off")
	fastPathSeed  = flag.Int("fastpaths.seed", 1, "the first seed of generated plays")
)

// playsPerSeed is the size of one playbook. Each seed starts with new hosts, so it can run alone.
const playsPerSeed = 20

// TestFastPathsChangeNothing runs generated plays on three equal hosts: with the defaults, with fast paths
// off, and with undo off. It changes all between tasks and between runs. Results and hosts must stay equal.
func TestFastPathsChangeNothing(t *testing.T) {
	for n := 0; n*playsPerSeed < *fastPathPlays; n++ {
		seed := *fastPathSeed + n
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			g := playGenerator{rand.New(rand.NewPCG(uint64(seed), 0))}
			playbook := g.playbook(playsPerSeed)
			if seed%2 == 1 { // turns on the fast paths for many hosts
				playbook = "- {hosts: idle, gather_facts: false, tasks: [meta: noop]}\n" + playbook
			}
			compareFastPaths(t, playbook, g.changesBetweenRuns(), g.changesBetweenRuns())
		})
	}
}

// These plays are reduced from generated ones that showed a difference.
func TestFastPathsAgreeOnGroupsAndFailedTimes(t *testing.T) {
	compareFastPaths(t, `
- hosts: all:!idle
  gather_facts: false
  ignore_errors: true
  tasks:
    - {name: play 0 task 0, probe: {}}
    - {name: play 0 task 1, raw: "sed -i 's/^extra:.*/&root/' /etc/group"}
    - {name: play 0 task 2, probe: {}}
    - {name: play 0 task 3, file: {path: /run/w/files, modification_time: "202001010000.00"}, become: true, become_user: app}
    - {name: play 1 task 0, file: &times {path: /run/w/files/time, state: touch, modification_time: "202001010000.00", access_time: "202001010000.00"}}
    - {name: play 1 task 1, command: "true", become: true, become_user: app}
    - {name: play 1 task 2, file: *times}
    - {name: play 1 task 3, file: *times, become: true, become_user: app}
`, "true")
}

// compareFastPaths runs the playbook after each change. A later run has the caches and processes of the earlier ones.
func compareFastPaths(t *testing.T, playbook string, changes ...string) {
	t.Helper()
	// The plays change /run/w/files, so undo observes it as it does /etc.
	settings := []string{"VOLANT_UNDO_TRACKED=/etc,/run/w/files", "VOLANT_FAST_PATHS=off", "VOLANT_UNDO=off"}
	worlds := make([]world, len(settings))
	for i, setting := range settings {
		worlds[i] = newWorld(t, setting)
	}
	for run, change := range changes {
		results := make([]map[string]any, len(worlds))
		var all sync.WaitGroup
		for i, w := range worlds {
			all.Go(func() { results[i] = w.play(change, playbook) })
		}
		all.Wait()
		var report []string
		for i := 1; i < len(worlds); i++ {
			var differences []string
			diffValues(&differences, "", results[i], results[0])
			if len(differences) > 0 {
				report = append(report, "expected the same as with "+settings[i]+" (the reference):", strings.Join(differences, "\n"))
			}
		}
		if len(report) > 0 {
			t.Fatalf("run %d: %s\nchanges before each run:\n%s\nplaybook:\n%s", run+1, strings.Join(report, "\n"), strings.Join(changes, "\n"), playbook)
		}
	}
	for i, want := range []bool{true, true, false} {
		logs, _ := worlds[i].Run(time.Minute, "/bin/sh", "-c", `find "$0" /var/lib /var/tmp/volant-undo-* -path '*undo*' -name '*.log' -newer /run/w/bin/put`, worlds[i].Dir)
		if strings.Contains(logs, ".log") != want {
			t.Errorf("with %s, expected undo data: %t; got %q", settings[i], want, logs)
		}
	}
}

// world is a controller and one host in a mount namespace of their own.
type world struct{ *harness.Lab }

func newWorld(t *testing.T, setting string) world {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("a private /etc needs root")
	}
	testneed.Programs(t, "sudo", "su", "/usr/bin/python3")
	collections := os.Getenv("VOLANT_TEST_COLLECTIONS")
	if collections == "" {
		t.Skip("no collections: set VOLANT_TEST_COLLECTIONS")
	}
	if out, err := exec.CommandContext(t.Context(), "unshare", "--mount", "true").CombinedOutput(); err != nil {
		t.Skipf("a private /etc needs root with CAP_SYS_ADMIN: %v: %s", err, out)
	}
	holder := exec.Command("unshare", "--mount", "sh", "testdata/fastpaths/world.sh") //nolint:noctx // it outlives t.Context, until the lab is down
	holder.Stderr = t.Output()
	input, err := holder.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, err := holder.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = input.Close(), holder.Wait() })
	if line, _ := bufio.NewReader(output).ReadString('\n'); line != "ready\n" {
		t.Fatalf("expected world.sh to print ready, got %q", line)
	}
	l := harness.WrappedLab(t, "process", "1", []string{"nsenter", "--mount", "--target", fmt.Sprint(holder.Process.Pid)})
	l.Env = append(l.Env, setting, "ANSIBLE_CALLBACKS_ENABLED=volant.jsonl",
		"VOLANT_JSONL_FILE="+filepath.Join(l.Home, "events.jsonl"), "ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3",
		"ANSIBLE_COLLECTIONS_PATH="+collections, "PYTHONPATH="+collections+"/python")
	return world{l}
}

// hostState prints everything that the plays can change.
const hostState = `cd /run/w; find files -printf '%p %y %m %U:%G %l\n' | sort; grep -r '' files | sort
stat -c %Y files/time; grep -E '^(app|guest|extra):' /etc/passwd /etc/group`

// play makes the change, runs the playbook, and returns the results by task and the host's state.
func (w world) play(change, playbook string) map[string]any {
	if out, code := w.Run(time.Minute, "/bin/sh", "-c", change+`; cp "$0" /run/w/project; rm -f "$VOLANT_JSONL_FILE"`, w.File("site.yml", playbook)); code != 0 {
		w.T.Errorf("expected the change to succeed: %s", out)
	}
	if out, code := w.Run(5*time.Minute, "volant", "playbook", "-i", w.Inventory(), "-i", w.File("idle.ini", "[idle]\nidle[1:8]\n"), "/run/w/project/site.yml"); code != 0 {
		w.T.Errorf("expected exit code 0, got %d:\n%s", code, out)
	}
	events, err := os.ReadFile(filepath.Join(w.Home, "events.jsonl"))
	if err != nil {
		w.T.Error(err)
	}
	seen := map[string]any{}
	failed := 0
	for line := range strings.Lines(strings.NewReplacer(w.Dir, "LAB", w.Home, "CONTROLLER").Replace(string(events))) {
		var e struct {
			Event, Task, Status string
			Result, Warnings    any
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			w.T.Error(err)
		}
		if e.Event == "result" {
			seen[e.Task] = normal(map[string]any{"status": e.Status, "result": e.Result, "warnings": e.Warnings})
			if e.Status == "failed" {
				failed++
			}
		}
	}
	// Equal failures everywhere would hide a broken world.
	if tasks := strings.Count(playbook, "{name: play "); len(seen) != tasks || failed > tasks/3 {
		w.T.Errorf("expected %d results, most of them successful; got %d with %d failures", tasks, len(seen), failed)
	}
	seen["host"], _ = w.Run(time.Minute, "/bin/sh", "-c", hostState)
	return seen
}
