package diff

import (
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
)

var (
	aheadPlays = flag.Int("ahead.plays", 80, "how many made-up plays are run with and without reading ahead")
	aheadSeed  = flag.Uint64("ahead.seed", 1, "the first seed of made-up plays")
)

// playsPerPlaybook is the number of plays in one playbook.
const playsPerPlaybook = 40

// TestReadAheadChangesNothing: generated plays give the same output and leave the same files with
// and without reading ahead, on hosts that are fully, partly or not converged. The lab's hosts
// share this machine's files, so each sees the others' changes in the common directory.
func TestReadAheadChangesNothing(t *testing.T) {
	l := harness.BecomeLab(t, "3")
	if os.Getuid() != 0 {
		t.Run("plays with become", func(t *testing.T) { t.Skip("su without a password needs root") })
	}
	used := 0
	for seed := *aheadSeed; seed < *aheadSeed+uint64((*aheadPlays+playsPerPlaybook-1)/playsPerPlaybook); seed++ {
		g := &aheadPlay{r: rand.New(rand.NewPCG(seed, 7)), dir: filepath.Join(l.Home, "w")}
		site := l.File(fmt.Sprintf("seed%d.yml", seed), g.playbook())
		run := func(ahead string) string {
			t.Helper()
			args := []string{"playbook", "-i", l.Inventory(), site, "--profile"}
			if seed%4 == 0 {
				args = append(args, "--diff")
			}
			out, _ := l.RunEnv(append(l.Env, "VOLANT_READ_AHEAD="+ahead), 5*time.Minute, "volant", args...)
			return out
		}
		g.begin(t)
		run("yes") // knows the requests of the plays from here on
		switch seed % 3 {
		case 0: // on hosts as the plays want them
		case 1:
			g.disturb(t)
		case 2:
			g.begin(t)
		}
		start := readTree(t, g.dir)
		with := run("yes")
		after := readTree(t, g.dir)
		writeTree(t, g.dir, start)
		without := run("no")
		with, profile, _ := strings.Cut(with, "\nPROFILE: ")
		without, _, _ = strings.Cut(without, "\nPROFILE: ")
		if !strings.Contains(with, "\nPLAY RECAP") {
			t.Fatalf("seed %d: the playbook does not run:\n%s%s", seed, with, profile)
		}
		if diff := cmp.Diff(settleOutput(without), settleOutput(with)); diff != "" && cmp.Equal(linesOfTasks(without), linesOfTasks(with)) {
			t.Logf("seed %d: a host was more than a second late, so others were shown before it", seed)
		} else if diff != "" {
			t.Errorf("seed %d: output (-without +with reading ahead):\n%s", seed, diff)
		}
		if diff := cmp.Diff(readTree(t, g.dir), after); diff != "" {
			t.Errorf("seed %d: files (-without +with reading ahead):\n%s", seed, diff)
		}
		if m := readAheadLine.FindStringSubmatch(profile); m != nil {
			n := 0
			_, _ = fmt.Sscan(m[2], &n)
			used += n
			t.Logf("seed %d: %s", seed, m[0])
		}
		if t.Failed() {
			t.Fatalf("the playbook:\n%s", g.text.String())
		}
	}
	if used == 0 {
		t.Error("nothing that was read ahead was used")
	}
}

var (
	readAheadLine = regexp.MustCompile(`Read ahead: (\d+) sub-tasks, of which (\d+) were used`)
	hostLines     = regexp.MustCompile(`(?m)^(ok|changed|skipping|failed|fatal): \[`)
	temporaryPath = regexp.MustCompile(`/ansible-local-[a-z0-9_]+/tmp[a-z0-9_]+`)
)

var taskHeads = regexp.MustCompile(`(?m)^(TASK|RUNNING HANDLER|PLAY)`)

// linesOfTasks are the lines of each task, sorted. On a busy machine a host can be so late
// that its errors, which have empty lines, are shown behind those of others.
func linesOfTasks(out string) [][]string {
	var all [][]string
	at := 0
	for _, head := range append(taskHeads.FindAllStringIndex(out, -1), []int{len(out)}) {
		lines := strings.Split(temporaryPath.ReplaceAllString(out[at:head[0]], "/TMP"), "\n")
		slices.Sort(lines)
		all = append(all, lines)
		at = head[0]
	}
	return all
}

