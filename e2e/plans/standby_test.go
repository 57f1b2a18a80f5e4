package plans

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRunOnceInAnUnknownInclude(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ include, waves, want string }{
		"both reach it":      {"when: who.rc == 0", "all", "h1 handler"},
		"second reaches it":  {"when: who.stdout == 'h2'", "all", "h2 handler"},
		"different items":    {"loop: '{{ who.stdout_lines }}'", "all", "h1 h2 handler handler"},
		"one wave runs it":   {"when: who.rc == 0", "h1 h2", "h1 handler"},
		"second is certain":  {"when: inventory_hostname == 'h2' or who.rc == 0", "h1 h2", "h1 handler"},
		"standby goes first": {"when: who.rc == 0", "h2 h1", "h1 handler"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := localSite(t)
			s.File("once.yml", `[{shell: "echo {{ inventory_hostname }} >> {{ root }}/log", run_once: true, notify: note, register: once}]`)
			s.File("site.yml", `
- hosts: all
  handlers: [{name: note, shell: "echo handler >> {{ root }}/log"}]
  tasks:
  - {command: "sh -c 'echo {{ inventory_hostname }}'", register: who}
  - {include_tasks: once.yml, `+c.include+`}
  - copy: {dest: "{{ dir }}/conf", content: "{{ once is changed }}"}
`)
			s.volant("plan site.yml --out site.plan", 0, "echo h2 >> "+s.root+"/log  (has run_once, and runs here only if")
			for wave := range strings.FieldsSeq(c.waves) {
				s.volant("apply site.plan --limit "+wave, 0)
			}
			log, err := os.ReadFile(filepath.Join(s.root, "log"))
			if got := strings.Join(strings.Fields(string(log)), " "); got != c.want {
				t.Errorf("expected the log %q, got %q, %v", c.want, got, err)
			}
		})
	}
}

func TestRunOnceAfterARescuedFailure(t *testing.T) {
	t.Parallel()
	for failing, want := range map[string]string{"h1": "h2\n", "h2": "h1\n"} {
		t.Run("on "+failing, func(t *testing.T) {
			t.Parallel()
			s := localSite(t)
			s.File("site.yml", `
- hosts: all
  tasks:
  - block:
    - command: "sh -c 'exit {{ (inventory_hostname == '`+failing+`') | int }}'"
    - {shell: "echo {{ inventory_hostname }} >> {{ root }}/log", run_once: true}
    rescue:
    - debug:
`)
			s.volant("plan site.yml --out site.plan", 0, "echo h2 >> "+s.root+"/log  (has run_once, and runs here only if")
			s.volant("apply site.plan", 0)
			log, err := os.ReadFile(filepath.Join(s.root, "log"))
			if string(log) != want {
				t.Errorf("expected the log %q, got %q, %v", want, log, err)
			}
		})
	}
}
