package strategy_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/actions"
	"volant/controller/engine/strategy"
	"volant/internal/py/value"
	"volant/wire"
)

const play = "- hosts: all\n  gather_facts: false\n  tasks:\n"

func saying(_ context.Context, _ string, t *wire.Task) (*value.Dict, error) {
	line, _ := t.Args.Str("_raw_params")
	return value.DictOf("changed", true, "rc", int64(0), "stdout", "did "+line), nil
}

// Under the default behavior, the new syntax works and a playbook may still use the name _task.
func TestTaskVariableUnderDefaultBehavior(t *testing.T) {
	_, out, err := run(t.Context(), t, "a\n", play+`
    - command: one
      register: {said: _task.result.stdout, loud: said | upper}
      changed_when: loud != 'DID ONE'
    - {debug: {msg: "{{ loud }}"}}
    - {command: two, failed_when: "_task.result.rc == 0", ignore_errors: true, register: two}
    - {debug: {msg: "{{ two.failed }}"}}
    - {debug: {msg: "{{ _task | default('unset') }}"}}
    - {debug: {msg: "{{ _task.result }}"}, vars: {_task: {result: mine}}}
    - {debug: {msg: "{{ _task.result }}"}, loop: [{result: item}], loop_control: {loop_var: _task}}
    - {add_host: {name: b}, register: {added: _task.result.changed}}
    - {debug: {msg: "{{ added }}"}}
    - {debug: {msg: "{{ _task['name'] }}"}, when: _task is defined}
    - {debug: {msg: "{{ _task | default('none') }} {{ my_task['result'] }} {{ my_task.result }}"}, vars: {my_task: {result: 1}}}
    - {command: three, changed_when: "_task['result'].rc == 0 and _task[\"result\"].rc == 0"}
    - {command: four, loop: [1], ignore_errors: true, register: {missing: _task.result.nope}}
    - {debug: {msg: continued}}
`, &scripted{answer: saying})
	wantMessages(t, out, err, "DID ONE", "true", "unset", "mine", "item", "true", "none 1 1", "continued")
	if strings.Contains(out, "WARNING") {
		t.Errorf("want no warning:\n%s", out)
	}
}

// Hosts join a group in the order of the play, even if a later host gets there first.
func TestGroupByKeepsHostOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slowFirst := actions.Spec{Run: func(_ context.Context, r *actions.Run) (actions.Result, error) {
			if r.Hostname == "a" {
				time.Sleep(time.Millisecond) // until the other hosts wait
			}
			return value.DictOf("add_group", "all_three", "parent_groups", value.Strings("all")), nil
		}}
		_, out, err := run(t.Context(), t, "a\nb\nc\n", play+`
    - ping:
    - {debug: {msg: "{{ groups.all_three | join }}"}, run_once: true}
`, &scripted{}, behaving("2.22"), pingIs(slowFirst))
		wantMessages(t, out, err, "abc")
	})
}

// pingIs replaces the action of ping.
func pingIs(spec actions.Spec) func(*strategy.Options) {
	return func(o *strategy.Options) {
		o.Actions = func(resolved string) (actions.Spec, bool) { return spec, actions.Short(resolved) == "ping" }
	}
}

func TestActionSetsHostVariables(t *testing.T) {
	setter := actions.Spec{Run: func(context.Context, *actions.Run) (actions.Result, error) {
		return value.DictOf("ansible_facts", value.DictOf("unused", "x"), actions.HostVariables, value.DictOf(
			actions.CacheableFactLayer, value.DictOf("fact", "f", "top", "fact"),
			actions.IncludeVarsLayer, value.DictOf("included", "i", "top", "included"),
			actions.EphemeralFactLayer, value.DictOf("set", "s", "top", "set"),
			actions.RegisterVarsLayer, value.DictOf("registered", "r"),
		)), nil
	}}
	_, out, err := run(t.Context(), t, "a\nb\n", `- hosts: a
  gather_facts: false
  tasks:
    - {ping: {}, delegate_to: b, delegate_facts: true, failed_when: set is defined or registered is undefined}
    - debug: {msg: "{{ registered }} {{ set is defined }} {{ hostvars.b.top }} {{ hostvars.b.registered is defined }}"}
    - {ping: {}, failed_when: top != 'set'}
    - debug: {msg: "{{ ansible_facts.fact }}{{ included }}{{ set }} {{ top }} {{ unused is defined }}"}
`, &scripted{}, behaving("2.22"), pingIs(setter))
	wantMessages(t, out, err, "r False set False", "fis set False")
}

