package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/inspect/explain"
	"volant/internal/testkit/testneed"
)

// levelFiles defines v at each precedence level. A line with LEVELn belongs to level n, and has that value.
var levelFiles = map[string]string{
	"ansible.cfg":                "[defaults]\ninventory=inv/hosts\nfact_caching=jsonfile\nfact_caching_connection=cache\n",
	"roles/r/defaults/main.yml":  "v: LEVEL2\n",
	"inv/hosts":                  "[web]\nh1\nh1 v=LEVEL8\n[web:vars]\nv=LEVEL3\n",
	"inv/group_vars/all.yml":     "v: LEVEL4\n",
	"group_vars/all.yml":         "v: LEVEL5\n",
	"inv/group_vars/web/one.yml": "v: LEVEL6\n",
	"group_vars/web.yml":         "v: LEVEL7\n",
	"inv/host_vars/h1.yml":       "v: LEVEL9\n",
	"host_vars/h1.yml":           "v: LEVEL10\n",
	"cache/s1_h1":                `{"__payload__": "{\"v\": \"LEVEL11\"}"}`,
	"files.yml":                  "other: 1\nv: LEVEL14\n",
	"roles/r/vars/main.yml":      "v: LEVEL15\n",
	"included.yml":               "other: 1\nv: LEVEL18\n",
	"extra.yml":                  "other: 1\nv: LEVEL22\n",
	"site.yml": `- hosts: web
  gather_facts: false
  vars:
    v: LEVEL12
  vars_prompt:
    - {name: unused, default: x}
    - {name: v, default: LEVEL13}
  vars_files: [files.yml]
  roles:
    - role: r
      v: LEVEL20
`,
	"roles/r/tasks/main.yml": `- include_vars: included.yml
- set_fact: {v: LEVEL19}
- include_tasks: inner.yml
  vars:
    v: LEVEL21
`,
	"roles/r/tasks/inner.yml": `- vars:
    v: LEVEL16
  block:
    - name: show
      debug: {msg: "<{{ v | default(ansible_user) }}>"}
      vars:
        v: LEVEL17
`,
}

// explained runs volant explain --json.
func explained(t *testing.T, dir string, args ...string) (*explain.Report, int) {
	t.Helper()
	out, errs, code := runAt(t, dir, "explain", append(args, "--json")...)
	var report explain.Report
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatalf("expected JSON from explain %v: %v\n%s%s", args, err, out, errs)
	}
	return &report, code
}

// inTask returns the explanation that holds in a task.
func inTask(t *testing.T, r *explain.Report, name string) *explain.Variable {
	t.Helper()
	for _, s := range r.Scopes {
		if slices.ContainsFunc(s.Tasks, func(task *explain.Task) bool { return task.Name == name }) {
			return s.Variable
		}
	}
	t.Fatalf("expected the task %q in:\n%s", name, r.Text("DIR"))
	return nil
}

// playbookOutput runs a program in dir and returns its output.
func playbookOutput(t *testing.T, dir string, argv ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "LC_ALL=C.UTF-8", "ANSIBLE_NOCOLOR=1")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("expected %v to succeed: %v\n%s", argv, err, out)
	}
	return string(out)
}

func TestExplainAgreesWithDebugAtEveryLevel(t *testing.T) {
	peelLevels(t, func(dir string, args []string) string {
		out, errs, _ := runAt(t, dir, "playbook", args...)
		return out + errs
	})
}

func TestExplainAgreesWithAnsibleCoreAtEveryLevel(t *testing.T) {
	testneed.ReleaseTier(t)
	program := filepath.Join(os.Getenv("VOLANT_ANSIBLE_CORE"), "bin", "ansible-playbook")
	peelLevels(t, func(dir string, args []string) string {
		return playbookOutput(t, dir, append([]string{program}, args...)...)
	})
}

