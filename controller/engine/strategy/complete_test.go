package strategy_test

import (
	"strings"
	"testing"
)

// TestNotifyInLoop: add_host reports a change only on the controller, so a loop notifies from its
// second item on. A single item does not, as in ansible-core 2.19.
func TestNotifyInLoop(t *testing.T) {
	const site = `- hosts: all
  gather_facts: false
  handlers: [{name: looped, debug: {msg: of the loop}}, {name: alone, debug: {msg: of one}}]
  tasks:
    - {add_host: {name: "n{{ item }}"}, loop: [1, 2], notify: looped}
    - {add_host: {name: m}, notify: alone}
`
	_, out, err := runIn(t.Context(), t, t.TempDir(), "h1\n", site, &scripted{})
	if err != nil || !strings.Contains(out, "of the loop") || strings.Contains(out, "of one") {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestVarsFilesAfterFacts: an undefined name in vars_files is skipped before facts are gathered, and
// ends the run afterward.
func TestVarsFilesAfterFacts(t *testing.T) {
	const site = `- hosts: all
  gather_facts: false
  vars_files: ["{{ nosuch }}.yml"]
  tasks:
    - debug: {msg: before}
    - set_fact: {module_setup: true, cacheable: true}
    - debug: {msg: after}
`
	_, out, err := runIn(t.Context(), t, t.TempDir(), "h1\n", site, &scripted{})
	if err == nil || !strings.Contains(err.Error(), "to template the vars_files item '{{ nosuch }}.yml'") {
		t.Errorf("error %v", err)
	}
	if !strings.Contains(out, `"before"`) || strings.Contains(out, `"after"`) {
		t.Error(out)
	}
}
