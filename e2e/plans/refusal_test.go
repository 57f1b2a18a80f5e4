package plans

import (
	"os"
	"testing"

	"volant/e2e/harness"
)

// edit alters conf during the apply without the plan's knowledge, as a user could.
const edit = `debug: {msg: "{{ ansible_check_mode or lookup('pipe', 'echo edited > ' ~ dir ~ '/conf') }}"}`

func TestRefusalEndsTheHost(t *testing.T) {
	s := localSite(t)
	s.plan(`
- hosts: all
  force_handlers: true
  tasks:
    - {` + edit + `, when: inventory_hostname == 'h1'}
    - {copy: {dest: "{{ dir }}/first", content: a}, notify: handler}
    - block:
        - {copy: {dest: "{{ dir }}/conf", content: "old\n"}, ignore_errors: true, failed_when: false, retries: 2, delay: 0}
      rescue: [copy: {dest: "{{ dir }}/rescue", content: a}]
      always: [copy: {dest: "{{ dir }}/always", content: a}]
    - meta: clear_host_errors
  handlers: [{name: handler, copy: {dest: "{{ dir }}/handler", content: a}}]
- hosts: all
  tasks: [copy: {dest: "{{ dir }}/later", content: a}]
`)
	s.volant("apply site.plan", 2, refusedText)
	s.has("h1/conf", "edited\n", "h1/rescue", missing, "h1/always", "a", "h1/handler", missing, "h1/later", missing)
	s.has("h2/always", "a", "h2/handler", "a", "h2/later", "a")
}

// logs returns a task that appends a line to the host's file log.
func logs(line string) string { return `shell: "echo ` + line + ` >> {{ dir }}/log"` }

// refused is a task that the plan refuses after edit.
const refused = `copy: {dest: "{{ dir }}/conf", content: "old\n"}`

func TestAlwaysRunsAfterARefusal(t *testing.T) {
	t.Parallel()
	for _, keyword := range []string{"strategy: linear", "strategy: free", "max_fail_percentage: 0", "any_errors_fatal: true"} {
		t.Run(keyword, func(t *testing.T) {
			s := localSite(t)
			s.File("roles/app/tasks/main.yml", `[{block: [include_tasks: inner.yml], always: [`+logs("role")+`]}, `+logs("after")+`]`)
			s.File("roles/app/tasks/inner.yml", `
- block: [{`+refused+`, register: result}, `+logs("after")+`]
  rescue: [`+logs("rescue")+`]
  always:
    - {block: [fail: {}], rescue: [debug: {msg: "cleanup after {{ result.msg | default('') }}"}]}
    - `+logs("inner")+`
    - {`+logs("unplanned")+`, when: "lookup('pipe', 'cat ' ~ dir ~ '/conf') == 'edited'"}
    - `+logs("after")+`
`)
			s.plan(`
- hosts: h1
  ` + keyword + `
  tasks:
    - ` + edit + `
    - block: [include_role: {name: app}]
      rescue: [` + logs("rescue") + `]
      always: [meta: clear_host_errors, ` + logs("outer") + `]
    - ` + logs("after") + `
- {hosts: h1, tasks: [` + logs("after") + `]}
`)
			s.volant("apply site.plan", 2, "cleanup after ", "failed=2")
			s.has("h1/conf", "edited\n", "h1/log", "inner\nrole\nouter\n")
		})
	}
}

// In check mode the host is never drained, so each task that undrains it is converged.
func TestUndrainRunsAfterARefusal(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.put("pool", "h1\nh2\n")
	s.put("h1/state", "up")
	s.plan(`
- hosts: h1
  tasks:
    - block:
        - file: {path: "{{ dir }}/maintenance", state: touch}
        - copy: {dest: "{{ dir }}/state", content: down}
        - {lineinfile: {path: "{{ root }}/pool", line: h1, state: absent}, delegate_to: localhost}
        - ` + edit + `
        - ` + refused + `
      always:
        - {lineinfile: {path: "{{ root }}/pool", line: h1}, delegate_to: localhost}
        - copy: {dest: "{{ dir }}/state", content: up}
        - file: {path: "{{ dir }}/maintenance", state: absent}
`)
	s.volant("apply site.plan", 2, refusedText, "failed=1")
	s.has("h1/conf", "edited\n", "pool", "h2\nh1\n", "h1/state", "up", "h1/maintenance", missing)
}

const removingAction = `
import os
from ansible.plugins.action import ActionBase

class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        path = self._task.args["path"]
        changed = open(path).read() != "old\n"
        if changed and not self._task.check_mode:
            os.remove(path)
        return {"changed": changed}
`

