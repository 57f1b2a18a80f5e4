package plans

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
)

const (
	staleText   = "The plan is stale, so nothing was changed"
	refusedText = "Refused by the plan"
)

const confPlay = `
- hosts: all
  tasks:
    - {name: converged, copy: {dest: "{{ dir }}/same", content: "same\n"}}
    - {name: configure, template: {src: conf.j2, dest: "{{ dir }}/conf"}, notify: restart}
  handlers:
    - {name: restart, shell: "echo restart >> {{ dir }}/log"}
`

func planConf(s *site) {
	s.T.Helper()
	s.put("h1/same", "same\n")
	s.put("h2/same", "same\n")
	s.File("conf.j2", "port {{ port }}\n")
	s.plan(confPlay, "-e port=80")
}

func TestPlanAppliesOnlyOnce(t *testing.T) {
	s := localSite(t)
	planConf(s)
	s.put("h2/same", "edited\n")
	s.volant("apply site.plan -e port=80", 6, staleText, `on h2, task "converged"`)
	s.has("h1/conf", "old\n")
	s.put("h2/same", "same\n")
	s.volant("apply site.plan -e port=80", 0)
	s.has("h1/conf", "port 80\n", "h2/conf", "port 80\n", "h1/log", "restart\n")
	s.volant("apply site.plan -e port=80", 6, staleText, "already applied")
}

func TestStalePlans(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	for name, c := range map[string]struct {
		edit       func(s *site)
		args, want string
	}{
		"playbook":          {func(s *site) { s.File("site.yml", confPlay+"\n") }, "-e port=80", "file site.yml changed"},
		"template":          {func(s *site) { s.File("conf.j2", "listen {{ port }}\n") }, "-e port=80", "file conf.j2 changed"},
		"new variable file": {func(s *site) { s.File("host_vars/h1.yml", "a: 1\n") }, "-e port=80", "host_vars/"},
		"variable":          {func(*site) {}, "-e port=81", "extra variable port changed"},
		"missing variable":  {func(*site) {}, "", "extra variable port is missing"},
		"new host": {func(s *site) {
			s.File("hosts.ini", "h1 ansible_connection=local\nh2 ansible_connection=local\nh3 ansible_connection=local\n")
		}, "-e port=80", "host h3 is new"},
		"other state":           {func(s *site) { s.put("h2/conf", "edited\n") }, "-e port=80", `on h2, task "configure"`},
		"made by hand":          {func(s *site) { s.put("h2/conf", "port 80\n") }, "-e port=80", "already made"},
		"drift with --continue": {func(s *site) { s.put("h2/same", "edited\n") }, "-e port=80 --continue", `on h2, task "converged"`},
	} {
		t.Run(name, func(t *testing.T) {
			s := localSite(t)
			planConf(s)
			c.edit(s)
			s.volant("apply site.plan "+c.args, 6, staleText, c.want)
			s.has("h1/conf", "old\n", "h1/log", missing)
		})
	}
	t.Run("script", func(t *testing.T) {
		s := localSite(t)
		s.File("run.sh", "#!/bin/sh\necho a > $1\n")
		s.plan(`[{hosts: h1, tasks: [script: "run.sh {{ dir }}/conf"]}]`)
		s.File("run.sh", "#!/bin/sh\necho b > $1\n")
		s.volant("apply site.plan", 6, staleText, "run.sh")
		s.has("h1/conf", "old\n")
	})
	t.Run("commands twice", func(t *testing.T) {
		s := localSite(t)
		s.plan(`[{hosts: h1, tasks: [shell: "echo a >> {{ dir }}/log"]}]`)
		s.volant("apply site.plan", 0)
		s.volant("apply site.plan", 6, staleText)
		s.has("h1/log", "a\n")
	})
	t.Run("check_mode false", func(t *testing.T) {
		s := localSite(t)
		s.plan(`[{hosts: h1, tasks: [{shell: "echo a >> {{ dir }}/log", check_mode: false}, copy: {dest: "{{ dir }}/conf", content: new}]}]`)
		s.put("h1/log", "")
		s.put("h1/conf", "edited\n")
		s.volant("apply site.plan", 6, staleText)
		s.has("h1/log", "")
	})
}

func TestApplyIsARun(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newSite(t, "2")
	planConf(s)
	// Both hosts share a machine, so the handlers' changes have no certain author if they overlap.
	s.volant("apply site.plan -e port=80 --forks 1 --metrics-file m.prom", 0)
	if text, _ := os.ReadFile(filepath.Join(s.Home, "m.prom")); !strings.Contains(string(text), `playbook="site.yml"`) {
		t.Errorf("expected metrics of site.yml, got:\n%s", text)
	}
	s.volant("runs show last", 0, "site.yml", "applies plan")
	s.volant("apply site.plan -e port=80", 6, staleText)
	s.volant("undo last -e port=80", 2, "partly undone") // the handler is a command
	s.has("h1/conf", "old\n", "h2/conf", "old\n")
	s.Env = append(s.Env, "VOLANT_AGENT=none")
	s.volant("apply site.plan -e port=80", 6, "without an agent")
	s.Env = s.Env[:len(s.Env)-1]
	s.volant("agent uninstall", 0)
	s.Env = append(s.Env, "VOLANT_AGENT=transient")
	s.volant("apply site.plan -e port=80", 0)
	s.has("h1/conf", "port 80\n")
}