// settleOutput puts the lines of each task in order, since hosts work in parallel.
func settleOutput(out string) []string {
	var all []string
	for task := range strings.SplitSeq(temporaryPath.ReplaceAllString(out, "/TMP"), "\n\n") {
		parts := hostLines.FindAllStringIndex(task, -1)
		if len(parts) < 2 {
			all = append(all, task)
			continue
		}
		var lines []string
		for i, p := range parts {
			end := len(task)
			if i+1 < len(parts) {
				end = parts[i+1][0]
			}
			lines = append(lines, strings.TrimRight(task[p[0]:end], "\n"))
		}
		for i := range lines { // few: the plain way
			for j := i; j > 0 && lines[j] < lines[j-1]; j-- {
				lines[j], lines[j-1] = lines[j-1], lines[j]
			}
		}
		all = append(all, task[:parts[0][0]]+strings.Join(lines, "\n"))
	}
	return all
}

// aheadPlay generates playbooks whose tasks depend on each other through a few files.
type aheadPlay struct {
	r    *rand.Rand
	dir  string
	text strings.Builder
	n    int
}

func (g *aheadPlay) pick(from ...string) string { return from[g.r.IntN(len(from))] }

// own returns a file of one host, and common a file that all hosts share.
func (g *aheadPlay) own() string    { return "{{ d }}/" + g.pick("a", "b", "c") }
func (g *aheadPlay) common() string { return "{{ c }}/" + g.pick("a", "b", "c") }

func (g *aheadPlay) playbook() string {
	for range playsPerPlaybook {
		g.play()
	}
	return g.text.String()
}

func (g *aheadPlay) play() {
	fmt.Fprintf(&g.text, "- hosts: %s\n  gather_facts: %s\n  ignore_errors: true\n", g.pick("all", "all", "all", "h1", "h2:h3"), g.pick("false", "false", "false", "true"))
	if g.r.IntN(10) > 0 { // most facts take programs to tell
		fmt.Fprintf(&g.text, "  gather_subset: ['!all', '!min', date_time]\n")
	}
	if os.Getuid() == 0 && g.r.IntN(3) == 0 {
		fmt.Fprintf(&g.text, "  become: true\n  become_method: su\n")
	}
	if g.r.IntN(6) == 0 {
		fmt.Fprintf(&g.text, "  serial: %d\n", 1+g.r.IntN(2))
	}
	fmt.Fprintf(&g.text, "  vars: {d: '%s/{{ inventory_hostname }}', c: '%s/common'}\n  tasks:\n", g.dir, g.dir)
	for range 3 + g.r.IntN(12) {
		g.task("    ")
	}
	fmt.Fprintf(&g.text, "  handlers:\n    - {name: tidy, lineinfile: {path: '{{ d }}/handled', line: x, create: true}}\n    - {name: count, shell: 'echo x >> {{ d }}/counted'}\n")
}

