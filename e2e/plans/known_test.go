package plans

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/change/plan"
)

// shows checks the entries of a report, each as "NAME CHECK ARGUMENTS" with DIR for the directory of h1.
func (s *site) shows(r *plan.Report, want ...string) {
	s.T.Helper()
	var got []string
	for _, e := range r.Entries {
		line := fmt.Sprint(e.Task.Name, " ", e.Check, " ", e.Args)
		if e.AnyArguments {
			line += " any"
		}
		got = append(got, strings.NewReplacer(s.root+"/h1", "DIR", `"`, "", plan.UnknownValue, "?").Replace(line))
	}
	if diff := cmp.Diff(want, got); diff != "" || len(r.Failures) > 0 {
		s.T.Fatalf("unexpected plan (-want +got):\n%s\n%+v", diff, r.Failures)
	}
}

func TestEditAfterACommandIsAChangeWithItsDiff(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.File("site.yml", `
- hosts: h1
  tasks:
  - {name: migrate, command: echo migrate}
  - {name: login, lineinfile: {path: "{{ dir }}/conf", line: PermitRootLogin yes}}
`)
	r := s.report(2, "--out", "site.plan")
	s.lists(r, "not_evaluated migrate h1", "change login h1")
	if e := r.Entries[1]; !strings.Contains(e.Diff, "+PermitRootLogin yes") || e.Caveat != "follows a command" {
		t.Errorf("expected the diff and the caveat, got %+v", e)
	}
	s.put("h1/conf", "edited\n")
	s.volant("apply site.plan", 6, staleText, `task "login"`)
}

func TestOnlyUnknownValuesAreHidden(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.put("h1/logs/a", "")
	s.File("version.j2", "version={{ v.stdout }}\n")
	s.File("each.yml", `[{name: included, copy: {dest: "{{ dir }}/in-{{ item }}", content: same}}]`)
	s.File("site.yml", `
- hosts: h1
  tasks:
  - {name: build, shell: "sh -c 'touch {{ dir }}/logs/b; echo 7'", register: v}
  - {name: part, command: "cp {{ dir }}/conf {{ dir }}/conf-{{ v.stdout }}"}
  - {name: whole, command: "{{ 'echo ' ~ v.stdout }}"}
  - {name: template, template: {src: version.j2, dest: "{{ dir }}/version", mode: "0644"}}
  - {name: omitted, file: {path: "{{ dir }}/d", state: directory, mode: "{{ v.mode | default(omit) }}"}}
  - {name: statement, copy: {dest: "{{ dir }}/for", content: "{% for i in 'ab' %}{{ i }}={{- v.stdout }} {% endfor %}"}}
  - {name: list, copy: {dest: "{{ dir }}/{{ item.to }}", content: "{{ item.text }}"}, loop: [{to: x, text: known}, {to: y, text: "{{ v.rc + v.stdout | int }}"}]}
  - {name: environment, shell: "echo $A$B > {{ dir }}/env", environment: {A: a, B: "{{ v.stdout }}"}}
  - {name: check mode, shell: "echo {{ 'dry' if ansible_check_mode else 'real' }} > {{ dir }}/mode"}
  - {find: {paths: "{{ dir }}/logs"}, register: logs}
  - {name: found, file: {path: "{{ item.path }}", state: absent}, loop: "{{ logs.files }}", loop_control: {label: "{{ item.path }}"}}
  - {include_tasks: each.yml, loop: "{{ v.stdout_lines }}"}
  - block:
    - {name: fails, command: /bin/sh -c false, register: r}
    rescue:
    - {name: repair, copy: {dest: "{{ dir }}/conf", content: "old\n"}}
    - {name: report, copy: {dest: "{{ dir }}/error", content: "rc {{ ansible_failed_result.rc }}"}, when: r is failed}
    - fail: {}
      when: r.rc == 2
`)
	r := s.report(2, "--out", "site.plan")
	s.shows(r,
		"build not_evaluated {_raw_params:sh -c 'touch DIR/logs/b; echo 7'}",
		"part not_evaluated {_raw_params:cp DIR/conf DIR/conf-?}",
		"whole not_evaluated {_raw_params:?} any",
		"template changed {dest:DIR/version,mode:0644,src:version.j2}",
		"omitted changed {mode:?,path:DIR/d,state:directory}",
		"statement changed {content:a=? b=? ,dest:DIR/for}",
		"list changed {content:known,dest:DIR/x}",
		"list changed {content:?,dest:DIR/y}",
		"environment not_evaluated {_raw_params:echo $A$B > DIR/env}",
		"check mode not_evaluated {_raw_params:echo real > DIR/mode}",
		"found changed {path:DIR/logs/a,state:absent}",
		"found not_evaluated {path:?,state:absent}",
		"included not_evaluated {content:same,dest:DIR/in-?}",
		"fails not_evaluated {_raw_params:/bin/sh -c false}",
		"repair unchanged {content:old\\n,dest:DIR/conf}",
		"report not_evaluated {content:rc ?,dest:DIR/error}",
	)
	if diff := r.Entries[3].Diff; !strings.Contains(diff, "+version="+plan.UnknownValue) {
		t.Errorf("expected the template's diff to mark the unknown value, got:\n%s", diff)
	}
	s.volant("apply site.plan", 0)
	s.has("h1/conf-7", "old\n", "h1/version", "version=7\n", "h1/for", "a=7 b=7 ", "h1/y", "7", "h1/env", "a7\n", "h1/mode", "real\n",
		"h1/logs/a", missing, "h1/logs/b", missing, "h1/in-7", "same", "h1/error", "rc 1")
}