func TestRefusals(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	// The plan cannot know that a lookup sees the edit.
	const (
		state  = `lookup('pipe', 'cat ' ~ dir ~ '/conf')`
		edited = `when: "` + state + ` == 'edited'"`
		touch  = `"touch {{ dir }}/new"`
	)
	s := newSite(t, "1")
	s.File("tree/conf", "old\n")
	s.File("conf.j2", "{{ "+state+" }}")
	s.File("run.sh", "#!/bin/sh\ntouch $1\n")
	s.File("old.yml", "[debug: {}]")
	s.File("edited.yml", "[shell: "+touch+"]")
	s.File("action_plugins/remove_edited.py", removingAction)
	for name, task := range map[string]string{
		"copy":           `copy: {dest: "{{ dir }}/conf", content: "old\n"}`,
		"tree":           `copy: {src: tree/, dest: "{{ dir }}/"}`,
		"lineinfile":     `lineinfile: {path: "{{ dir }}/conf", line: old}`,
		"python module":  `community.general.ini_file: {path: "{{ dir }}/conf", option: old, allow_no_value: true}`,
		"python action":  `remove_edited: {path: "{{ dir }}/conf"}`,
		"delegated":      `lineinfile: {path: "{{ dir }}/conf", line: old}, delegate_to: localhost`,
		"other content":  `template: {src: conf.j2, dest: "{{ dir }}/new"}`,
		"other argument": `shell: "echo {{ ` + state + ` }} > {{ dir }}/new"`,
		"other item":     `copy: {dest: "{{ dir }}/new", content: "{{ item }}"}, loop: ["{{ ` + state + ` }}", last]`,
		"other include":  `include_tasks: "{{ ` + state + ` }}.yml"`,
		"other handler":  `debug: {}, changed_when: "` + state + ` == 'edited'", notify: handler`,
		"command":        `command: ` + touch + `, ` + edited,
		"raw":            `raw: ` + touch + `, ` + edited,
		"script":         `script: "run.sh {{ dir }}/new", ` + edited,
		"async":          `command: ` + touch + `, async: 120, poll: 1, ` + edited,
		"fetch":          `fetch: {src: "{{ dir }}/conf", dest: "{{ dir }}/new", flat: true}, ` + edited,
		"reboot":         `reboot: {reboot_command: ` + touch + `, reboot_timeout: 1}, ` + edited,
	} {
		t.Run(name, func(t *testing.T) {
			lab := *s.Lab
			lab.T, lab.Env = t, append(lab.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
			s := &site{&lab, s.root}
			s.put("h1/conf", "old\n")
			s.plan(`[{hosts: all, tasks: [{` + edit + `}, {` + task + `}], handlers: [{name: handler, command: ` + touch + `}]}]`)
			s.volant("apply site.plan", 2, refusedText+": the task would make a change")
			s.has("h1/conf", "edited\n", "h1/new", missing)
		})
	}
}

func TestUnpredictedChangeEndsTheHost(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := localSite(t)
	s.File("library/wrong.py", `#!/usr/bin/python
from ansible.module_utils.basic import AnsibleModule
module = AnsibleModule({}, supports_check_mode=True)
module.exit_json(changed=not module.check_mode, msg="the module's own message")
`)
	s.plan(`[{hosts: all, tasks: [{wrong: {}, run_once: true, ignore_errors: true}, copy: {dest: "{{ dir }}/conf", content: new}]}]`)
	s.volant("apply site.plan", 2, refusedText, "did not predict", `"changed": true`, "changed=1")
	s.has("h1/conf", "old\n", "h2/conf", "old\n")
}

func TestListedTasksRun(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newSite(t, "1")
	s.File("tree/a", "a")
	s.File("tree/sub/b", "b")
	s.File("run.sh", "#!/bin/sh\necho -n script > $1\n")
	s.File("action_plugins/remove_edited.py", removingAction)
	s.File("filter_plugins/f.py", "class FilterModule:\n    def filters(self):\n        return {'twice': lambda s: s + s}\n")
	s.put("h1/edited", "edited\n")
	s.plan(`
- hosts: all
  gather_facts: true
  tasks:
    - group_by: {key: added}
    - copy: {src: tree/, dest: "{{ dir }}/tree/"}
    - raw: "echo -n raw > {{ dir }}/raw"
    - script: "run.sh {{ dir }}/script"
    - script: {cmd: "run.sh {{ dir }}/created", creates: "{{ dir }}/created"}
    - script: {cmd: "run.sh {{ dir }}/conf", creates: "{{ dir }}/conf"}
    - {shell: "echo -n async > {{ dir }}/async", async: 120, poll: 1}
    - fetch: {src: "{{ dir }}/conf", dest: "{{ dir }}/fetched", flat: true}
    - remove_edited: {path: "{{ dir }}/conf"}
    - remove_edited: {path: "{{ dir }}/edited"}
    - {command: echo x, register: out}
    - copy: {dest: "{{ dir }}/derived", content: "{{ out.stdout | twice }}"}
    - {shell: "echo -n {{ item | twice }} >> {{ dir }}/loop", loop: [a, a, b]}
`)
	s.volant("apply site.plan", 0)
	s.has("h1/tree/sub/b", "b", "h1/raw", "raw", "h1/script", "script", "h1/created", "script", "h1/conf", "old\n", "h1/async", "async",
		"h1/fetched", "old\n", "h1/edited", missing, "h1/derived", "xx", "h1/loop", "aaaabb")
}