func TestHostCannotSetHostVariables(t *testing.T) {
	_, out, err := run(t.Context(), t, "a\n", play+`
    - ping: {data: "{'_ansible_host_variables': {'REGISTER_VARS': {'planted': 1} } }"}
    - debug: {msg: "{{ planted is defined }}"}
`, &scripted{answer: echoing}, behaving("2.22"))
	wantMessages(t, out, err, "false")
}

func TestKeywordsByVersion(t *testing.T) {
	const site = play + `
    - block: [{fail: {}, loop: [true, false], ignore_errors: "{{ item }}"}, {debug: {msg: ignored}}]
      rescue: [{debug: {msg: rescued}}]
    - block: [{fail: {}, when: nope, ignore_errors: "{{ true }}"}, {debug: {msg: ignored}}]
      rescue: [{debug: {msg: rescued}}]
    - {ping: {}, timeout: -1, register: r, ignore_errors: true}
    - debug: {msg: "{{ r.msg }}"}
    - {ping: {}, async: 1, poll: 1, register: r, ignore_errors: true}
    - debug: {msg: "{{ r.msg }}"}
`
	const (
		negative = "Task failed: Timeout -1 is invalid, it must be between 0 and 100000000."
		late     = "async task did not complete within the requested time - 1s"
	)
	running := func(context.Context, string, *wire.Task) (*value.Dict, error) {
		return value.DictOf("ansible_job_id", "j1", "started", true, "finished", false, "_ansible_parsed", true, "rc", int64(0)), nil
	}
	for version, want := range map[string][]string{
		"2.19": {"rescued", "ignored", negative, late},
		"2.21": {"ignored", "rescued", negative, "async task produced unparsable results"},
		"2.22": {"ignored", "rescued", negative, late},
	} {
		t.Run(version, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, out, err := run(t.Context(), t, "a\n", site, &scripted{answer: running}, behaving(version))
				wantMessages(t, out, err, want...)
			})
		})
	}
}

// Callbacks see no status keys in the items of a uniform loop result.
func TestLoopResultForCallbacks(t *testing.T) {
	gone := func(context.Context, string, *wire.Task) (*value.Dict, error) {
		return value.DictOf("unreachable", true), nil
	}
	_, out, err := run(t.Context(), t, "a\n", play+"    - {ping: {}, loop: [1, 2], when: item == 2}\n", &scripted{answer: gone}, behaving("2.21"))
	want := []string{`fatal: [a]: UNREACHABLE! => {"changed": false, "msg": "All items completed", "results": [` +
		`{"ansible_loop_var": "item", "changed": false, "false_condition": "item == 2", "item": 1, "skip_reason": "Conditional result was False"}, ` +
		`{"ansible_loop_var": "item", "changed": false, "item": 2, "unreachable": true}], "unreachable": true}`}
	if diff := cmp.Diff(want, lines(out, "fatal")); diff != "" || err != nil {
		t.Errorf("error %v, result differs (-want +got):\n%s", err, diff)
	}
}

// As in ansible-core, an empty check_mode is false.
func TestEmptyCheckMode(t *testing.T) {
	inCheckMode := func(_ context.Context, _ string, task *wire.Task) (*value.Dict, error) {
		return value.DictOf("check", task.Check), nil
	}
	_, out, err := run(t.Context(), t, "a\n", play+`
    - {command: x, check_mode: null, register: own}
    - {block: [{command: x, register: inherited}], check_mode: null}
    - {command: x, register: plain}
    - debug: {msg: "{{ own.check }} {{ inherited.check }} {{ plain.check }}"}
`, &scripted{answer: inCheckMode}, func(o *strategy.Options) { o.Check = true })
	wantMessages(t, out, err, "False False True")
}