func TestHandlerIsPlannedAtAFlushInRescueAndAtTheEnd(t *testing.T) {
	t.Parallel()
	for program, want := range map[string]string{"true": "late", "false": "early"} {
		s := localSite(t)
		s.File("site.yml", `
- hosts: h1
  tasks:
  - block:
    - {copy: {dest: "{{ dir }}/conf", content: new}, notify: note}
    - command: /bin/sh -c `+program+`
    rescue: [meta: flush_handlers]
  - set_fact: {stage: late}
  handlers:
  - {name: note, copy: {dest: "{{ dir }}/stage", content: "{{ stage | default('early') }}"}}
`)
		s.report(2, "--out", "site.plan")
		s.volant("apply site.plan", 0)
		s.has("h1/stage", want)
	}
}

func TestHandlerOfASkippedFlushIsAllowedAtTheEnd(t *testing.T) {
	t.Parallel()
	flushes := map[string]string{
		"condition": `
  - {command: /bin/sh -c PROGRAM, register: result, ignore_errors: true}
  - {meta: flush_handlers, when: result is succeeded}`,
		"rescued failure": `
  - block: [command: /bin/sh -c PROGRAM, meta: flush_handlers]
    rescue: [debug: {msg: rescued}]`,
	}
	for name, flush := range flushes {
		for program, want := range map[string]string{"true": "early", "false": "late"} {
			t.Run(name+"/"+program, func(t *testing.T) {
				t.Parallel()
				s := localSite(t)
				s.File("site.yml", `
- hosts: h1
  tasks:
  - {copy: {dest: "{{ dir }}/conf", content: new}, notify: all}`+strings.ReplaceAll(flush, "PROGRAM", program)+`
  - set_fact: {stage: late}
  handlers:
  - {name: stage, listen: all, copy: {dest: "{{ dir }}/stage", content: "{{ stage | default('early') }}"}}
  - {name: once, listen: all, run_once: true, copy: {dest: "{{ dir }}/once", content: "{{ stage | default('early') }}"}}
  - {name: same copy, listen: all, copy: {dest: "{{ dir }}/same", content: same}, notify: chained copy}
  - {name: same command, listen: all, shell: "echo ran >> {{ dir }}/log", notify: chained command}
  - {name: chained command, shell: "echo chained >> {{ dir }}/log"}
  - {name: chained copy, copy: {dest: "{{ dir }}/chained", content: same}}
  - {name: include, listen: all, include_tasks: included.yml}
`)
				s.File("included.yml", `[{name: included, copy: {dest: "{{ dir }}/included", content: same}}]`)
				listed := map[string]int{}
				for _, e := range s.report(2, "--out", "site.plan").Entries {
					if e.Task.Handler {
						listed[e.Task.Name]++
					}
				}
				counts := map[string]int{
					"stage": 2, "once": 2, "same copy": 1, "same command": 1, "chained command": 1, "chained copy": 1, "included": 1,
				}
				if !maps.Equal(listed, counts) {
					t.Errorf("want the handlers listed %v times, got %v", counts, listed)
				}
				s.volant("apply site.plan", 0)
				s.has("h1/stage", want, "h1/once", want, "h1/same", "same", "h1/log", "ran\nchained\n")
			})
		}
	}
}

