package plans

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/change/plan"
)

// report runs volant plan with --detailed-exitcode, and returns what its standard output has.
func (s *site) report(code int, args ...string) *plan.Report {
	s.T.Helper()
	cmd := exec.CommandContext(s.T.Context(), filepath.Join(s.Bin, "volant"), append([]string{"plan", "site.yml", "--format", "json", "--detailed-exitcode"}, args...)...)
	var stderr bytes.Buffer
	cmd.Env, cmd.Dir, cmd.Stderr = s.Env, s.Home, &stderr
	out, _ := cmd.Output() // the exit code is checked below
	var r plan.Report
	if err := json.Unmarshal(out, &r); err != nil || cmd.ProcessState.ExitCode() != code {
		s.T.Fatalf("expected only JSON and exit code %d, got %d and %v:\n%s\n%s", code, cmd.ProcessState.ExitCode(), err, out, &stderr)
	}
	return &r
}

// lists checks the entries and failures of a report, each as "CLASS NAME HOSTS".
func (s *site) lists(r *plan.Report, want ...string) {
	s.T.Helper()
	var got []string
	for _, e := range r.Entries {
		got = append(got, fmt.Sprint(e.Class, " ", e.Task.Name, " ", strings.Join(e.Hosts, ",")))
	}
	for _, f := range r.Failures {
		got = append(got, fmt.Sprint("failure ", f.Task.Name, " ", strings.Join(f.Hosts, ",")))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		s.T.Fatalf("unexpected plan (-want +got):\n%s\n%+v", diff, r)
	}
}

func TestPlanOfConvergedHostsIsEmptyAndOfOneEditIsExact(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.File("templates/conf.j2", "old\n")
	s.File("site.yml", `
- hosts: all
  tasks:
  - {name: conf, template: {src: conf.j2, dest: "{{ dir }}/conf", mode: "0644"}, notify: reload, register: conf}
  - meta: flush_handlers
  - {name: probe, command: echo 1.2, register: version, changed_when: false}
  - {name: upgrade, command: "touch {{ dir }}/upgraded", when: version.stdout != '1.2'}
  - {name: grep, command: grep -q x /dev/null, register: found, changed_when: false, ignore_errors: true}
  - {name: repair, command: "touch {{ dir }}/repaired", when: found.rc == 0}
  - {name: guarded, file: {path: "{{ dir }}", state: directory}, when: not ansible_check_mode}
  - {name: absent, file: {path: "{{ dir }}/default", state: absent}}
  - {name: unchanged, command: /bin/false, when: conf is failed}
  handlers:
  - {name: reload, command: /bin/true}
`)
	s.lists(s.report(0))
	s.File("templates/conf.j2", "name {{ inventory_hostname }}\n")
	r := s.report(2, "-v")
	s.lists(r, "change conf h1,h2", "not_evaluated reload h1,h2")
	if diff := r.Entries[0].Diff; !strings.Contains(diff, "-old\n+name {{ inventory_hostname }}\n") {
		t.Errorf("expected one diff for both hosts, got:\n%s", diff)
	}
}

func TestPlanListsWhatIsKnownOnlyAtApply(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.File("later.yml", "- {name: included, copy: {content: x, dest: '{{ dir }}/included'}}\n")
	s.File("site.yml", `
- hosts: all
  strategy: free
  tasks:
  - {name: replace, copy: {content: "new\n", dest: "{{ dir }}/conf"}}
  - {name: edit, lineinfile: {path: "{{ dir }}/conf", line: old}}
  - {name: create, copy: {content: x, dest: "{{ dir }}/new"}}
  - {name: needs it, file: {path: "{{ dir }}/new", state: file, mode: "0640"}, notify: restart}
  - {name: time, copy: {content: "{{ now() }}", dest: "{{ dir }}/time"}}
  - {name: build, shell: "echo later > {{ dir }}/built; sh -c 'echo later'", register: built, check_mode: false, retries: 9, until: built.stdout != ''}
  - {name: default, file: {path: "{{ dir }}/default", state: absent}}
  - set_fact: {word: "{{ built.stdout }}"}
  - {name: arguments, copy: {content: "{{ word }}", dest: "{{ dir }}/word"}}
  - {name: condition, copy: {content: x, dest: "{{ dir }}/if"}, when: "hostvars[inventory_hostname].built.stdout == 'later'"}
  - {name: other system, command: /bin/false, when: [built.stdout == 'later', inventory_hostname == 'h3']}
  - {name: loop, file: {path: "{{ dir }}/{{ item }}", state: touch}, loop: "{{ built.stdout_lines }}"}
  - {name: include, include_tasks: "{{ word }}.yml"}
  - {name: job, command: /bin/true, async: 60, poll: 0, register: job}
  - {async_status: {jid: "{{ job.ansible_job_id }}"}, register: ended, until: ended.finished, retries: 600, delay: 0.1}
  - {meta: end_host, when: built.stdout == ''}
  handlers:
  - {name: restart, file: {path: "{{ dir }}/restarted", state: touch}}
- hosts: h2
  tasks:
  - block:
    - {name: silenced, shell: "echo > {{ dir }}/silenced", register: r, changed_when: false, check_mode: false}
    rescue:
    - {name: rescue, command: /bin/true}
`)
	const open = "known_at_apply "
	s.lists(s.report(2, "--out", "site.plan"), "change replace h1,h2", open+"edit h1,h2", "change create h1,h2", open+"needs it h1,h2", open+"time h1,h2", "not_evaluated build h1,h2",
		open+"default h1,h2", open+"arguments h1,h2", open+"condition h1,h2", open+"loop h1,h2", open+"include h1,h2", open+"Handlers that included tasks notify h1,h2",
		"not_evaluated job h1,h2", open+"restart h1,h2", "not_evaluated silenced h2", open+"rescue h2")
	s.has("h1/conf", "old\n", "h1/built", missing, "h2/silenced", missing)
	s.volant("apply site.plan", 0)
	s.has("h1/conf", "new\nold\n", "h1/word", "later", "h1/if", "x", "h2/later", "", "h2/included", "x", "h2/restarted", "")
}

