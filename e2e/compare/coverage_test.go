package compare

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"volant/controller/inspect/compare"
	"volant/e2e/harness"
)

func TestTasksThatNoRunReachesAreListed(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{
		"hosts": localHosts,
		"site.yml": `- hosts: all
  gather_facts: false
  roles: [app]
  handlers:
    - {name: notified, debug: }
    - {name: idle, debug: }
  tasks:
    - {name: notifies, debug: , changed_when: true, notify: notified}
    - {name: once, debug: , run_once: true}
    - {name: skipped, debug: , when: false}
    - {name: tagged, debug: , tags: never}
    - block:
        - {name: block, debug: }
      rescue:
        - {name: rescue, debug: }
      always:
        - {name: always, debug: }
    - {name: constant, include_tasks: constant.yml, when: false}
    - {name: resolved, include_tasks: "{{ 'resolved' }}.yml", when: inventory_hostname == 'w1'}
    - {name: role, include_role: {name: other}}
    - {name: first use, include_tasks: twice.yml}
    - {name: second use, include_tasks: twice.yml, when: false}
    - block:
        - {name: fails, fail: }
        - {name: after failure, debug: }
      rescue:
        - {name: rescues, debug: }
- hosts: nobody
  tasks:
    - {name: no hosts, debug: }
`,
		"constant.yml":               "- {name: in constant, debug: }\n- {name: recursion, include_tasks: constant.yml}\n",
		"resolved.yml":               "- {name: in resolved, debug: }\n",
		"twice.yml":                  "- {name: in twice, debug: }\n",
		"roles/app/meta/main.yml":    "dependencies: [base]\n",
		"roles/other/meta/main.yml":  "dependencies: [base]\n",
		"roles/other/tasks/main.yml": "- {name: task, debug: }\n",
		"roles/base/tasks/main.yml":  "- {name: task, debug: }\n",
	})
	r, out := report(l, harness.Reference(t), 3, "-i", "hosts", "--limit", "all")
	var got []string
	for _, e := range slices.Concat(r.NotReached, r.LeftOut) {
		got = append(got, fmt.Sprintf("%s:%d %s %v %s", e.File, e.Line, e.Task, e.Hosts, strings.Join(strings.Fields(e.Reason)[:3], " ")))
	}
	want := []string{
		"site.yml:15 rescue [w1 w2] No failure in",
		"constant.yml:1 in constant [w1 w2] The include of",
		"constant.yml:2 recursion [w1 w2] The include of",
		"site.yml:19 resolved [w2] The tasks of",
		"resolved.yml:1 in resolved [w2] The include of",
		"twice.yml:1 in twice [w1 w2] The include of",
		"site.yml:25 after failure [w1 w2] The host left",
		"site.yml:6 idle [w1 w2] Nothing notified the",
		"site.yml:30 no hosts [] The play has",
		"site.yml:11 tagged [] Tags exclude the",
	}
	if !slices.Equal(got, want) {
		t.Errorf("expected the tasks without results\n%s\ngot\n%s", strings.Join(want, "\n"), strings.Join(got, "\n"))
	}
	counts := compare.TaskCounts{Total: 23, Same: 13, Skipped: 7, NotCompared: 3, LeftOut: 1}
	if r.Tasks != counts {
		t.Errorf("expected the counts %+v, got %+v:\n%s", counts, r.Tasks, out)
	}
	out, code := runCompare(l, harness.Reference(t), "-i", "hosts", "--start-at-task", "first use")
	l.Want(out, code, 3, "The task comes before that of --start-at-task.", "Not compared: 1 host with the same groups",
		"\n3 of 9 tasks ran and were the same; 4 were skipped by both, 2 were not compared. 14 more were left out. "+
			"Incomplete comparison (2 tasks not compared) on 1 of 2 hosts with ansible-core")
}

func TestEachTaskCountsOnceWhereverItIsWritten(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{
		"hosts": localHosts,
		"site.yml": `[{"hosts": "all", "gather_facts": false, "tasks": [
  {"debug": {}}, {"debug": {}, "when": false}, {"block": [{"include_tasks": "line.yml"}]},
  {"include_role": {"name": "app", "vars_from": "{{ inventory_hostname }}"}}
]}]`,
		"line.yml":                  "- block: [{debug: }, &second {debug: , when: false}, {<<: *second, when: true}]\n- &last\n  debug:\n",
		"roles/app/tasks/main.json": `[{"debug": {}}, {"debug": {}}]`,
		"roles/app/vars/w1.yml":     "a: 1\n",
		"roles/app/vars/w2.yml":     "a: 2\n",
	})
	r, out := report(l, harness.Reference(t), 0, "-i", "hosts", "--limit", "all")
	if counts := (compare.TaskCounts{Total: 10, Same: 8, Skipped: 2}); r.Tasks != counts {
		t.Errorf("expected the counts %+v, got %+v:\n%s", counts, r.Tasks, out)
	}
}