func TestChainedHandlerIsNotExpectedTwice(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.File("site.yml", `
- hosts: h1
  tasks:
  - block:
    - {copy: {dest: "{{ dir }}/conf", content: new}, notify: first}
    - meta: flush_handlers
    rescue: [debug: {msg: rescued}]
  - set_fact: {stage: late}
  handlers:
  - {name: first, copy: {dest: "{{ dir }}/first", content: same}, notify: second}
  - {name: second, copy: {dest: "{{ dir }}/second", content: "{{ stage | default('early') }}"}}
`)
	var listed []string
	for _, e := range s.report(2, "--out", "site.plan").Entries {
		if e.Task.Handler {
			listed = append(listed, e.Task.Name+": "+e.Caveat)
		}
	}
	want := []string{"first: ", "second: ", "second: runs if flush_handlers is skipped"}
	if diff := cmp.Diff(want, listed); diff != "" {
		t.Errorf("expected other handlers and caveats (-want +got):\n%s", diff)
	}
	s.volant("apply site.plan", 0)
	s.has("h1/first", "same", "h1/second", "early")
}

func TestApplyHoldsATaskToItsKnownValues(t *testing.T) {
	t.Parallel()
	// The plan cannot know that a lookup sees the effect of the command.
	const state = `{{ lookup('pipe', 'cat ' ~ dir ~ '/conf') }}`
	for name, task := range map[string]string{
		"other argument":    `copy: {dest: "{{ dir }}/` + state + `", content: "{{ v.stdout }}"}`,
		"rest of a command": `shell: "echo {{ v.stdout }} > {{ dir }}/` + state + `"`,
		"environment":       `shell: "echo {{ v.stdout }} > {{ dir }}/$NAME", environment: {NAME: "` + state + `"}`,
		"unknown condition": `copy: {dest: "{{ dir }}/` + state + `", content: a}, when: v.rc == 0`,
		"rescue":            `block: [command: /bin/false], rescue: [copy: {dest: "{{ dir }}/` + state + `", content: a}]`,
	} {
		t.Run(name, func(t *testing.T) {
			s := localSite(t)
			s.plan(`[{hosts: h1, tasks: [{shell: "echo edited > {{ dir }}/conf", register: v}, {` + task + `}]}]`)
			s.volant("apply site.plan", 2, refusedText)
			s.has("h1/edited", missing)
		})
	}
}

func TestSilencedTasksCountAsWork(t *testing.T) {
	t.Parallel()
	for task, code := range map[string]int{
		`command: /opt/deploy.sh v2`:                                  2,
		`script: run.sh`:                                              2,
		`file: {path: "{{ dir }}/conf", state: absent}`:               2,
		`file: {path: "{{ dir }}/conf", state: touch}`:                2,
		`command: "grep old {{ dir }}/conf"`:                          0,
		`command: /opt/deploy.sh --status, register: deployment`:      2,
		`script: run.sh, register: deployment`:                        2,
		`command: nginx -t, register: test`:                           0,
		`command: /bin/sh -c true, register: test, check_mode: false`: 0,
	} {
		s := localSite(t)
		s.File("run.sh", "#!/bin/sh\n")
		s.File("site.yml", `[{hosts: h1, tasks: [{`+task+`, changed_when: false}]}]`)
		s.report(code)
	}
}

func TestTasksThatDifferEachTimeAreApplied(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.put("h1/same", "same\n")
	s.File("site.yml", `
- hosts: h1
  tasks:
  - {name: touch, file: {path: "{{ dir }}/conf", state: touch}}
  - {name: now, file: {path: "{{ dir }}", state: directory, modification_time: now}}
  - {command: date +%N, register: time, changed_when: false}
  - {name: stamp, copy: {dest: "{{ dir }}/stamp", content: "at {{ time.stdout }}"}}
  - {name: log, shell: "echo ran >> {{ dir }}/log"}
  - {name: converged, lineinfile: {path: "{{ dir }}/same", line: same}}
  - {name: absent, file: {path: "{{ dir }}/default", state: absent}}
  - {name: forced, copy: {dest: "{{ dir }}/same", content: other, force: "{{ ansible_check_mode }}"}}
`)
	s.lists(s.report(2, "--out", "site.plan"), "change touch h1", "change now h1", "known_at_apply stamp h1", "not_evaluated log h1",
		"known_at_apply converged h1", "known_at_apply absent h1", "known_at_apply forced h1")
	if err := os.Chtimes(filepath.Join(s.root, "h1/conf"), time.Unix(1e9, 0), time.Unix(1e9, 0)); err != nil {
		t.Fatal(err)
	}
	s.volant("apply site.plan", 0)
	s.has("h1/log", "ran\n")
}

func TestTemplateThatIsConvergedOnlyInCheckModeIsPlanned(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.put("h1/conf", "dry\n")
	s.File("conf.j2", "{{ 'dry' if ansible_check_mode else 'real' }}\n")
	s.File("site.yml", `[{hosts: h1, tasks: [{name: conf, template: {src: conf.j2, dest: "{{ dir }}/conf"}}]}]`)
	s.lists(s.report(2, "--out", "site.plan"), "known_at_apply conf h1")
	s.volant("apply site.plan", 0)
	s.has("h1/conf", "real\n")
}