func TestPlanReportsRealErrors(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.put("h2/needed", "")
	s.File("site.yml", `
- hosts: all
  serial: "{{ n }}"
  tasks:
  - {name: needed, file: {path: "{{ dir }}/needed", state: file}}
  - {name: conf, copy: {content: new, dest: "{{ dir }}/conf"}}
  - {name: typo, copy: {content: "{{ typo }}", dest: "{{ dir }}/x"}, when: n == '3'}
`)
	s.lists(s.report(1, "-e", "n=2"), "change conf h2", "failure needed h1")
	s.lists(s.report(1, "-e", "n=1"), "failure needed h1", "failure  h2")
	s.lists(s.report(1, "-e", "n=3"), "failure needed h1", "failure typo h2")
	s.volant("plan site.yml -e n=2", 2, "Could not be planned")
	s.volant("plan site.yml --detailed-exitcode --step", 1, "--step")
	s.volant("plan site.yml -e n=1 --detailed-exitcode -i missing.ini", 1, "match no host")
	s.volant("plan site.yml --list-hosts", 2, "cannot be used")
	s.volant("plan site.yml --limit=", 2, "--limit is empty")
}

func TestApplyOfAPlanWithALimitFileDoesNotWarn(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.File("limit", "h1\n")
	s.plan("- {hosts: all, tasks: [debug: ]}\n", "--limit", "all,@limit,&@limit")
	if out := s.volant("apply site.plan", 0, "[h1]"); strings.Contains(out, "WARNING") || strings.Contains(out, "[h2]") {
		t.Errorf("expected a run on h1 without a warning, got:\n%s", out)
	}
}

func TestPlanHasNoSecrets(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.File("password", "vault-SECRET\n")
	s.File("host_vars/h1.yml", "key: vaulted-SECRET\n")
	s.volant("vault encrypt host_vars/h1.yml --vault-password-file password", 0)
	s.File("site.yml", `
- hosts: h1
  tasks:
  - {name: vaulted, copy: {content: "key={{ key }}\n", dest: "{{ dir }}/conf"}}
  - {name: private, copy: {content: private-SECRET, dest: "{{ dir }}/private", mode: "0600"}}
  - {name: no diff, copy: {content: diff-SECRET, dest: "{{ dir }}/other"}, diff: false}
  - {name: no_log, command: "echo {{ item }}", loop: [item-SECRET], no_log: true}
  - {name: extra, command: "login {{ extra }} --password=word-SECRET"}
`)
	r := s.report(2, "--out", "site.plan", "--vault-password-file", "password", "-e", "extra=extra-SECRET")
	s.lists(r, "change vaulted h1", "change private h1", "change no diff h1", "not_evaluated no_log h1", "not_evaluated extra h1")
	path := filepath.Join(s.Home, "site.plan")
	if st, err := os.Stat(path); err != nil || st.Mode().Perm() != 0o600 {
		t.Fatalf("expected mode 0600, got %v, %v", st, err)
	}
	saved, err := plan.Read(path)
	if err != nil {
		t.Fatal(err)
	}
	_, compressed, _ := bytes.Cut(saved.Encode(), []byte("\n"))
	z, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		t.Fatal(err)
	}
	if text, err := io.ReadAll(z); err != nil || bytes.Contains(text, []byte("SECRET")) || !bytes.Contains(text, []byte("+key=")) {
		t.Errorf("expected the diff without secrets, got %v:\n%s", err, text)
	}
	records, _ := filepath.Glob(filepath.Join(s.Home, "state", "records", r.Run+".*"))
	if len(records) != 1 {
		t.Fatalf("expected one record, got %v", records)
	}
	if recorded, err := plan.FromRecord(records[0]); err != nil || recorded.Digest() != saved.Digest() {
		t.Errorf("expected the record to have the same plan, got error %v", err)
	}
}