// peelLevels removes the top level one at a time, and compares explain with debug in a run.
func peelLevels(t *testing.T, playbook func(dir string, args []string) string) {
	marker := regexp.MustCompile(`LEVEL(\d+)`)
	cache := t.TempDir() // shared, so that ansible-core is probed once
	for top := 22; top >= 1; top-- {
		files, places := map[string]string{}, map[int]explain.Location{}
		for name, text := range levelFiles {
			var kept []string
			for line := range strings.Lines(text) {
				level := 0
				_, _ = fmt.Sscanf(marker.FindString(line), "LEVEL%d", &level) // other lines have level 0
				if level <= top {
					kept = append(kept, line)
					places[level] = explain.Location{File: "DIR/" + name, Line: len(kept)}
				}
			}
			if len(kept) > 0 {
				files[name] = strings.Join(kept, "")
			}
		}
		files["ansible.cfg"] += "[volant]\ncache_dir=" + cache + "\n"
		places[11] = explain.Location{File: "<fact cache>"}
		dir, args := writeTree(t, files), []string{"site.yml", "-e", "@extra.yml", "-u", "LEVEL1"}
		want := fmt.Sprintf("LEVEL%d", top)
		if out := playbook(dir, args); !strings.Contains(out, "<"+want+">") {
			t.Fatalf("expected debug to show %s:\n%s", want, out)
		}
		name := "v"
		if top == 1 { // command line values are not variables, but defaults of connection variables
			name = "ansible_user"
		}
		report, _ := explained(t, dir, slices.Concat([]string{name, "--host", "h1"}, args)...)
		v := inTask(t, report, "r : show")
		winner := v.Definition
		if top == 13 || top == 18 || top == 19 {
			if v.Status != explain.RunTime || v.Value != nil {
				t.Fatalf("level %d: expected no value before a run, got %s", top, v.Value)
			}
			cause := slices.MaxFunc(v.RunTime, func(a, b explain.Cause) int { return a.Level - b.Level })
			winner = &cause.Definition
			if top != 13 && string(winner.Written) != `"`+want+`"` {
				t.Errorf("level %d: expected the statement to set %s, got %s", top, want, winner.Written)
			}
		} else if string(v.Value) != `"`+want+`"` {
			t.Fatalf("level %d: expected %s:\n%s", top, want, report.Text("DIR"))
		}
		if winner.Level != top || top > 1 && winner.Location != places[top] {
			t.Errorf("level %d: expected the winner at %v, got %+v", top, places[top], winner)
		}
		var got, expected []explain.Location
		for _, d := range append([]*explain.Definition{v.Definition}, v.Overrides...) {
			if top > 1 && string(d.Written) != fmt.Sprintf(`"LEVEL%d"`, d.Level) {
				t.Errorf("level %d: expected %s to have its own level, got %d", top, d.Written, d.Level)
			}
			got = append(got, d.Location)
		}
		for level := top; level > 1; level-- {
			if level != 13 && level != 18 && level != 19 {
				expected = append(expected, places[level])
			}
		}
		if diff := cmp.Diff(expected, got); top > 1 && diff != "" {
			t.Errorf("level %d: expected every definition in order (-want +got):\n%s", top, diff)
		}
	}
}

var kubesprayCheckout = flag.String("kubespray", "", "a checkout of Kubespray, for TestExplainKubespray")

// TestExplainKubespray compares the variables of the sample inventory and of the role kubespray_defaults
// with debug in a run, which connects to no host.
func TestExplainKubespray(t *testing.T) {
	source := *kubesprayCheckout
	if source == "" {
		t.Skip("needs -kubespray=DIR, a checkout of Kubespray")
	}
	dir := filepath.Join(t.TempDir(), "kubespray")
	playbookOutput(t, source, "cp", "-a", ".", dir)
	edit := func(name string, change func(string) string) {
		text, _ := os.ReadFile(filepath.Join(dir, name)) // a new file is empty
		if err := os.WriteFile(filepath.Join(dir, name), []byte(change(string(text))), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const inventory = "inventory/sample/inventory.ini"
	edit(inventory, strings.NewReplacer("# node", "node", "95.54.0.", "192.0.2.").Replace) // its hosts are comments
	collections := "collections_path = " + os.Getenv("VOLANT_TEST_COLLECTIONS") + "\n#"    // for the filters of ansible.utils
	edit("ansible.cfg", strings.NewReplacer("= /tmp", "= facts", "callbacks_enabled", collections).Replace)
	var names []string
	for _, pattern := range []string{"inventory/sample/group_vars/*/*.yml", "roles/kubespray_defaults/defaults/main/main.yml"} {
		files, _ := filepath.Glob(filepath.Join(dir, pattern))
		for _, file := range files {
			text, _ := os.ReadFile(file) // the count is checked below
			for _, m := range regexp.MustCompile(`(?m)^(\w+):`).FindAllSubmatch(text, -1) {
				names = append(names, string(m[1]))
			}
		}
	}
	slices.Sort(names)
	play := "- hosts: all\n  gather_facts: false\n  roles: [dynamic_groups]\n- hosts: node1\n  gather_facts: false\n  roles: [kubespray_defaults]\n  tasks:\n"
	known := map[string]json.RawMessage{}
	for _, name := range slices.Compact(names) {
		report, _ := explained(t, dir, name, "--host", "node1", "-i", inventory, "cluster.yml")
		i := slices.IndexFunc(report.Scopes, func(s *explain.Scope) bool { return s.Play.Name == "Prepare for etcd install" && s.Start })
		if i < 0 {
			t.Fatalf("expected node1 in the play that prepares etcd:\n%s", report.Text("DIR"))
		}
		if s := report.Scopes[i]; s.Status == explain.Known {
			known[name] = s.Value
			play += fmt.Sprintf("    - debug: {msg: \"%s={{ %[1]s | to_json | b64encode }}\"}\n", name)
		} else {
			t.Logf("%s: %s %s", name, s.Status, s.Error)
		}
	}
	edit("playbooks/debug.yml", func(string) string { return play })
	out := playbookOutput(t, dir, os.Args[0], "playbook", "-i", inventory, "playbooks/debug.yml")
	shown := regexp.MustCompile(`"msg": "(\w+)=(.*)"`).FindAllStringSubmatch(out, -1)
	if len(shown) != len(known) || len(known) < 200 {
		t.Fatalf("expected at least 200 known variables and a message for each, got %d and %d", len(known), len(shown))
	}
	for _, m := range shown {
		var text []byte
		var want, got any
		err := json.Unmarshal([]byte(`"`+m[2]+`"`), &text)
		if err := errors.Join(err, json.Unmarshal([]byte(strings.ReplaceAll(string(text), dir, "DIR")), &want), json.Unmarshal(known[m[1]], &got)); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("expected %s as debug shows it (-debug +explain):\n%s", m[1], diff)
		}
	}
	t.Logf("compared %d variables", len(shown))
}
