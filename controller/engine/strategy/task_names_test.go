package strategy_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"volant/controller/project/usererr"
)

// TestTaskNamesStay: the name that a task gets for the first host is its name for
// every batch; a handler of two is notified once for a topic while both have one name.
func TestTaskNamesStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const site = `- hosts: all
  gather_facts: false
  serial: 1
  handlers:
    - {name: "again on {{ inventory_hostname }}", listen: topic, debug: {msg: first}}
    - {name: "again on {{ inventory_hostname }}", listen: topic, debug: {msg: second}}
  tasks:
    - {name: "task on {{ inventory_hostname }}", command: echo, changed_when: true, notify: topic}
`
		_, out, err := run(t.Context(), t, "h1\nh2\n", site, &scripted{answer: good})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, l := range lines(out, "TASK", "RUNNING", `    "msg"`) {
			got = append(got, l[:min(len(l), 29)])
		}
		want := []string{
			"TASK [task on h1]", "RUNNING HANDLER [again on h1]", `    "msg": "first"`,
			"TASK [task on h1]", "RUNNING HANDLER [again on h1]", `    "msg": "first"`, "RUNNING HANDLER [again on h2]", `    "msg": "second"`,
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q\nwant %q\n%s", got, want, out)
		}
	})
}

// TestDelegateOfItems: a loop whose items all ended in errors is shown with
// delegate_to as it was written.
func TestDelegateOfItems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const site = `- hosts: h1
  gather_facts: false
  tasks:
    - {debug: {msg: "{{ nosuch }}"}, delegate_to: "{{ item }}", loop: [h1, h2]}
`
		_, out, err := run(t.Context(), t, "h1\nh2\n", site, &scripted{answer: good})
		if err != nil {
			t.Fatal(err)
		}
		want := []string{`fatal: [h1 -> {{ item }}]: FAILED! => {"msg": "One or more items failed"}`}
		if got := lines(out, "fatal"); !slices.Equal(got, want) {
			t.Errorf("%q\nwant %q\n%s", got, want, out)
		}
	})
}

// TestUnreadableHostVariables: an error in a host's variables file is shown below the task that needs
// them.
func TestUnreadableHostVariables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const site = `- hosts: h1
  gather_facts: false
  tasks:
    - {debug: {msg: "{{ hostvars.h2.a }}"}}
`
		dir := t.TempDir()
		if err := os.Mkdir(filepath.Join(dir, "host_vars"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "host_vars/h2.yml"), []byte("a: Z\xfcrich\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		_, out, err := runIn(t.Context(), t, dir, "h1\nh2\n", site, &scripted{answer: good})
		if err != nil {
			t.Fatal(err)
		}
		const want = "<<< caused by >>>\n\nYAML parsing failed: 'utf-8' codec can't encode character '\\udcfc' in position 4: surrogates not allowed\n"
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	})
}

// TestUnreadableHostWithoutTasks: with force_handlers, a play has implicit tasks, and the variables of
// its hosts are read for them.
func TestUnreadableHostWithoutTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		if err := os.Mkdir(filepath.Join(dir, "host_vars"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "host_vars/h2.yml"), []byte("a: Z\xfcrich\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, tt := range []struct {
			site string
			ends bool
		}{
			{"- {hosts: all, gather_facts: false}\n", false},
			{"- {hosts: all, gather_facts: false, force_handlers: true}\n", true},
		} {
			_, out, err := runIn(t.Context(), t, dir, "h1\nh2\n", tt.site, &scripted{answer: good})
			if (err != nil) != tt.ends {
				t.Errorf("%s%v\n%s", tt.site, err, out)
			}
		}
	})
}

// TestBrokenLoopIsHidden: no_log counts, too, where a task fails before its first
// item, and also where it is a template or cannot be rendered.
func TestBrokenLoopIsHidden(t *testing.T) {
	const site = `- hosts: h1
  gather_facts: false
  vars: {hide: true}
  tasks:
    - {debug: {}, loop: "{{ 'pass' ~ 'word' }}", no_log: "{{ hide }}", ignore_errors: true}
    - {debug: {}, loop: "{{ 'pass' ~ 'word' }}", no_log: "{{ nosuch }}", ignore_errors: true}
    - {debug: {}, loop: "{{ 'pass' ~ 'word' }}", no_log: "{{ not hide }}", ignore_errors: true}
`
	_, out, err := run(t.Context(), t, "h1\n", site, &scripted{answer: good})
	if err != nil {
		t.Fatal(err)
	}
	got := lines(out, "fatal")
	if len(got) != 3 || !strings.Contains(got[0], `"censored"`) || !strings.Contains(got[1], `"censored"`) || strings.Contains(got[2], `"censored"`) {
		t.Errorf("%q", got)
	}
}

// TestNamesWithSecrets: a vaulted value that cannot be read is reported in a task's name, but ends the
// run where a statement of the name needs it.
func TestNamesWithSecrets(t *testing.T) {
	const site = `- hosts: a
  gather_facts: false
  vars:
    secret: !vault |
      $ANSIBLE_VAULT;1.1;AES256
      3733
    said: "{% if secret %}x{% endif %}"
  tasks:
    - {debug: , name: "one {{ secret }}"}
    - {debug: , name: "two {{ said }}"}
`
	_, out, err := run(t.Context(), t, "a\n", site, &scripted{})
	const why = "Attempting to decrypt but no vault secrets found."
	if want := "TASK [one << error 1 - Attempt to use undecryptable variable: " + why + " >>]"; !strings.Contains(out, want) {
		t.Errorf("no %q in\n%s", want, out)
	}
	if want := "Error processing keyword 'name': " + why; err == nil || usererr.Brief(err) != want {
		t.Errorf("%v, want %s", err, want)
	}
}
