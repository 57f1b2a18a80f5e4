package playbooks

import (
	"bytes"
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// TestRecordShowsTheRun: the record reproduces the terminal output in each output format.
func TestRecordShowsTheRun(t *testing.T) {
	l := harness.NewLab(t, "process", "3")
	l.File("site.yml", `
- hosts: all
  gather_facts: true
  vars: {names: [a, b]}
  tasks:
    - command: "echo {{ item }}"
      loop: "{{ names }}"
    - copy: {content: "one\ntwo\n", dest: ./file, mode: "0644"}
      notify: told
    - command: "false"
      ignore_errors: true
    - fail: {msg: "only {{ inventory_hostname }}"}
      when: inventory_hostname == 'h2'
    - debug: {msg: "hello {{ inventory_hostname }}"}
    - stat: {path: /}
      loop: [1, 2]
      delegate_to: localhost
    - include_tasks: more.yml
    - assert: {that: inventory_hostname != 'h3'}
      ignore_errors: true
  handlers:
    - name: told
      debug: {msg: told}
- hosts: nobody
  tasks: []
- hosts: h1
  strategy: free
  gather_facts: false
  tasks:
    - block: [{command: "false"}]
      rescue: [{ping: }]
`)
	l.File("turns.yml", `
- hosts: all
  gather_facts: false
  strategy: host_pinned
  tasks:
    - command: sh -c "sleep 0.0{{ item }}"
      loop: [1, 2, 3]
      changed_when: inventory_hostname == 'h2'
`)
	l.File("more.yml", "- ping:\n- set_stats: {data: {n: 1}}\n")
	for _, args := range [][]string{nil, {"--diff"}, {"-v"}, {"-vv"}, {"--check"}} {
		shown, code := l.Run(time.Minute, "volant", append([]string{"playbook", "-i", l.Inventory(), "site.yml"}, args...)...)
		if code != 2 {
			t.Fatalf("%v: code %d\n%s", args, code, shown)
		}
		again, _ := l.Run(time.Minute, "volant", "runs", "text", "last")
		same(t, strings.Join(args, " "), shown, again)
	}
	for _, args := range [][]string{
		{"adhoc", "-i", l.Inventory(), "all", "-m", "command", "-a", "echo x"},
		{"adhoc", "-i", l.Inventory(), "all", "-m", "command", "-a", "echo x", "-o"},
		{"playbook", "-i", l.Inventory(), "turns.yml"},
		{"playbook", "-i", l.Inventory(), "missing.yml"},
	} {
		shown, _ := l.Run(time.Minute, "volant", args...)
		if before, after, ok := strings.Cut(shown, "[DEPRECATION WARNING]: The '-o' argument"); ok { // what is said of options is not of the run
			_, after, _ = strings.Cut(after, "\n")
			shown = before + after
		}
		again, _ := l.Run(time.Minute, "volant", "runs", "text", "last")
		same(t, strings.Join(args, " "), shown, again)
	}
}

// same compares two outputs, ignoring messages about the configuration before the run.
func same(t *testing.T, what, shown, again string) {
	t.Helper()
	a, b := strings.Split(shown, "\n"), strings.Split(again, "\n")
	for len(a) > 0 && (strings.HasPrefix(a[0], "No config file") || strings.HasPrefix(a[0], "Using ") || strings.Contains(a[0], "[core ") || strings.HasPrefix(a[0], "  ") || strings.HasPrefix(a[0], "Skipping callback")) {
		a = a[1:]
	}
	for len(b) > 0 && (strings.HasPrefix(b[0], "Skipping callback") || strings.HasPrefix(b[0], "No config file")) {
		b = b[1:]
	}
	for i := range a {
		if i >= len(b) || a[i] != b[i] {
			t.Errorf("%s: line %d was\n%s\nand is shown as\n%s", what, i, a[i], strings.Join(b[min(i, len(b)):min(i+1, len(b))], ""))
			return
		}
	}
}

// TestRecordHasNoSecrets plants secrets wherever a run meets them, and looks for them in
// every file that the controller keeps.
func TestRecordHasNoSecrets(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	secrets := map[string]string{
		"vaulted variable":    "v4ulted-Variable",
		"vaulted file":        "v4ulted-File-Value",
		"extra variable":      "3xtra-Variable",
		"environment":         "3nviron-Ment",
		"no_log result":       "n0log-Result",
		"password argument":   "p4ssword-Argument",
		"become password":     "b3come-Password",
		"credentials of URL":  "url-Cr3dentials",
		"vault password":      "v4ult-Password",
		"private file's diff": "pr1vate-File",
	}
	l.File("vault-password", secrets["vault password"]+"\n")
	vault := func(text string) string {
		t.Helper()
		out, code := l.Run(time.Minute, "volant", "vault", "encrypt_string", "--vault-password-file", "vault-password", text)
		if code != 0 {
			t.Fatal(out)
		}
		return out[strings.Index(out, "!vault"):]
	}
	l.File("group_vars/all/plain.yml", "one: "+vault(secrets["vaulted variable"])+"\n")
	l.File("group_vars/all/secret.yml", "two: "+secrets["vaulted file"]+"\n")
	if out, code := l.Run(time.Minute, "volant", "vault", "encrypt", "--vault-password-file", "vault-password", "group_vars/all/secret.yml"); code != 0 {
		t.Fatal(out)
	}
	l.File("become-password", secrets["become password"]+"\n")
	l.File("site.yml", `
- hosts: all
  gather_facts: false
  tasks:
    - debug: {msg: "{{ one }} and {{ two }} and {{ three }}"}
    - debug: {msg: "{{ one | b64encode }}"}
    - command: "echo x{{ two }}x {{ three | urlencode }}"
    - command: "echo {{ lookup('env', 'SOME_TOKEN') }}"
    - command: echo `+secrets["no_log result"]+`
      no_log: true
      register: hidden
    - debug: {msg: "see http://joe:`+secrets["credentials of URL"]+`@example.com/"}
    - debug: {msg: {password: `+secrets["password argument"]+`}}
    - copy: {content: "`+secrets["private file's diff"]+`", dest: ./private, mode: "0600"}
    - lineinfile: {path: ./private, line: more, mode: "0644"}
    - copy: {content: "first\n", dest: ./public, mode: 0644}
    - lineinfile: {path: ./public, line: second}
    - command: "false"
      ignore_errors: true
`)
	env := append(append([]string(nil), l.Env...), "SOME_TOKEN="+secrets["environment"])
	out, code := l.RunEnv(env, time.Minute, "volant", "playbook", "-i", l.Inventory(), "site.yml", "--diff", "-vvv", "--vault-password-file", "vault-password",
		"--become-password-file", "become-password", "-e", "three="+secrets["extra variable"])
	if code != 0 || !strings.Contains(out, secrets["vaulted variable"]) {
		t.Fatalf("code %d\n%s", code, out)
	}
	dec, err := zstd.NewReader(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer dec.Close()
	found := 0
	err = filepath.WalkDir(l.Home, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.Contains(path, "/records/") {
			return err
		}
		if info, err := d.Info(); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
		b, err := os.ReadFile(path)
		if err == nil && len(b) > 0 && !strings.Contains(path, "/.index/") { // its files are not compressed
			found++
			b, err = dec.DecodeAll(b, b)
		}
		for what, secret := range secrets {
			encoded := base64.StdEncoding.EncodeToString([]byte(secret))
			if bytes.Contains(b, []byte(secret)) || bytes.Contains(b, []byte(encoded[:len(encoded)-4])) {
				at := bytes.Index(b, []byte(secret))
				t.Errorf("%s has the %s: ...%s", filepath.Base(path), what, b[max(0, at-100):max(0, at)])
			}
		}
		return err
	})
	if err != nil || found == 0 {
		t.Fatalf("%d records, %v", found, err)
	}
	out, code = l.Run(time.Minute, "volant", "runs", "text", "last")
	l.Want(out, code, 0, "\n+first\n", "\n+second\n") // the diffs of a public file
}

// TestRecordOfBrokenRuns: runs that never started, were killed or are in progress all have a record.
func TestRecordOfBrokenRuns(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	l.File("site.yml", "- hosts: all\n  gather_facts: false\n  tasks:\n    - ping:\n    - shell: until [ -e "+l.Home+"/go ]; do sleep 0.1; done\n    - ping:\n")
	l.File("none.yml", "- hosts: nobody\n  tasks: [{ping: }]\n")
	for _, args := range [][]string{{"--wrong", "site.yml"}, {"-i", l.Inventory(), "none.yml"}, {"-i", "missing,", "site.yml", "--vault-password-file", "missing"}} {
		l.Run(time.Minute, "volant", append([]string{"playbook"}, args...)...)
	}
	out, code := l.Run(time.Minute, "volant", "runs")
	l.Want(out, code, 0, "--wrong", "no hosts", "site.yml")
	if n := strings.Count(out, "\n"); n != 4 {
		t.Errorf("%d lines:\n%s", n, out)
	}
	cmd := exec.Command(filepath.Join(l.Bin, "volant"), "playbook", "-i", l.Inventory(), "site.yml")
	cmd.Env, cmd.Dir = l.Env, l.Home
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Process.Kill() //nolint:errcheck // it may have ended
	if !testwait.Poll(testwait.Timeout, func() bool {
		out, _ = l.Run(time.Minute, "volant", "runs", "events", "last", "--format", "record")
		return strings.Contains(out, `"action":"shell"`)
	}) {
		t.Fatalf("expected the shell task in the record:\n%s", out)
	}
	out, code = l.Run(time.Minute, "volant", "runs", "-n", "1")
	l.Want(out, code, 0, "running")
	followed := make(chan string, 1)
	go func() {
		out, _ := l.Run(time.Minute, "/bin/sh", "-c", `"$0" runs follow 2>&1 | tee followed`, filepath.Join(l.Bin, "volant"))
		followed <- out
	}()
	testwait.Until(t, "the follower to show the first task", func() bool {
		text, _ := os.ReadFile(filepath.Join(l.Home, "followed"))
		return strings.Contains(string(text), "TASK [ping]")
	})
	if err := cmd.Process.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // killed
	if out := <-followed; !strings.Contains(out, "TASK [ping]") || !strings.Contains(out, "was interrupted") {
		t.Errorf("followed:\n%s", out)
	}
	out, code = l.Run(time.Minute, "volant", "runs", "-n", "1")
	l.Want(out, code, 0, "broken off")
	l.File("go", "")
	out, code = l.Run(time.Minute, "volant", "playbook", "--resume", "last")
	l.Want(out, code, 0, "ok=3")
	out, code = l.Run(time.Minute, "volant", "runs", "-n", "1")
	l.Want(out, code, 0, "changed")
}