func (g *aheadPlay) task(indent string) {
	g.n++
	reg := fmt.Sprintf("r%d", g.n)
	write := func(format string, args ...any) { fmt.Fprintf(&g.text, indent+format+"\n", args...) }
	// Only one host runs a task on a common file.
	file, alone := g.own(), ""
	if g.r.IntN(3) == 0 {
		file = g.common()
		alone = g.pick(", run_once: true", ", when: inventory_hostname == 'h1'", ", when: \"inventory_hostname == ansible_play_hosts[-1]\"")
		if g.r.IntN(3) == 0 {
			alone += ", delegate_to: " + g.pick("h2", "h3", "localhost")
		}
	}
	notify := g.pick("", "", "", ", notify: tidy", ", notify: count")
	text := g.pick("one", "two")
	switch g.r.IntN(20) {
	case 0, 1:
		write("- {copy: {content: \"%s\\n\", dest: '%s'}%s%s}", text, file, alone, notify)
	case 2:
		write("- {lineinfile: {path: '%s', line: %s, create: true, state: %s}%s%s}", file, text, g.pick("present", "present", "absent"), alone, notify)
	case 3:
		write("- {blockinfile: {path: '%s', block: %s, create: true}%s}", file, text, alone)
	case 4:
		write("- {replace: {path: '%s', regexp: %s, replace: %s}%s}", file, text, g.pick("one", "two", "three"), alone)
	case 5:
		write("- {file: {path: '%s', state: %s}%s%s}", file, g.pick("absent", "touch, modification_time: preserve, access_time: preserve"), alone, notify)
	case 6:
		write("- {file: {path: '%s', mode: '%s'}%s}", file, g.pick("0600", "0644"), alone)
	case 7:
		write("- {file: {path: '%s/x', state: directory}%s}", g.pick("{{ d }}", "{{ d }}/y"), notify)
	case 8:
		write("- {shell: 'echo %s >> %s'%s%s}", text, file, alone, notify)
	case 9: // stat starts a program, file, which reads
		write("- {stat: {path: '%s', get_mime: true}, register: %s}", file, reg)
		write("- {debug: {msg: \"{{ %s.stat.mimetype | default('') }}\"}}", reg)
		write("- {command: {cmd: 'touch %s', creates: '%s'}%s}", file, file, alone)
	case 10, 11:
		write("- {stat: {path: '%s', get_mime: false}, register: %s}", g.pick(file, g.common()), reg)
		write("- {debug: {msg: '{{ %s.stat.exists }} {{ %s.stat.checksum | default(0) }} {{ %s.stat.mode | default(0) }}'}}", reg, reg, reg)
		write("- {file: {path: '{{ d }}/seen%d', state: directory}, when: %s.stat.exists}", g.n%3, reg)
	case 12, 13:
		write("- {slurp: {src: '%s'}, register: %s}", g.pick(file, g.common()), reg)
		write("- {debug: {msg: \"{{ %s.content | default('') | b64decode }}\"}}", reg)
	case 14:
		write("- {find: {paths: '%s', recurse: true, file_type: any}, register: %s}", g.pick("{{ d }}", "{{ c }}"), reg)
		write("- {debug: {msg: '{{ %s.matched }}'}}", reg)
	case 15:
		write("- {file: {path: '{{ d }}/{{ item }}', state: directory}, loop: [l1, l2, l3]%s}", notify)
	case 16:
		write("- {debug: {msg: \"{{ lookup('pipe', 'echo %s >> %s/common/a; wc -l < %s/common/a') }}\"}, run_once: true}", text, g.dir, g.dir)
	case 17:
		write("- {meta: flush_handlers}")
	case 18:
		write("- block:")
		for range 1 + g.r.IntN(3) {
			g.task(indent + "    ")
		}
		if g.r.IntN(2) == 0 {
			write("    - {fail: {msg: no}, ignore_errors: false}")
		}
		write("  rescue:")
		g.task(indent + "    ")
	case 19:
		write("- {template: {src: '%s', dest: '%s'}%s%s, check_mode: %s}", filepath.Join(filepath.Dir(g.dir), "t.j2"), file, alone, notify, g.pick("false", "true"))
	}
}

// begin resets the hosts, with some of the files that the plays work on.
func (g *aheadPlay) begin(t *testing.T) {
	t.Helper()
	r := rand.New(rand.NewPCG(uint64(g.n), 8)) // the same each time
	tree := map[string]string{}
	for _, host := range []string{"common", "h1", "h2", "h3"} {
		tree["/"+host] = fmt.Sprint(fs.ModeDir | 0o755)
		for _, name := range []string{"a", "b", "c"} {
			if r.IntN(2) == 0 {
				tree["/"+host+"/"+name] = fmt.Sprint(fs.FileMode(0o644)) + " " + []string{"one\n", "two\n", "one\ntwo\n"}[r.IntN(3)]
			}
		}
	}
	writeTree(t, g.dir, tree)
	if err := os.WriteFile(filepath.Join(filepath.Dir(g.dir), "t.j2"), []byte("{{ inventory_hostname }} one\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

// disturb changes some files outside of any play.
func (g *aheadPlay) disturb(t *testing.T) {
	t.Helper()
	tree := readTree(t, g.dir)
	for path, what := range tree {
		if _, content, ok := strings.Cut(what, " "); ok && len(content)%2 == 0 {
			tree[path] = fmt.Sprint(fs.FileMode(0o600)) + " " + content + "three\n"
		}
	}
	writeTree(t, g.dir, tree)
}

// readTree returns the mode of everything below a directory, followed for a file by a space and its content.
func readTree(t *testing.T, dir string) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		what := fmt.Sprint(info.Mode())
		if info.Mode().IsRegular() {
			b, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			what += " " + string(b)
		}
		out[strings.TrimPrefix(path, dir)] = what
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// writeTree restores a directory from the result of readTree.
func writeTree(t *testing.T, dir string, tree map[string]string) {
	t.Helper()
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	for path, what := range tree {
		kind, content, file := strings.Cut(what, " ")
		path = dir + path
		if !file {
			if err := os.MkdirAll(path, 0o755); err != nil {
				t.Fatal(err)
			}
			continue
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		mode := os.FileMode(0o644)
		if kind == fmt.Sprint(fs.FileMode(0o600)) {
			mode = 0o600
		}
		if err := os.WriteFile(path, []byte(content), mode); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
}