func TestPlanRunsOnlyTheCallbacksThatSetVariables(t *testing.T) {
	t.Parallel()
	const callback = `
from ansible.plugins.callback import CallbackBase

class CallbackModule(CallbackBase):
    def v2_playbook_on_play_start(self, play):
        manager = play.get_variable_manager()
        %s
`
	s := localSite(t)
	s.File("callback_plugins/setter.py", fmt.Sprintf(callback, `manager.extra_vars["word"] = "set"`))
	s.File("callback_plugins/notifier.py", fmt.Sprintf(callback, `open("`+s.root+`/log", "a").write("notified\n")`))
	s.plan(`[{hosts: h1, tasks: [copy: {dest: "{{ dir }}/conf", content: "{{ word | default('unset') }}"}]}]`)
	s.volant("apply site.plan", 0)
	s.has("h1/conf", "set", "log", "notified\n")
}

func TestAlwaysIsPlannedForAFailureOfItsBlock(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.plan(`
- hosts: h1
  tasks:
  - block:
    - shell: "sh -c 'echo drained > {{ dir }}/conf'"
    - command: /bin/sh -c false
    - set_fact: {deployed: true}
    always:
    - copy: {dest: "{{ dir }}/conf", content: "old\n"}
    - {shell: "echo failed > {{ dir }}/log", when: deployed is not defined}
`)
	if out := s.volant("apply site.plan", 2); strings.Contains(out, refusedText) {
		t.Errorf("expected no refusal, got:\n%s", out)
	}
	s.has("h1/conf", "old\n", "h1/log", "failed\n")
}

func TestPlanCachesOnlyGatheredFacts(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.Env = append(s.Env, "ANSIBLE_CACHE_PLUGIN=jsonfile", "ANSIBLE_CACHE_PLUGIN_CONNECTION="+s.root+"/cache")
	s.plan(`
- hosts: h1
  tasks:
  - copy: {dest: "{{ dir }}/conf", content: "{{ version | default('first') }}"}
  - {command: echo 7, register: v}
  - set_fact: {version: "{{ v.stdout }}", cacheable: true}
  - setup: {gather_subset: min}
`)
	cached, err := os.ReadFile(s.root + "/cache/s1_h1")
	if err != nil || !strings.Contains(string(cached), "ansible_system") || strings.Contains(string(cached), plan.UnknownValue) {
		t.Errorf("expected only gathered facts in the cache, got %v:\n%s", err, cached)
	}
	s.volant("apply site.plan", 0)
	s.has("h1/conf", "first")
}

func TestTasksThatFollowAChangeAreApplied(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.put("h1/a/c", "new")
	s.put("h1/b/c", "old")
	s.put("fetched", "outdated")
	s.put("h1/facts/other", "")
	if err := os.Symlink(s.root+"/h1/a", s.root+"/h1/current"); err != nil {
		t.Fatal(err)
	}
	s.File("site.yml", `
- hosts: h1
  tasks:
  - {name: link, file: {path: "{{ dir }}/current", src: "{{ dir }}/b", state: link}}
  - {name: below, copy: {dest: "{{ dir }}/current/c", content: new}}
  - {name: fetch, fetch: {src: "{{ dir }}/conf", dest: "{{ root }}/fetched", flat: true}}
  - {name: source, copy: {src: "{{ root }}/fetched", dest: "{{ dir }}/copied"}}
  - {name: lookup, copy: {content: "{{ lookup('file', root ~ '/fetched') }}", dest: "{{ dir }}/read"}, register: read}
  - {name: fact, copy: {content: '{"v": 2}', dest: "{{ dir }}/facts/a.fact", mode: "0644"}}
  - setup: {fact_path: "{{ dir }}/facts", gather_subset: min}
  - set_fact: {target: "{{ dir }}/fact", text: "{{ ansible_local.a.v | default(0) }}"}
  - {name: use, copy: {content: "v{{ text }}", dest: "{{ target }}"}}
- hosts: all
  order: shuffle
  tasks:
  - {name: once, shell: "echo once >> {{ root }}/log", run_once: true}
`)
	r := s.report(2, "--out", "site.plan")
	if use := r.Entries[len(r.Entries)-2]; !strings.Contains(use.Args, s.root+"/h1/fact") {
		t.Errorf("expected a known destination, got %+v", use)
	}
	s.volant("apply site.plan", 0)
	s.has("h1/b/c", "new", "h1/copied", "old\n", "h1/read", "old", "h1/fact", "v2", "log", "once\n")
}