func TestUndoAfterAStaleApplyKeepsEarlierRuns(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newSite(t, "1")
	play := `[{hosts: h1, tasks: [copy: {dest: "{{ dir }}/NAME", content: new}]}]`
	s.plan(strings.Replace(play, "NAME", "first", 1))
	s.volant("apply site.plan", 0)
	s.plan(strings.Replace(play, "NAME", "second", 1))
	s.put("h1/second", "edited")
	s.volant("apply site.plan", 6, staleText)
	s.volant("undo last", 0, "You may mean")
	s.volant("apply missing.plan", 1)
	s.volant("undo last", 0, "You may mean")
	s.has("h1/first", "new")
}

func TestInterruptedApply(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := localSite(t)
	s.plan(`
- hosts: h1
  tasks:
    - lineinfile: {path: "{{ dir }}/conf", line: first}
    - shell: "touch {{ dir }}/started; test -e {{ dir }}/go || sleep 600"
    - lineinfile: {path: "{{ dir }}/conf", line: second}
`)
	out, code := s.Interrupted(func() bool { return harness.Exists(s.root + "/h1/started") }, "apply", "site.plan")
	s.Want(out, code, 99)
	s.put("h1/go", "")
	s.volant("playbook --resume last", 1)
	s.volant("apply site.plan", 6, staleText)
	s.has("h1/conf", "old\nfirst\n")
	s.volant("apply site.plan --continue", 0)
	s.has("h1/conf", "old\nfirst\nsecond\n")
}

func TestLimitThatDividesABatch(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newSite(t, "3")
	s.plan(`[{hosts: all, serial: 2, gather_facts: false, tasks: [{shell: "echo {{ inventory_hostname }} >> {{ root }}/log", run_once: true}]}]`)
	s.volant("apply site.plan --limit h2,h3", 6, "on h3", "the limit divides the batches of serial")
	s.volant("apply site.plan --limit h1,h2", 0)
	s.volant("apply site.plan --limit h3", 0)
	s.has("log", "h1\nh3\n")
}

func TestWaves(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newSite(t, "2")
	s.put("pool", "")
	s.plan(`
- hosts: all
  tasks:
    - {command: echo v1, run_once: true, changed_when: false}
    - {shell: "echo migrate >> {{ root }}/log", run_once: true}
    - {copy: {dest: "{{ root }}/artifact", content: a}, run_once: true, delegate_to: localhost}
    - {file: {path: "{{ root }}/shared", state: directory}, delegate_to: localhost}
    - {lineinfile: {path: "{{ root }}/pool", line: "{{ inventory_hostname }}"}, delegate_to: localhost}
    - copy: {dest: "{{ dir }}/conf", content: new}
`)
	s.volant("apply site.plan --limit h2", 6, staleText) // the artifact is the change of h1
	s.volant("apply site.plan --limit h3", 1)
	s.volant("apply site.plan --limit h1", 0)
	s.has("h1/conf", "new", "h2/conf", "old\n")
	s.volant("apply site.plan --limit h2", 0, "run_once task on h1")
	s.has("h2/conf", "new", "log", "migrate\n", "pool", "h1\nh2\n")
	s.volant("apply site.plan --limit h2", 6, staleText)

	s.plan(`[{hosts: all, tasks: [{set_fact: {id: "{{ inventory_hostname }}"}}, copy: {dest: "{{ dir }}/peer", content: "{{ hostvars.h2.id | default('none') }}"}]}]`)
	s.volant("apply site.plan --limit h1", 6, staleText)
	s.volant("apply site.plan", 0)
	s.has("h1/peer", "h2")
}

func TestLaterWavesSeeTheChangeOfARunOnceTask(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newSite(t, "2")
	s.plan(`
- hosts: all
  gather_facts: false
  tasks:
    - {shell: "echo migrate >> {{ root }}/log", run_once: true, register: migration}
    - {copy: {dest: "{{ root }}/schema", content: a}, run_once: true, register: schema}
    - {shell: "echo seed >> {{ root }}/log", run_once: true, register: seed, changed_when: "'new' in seed.stdout"}
    - {copy: {dest: "{{ dir }}/migrated", content: a}, when: migration is changed}
    - {copy: {dest: "{{ dir }}/schema", content: a}, when: schema is changed}
    - {copy: {dest: "{{ dir }}/conf", content: new}, when: seed is changed}
`)
	s.volant("apply site.plan --limit h1", 0)
	s.volant("apply site.plan --limit h2", 0, "run_once task on h1")
	s.has("log", "migrate\nseed\n", "h2/migrated", "a", "h2/schema", "a", "h2/conf", "old\n")
}
