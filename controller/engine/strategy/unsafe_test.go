package strategy_test

import (
	"context"
	"slices"
	"sync"
	"testing"

	"volant/internal/py/value"
	"volant/wire"
)

// TestUnsafeArgumentsAreNotRendered: arguments that are one text tagged !unsafe reach the
// module and the action as written, in every form of a task.
func TestUnsafeArgumentsAreNotRendered(t *testing.T) {
	var mu sync.Mutex // guards sent
	var sent []string
	s := &scripted{answer: func(_ context.Context, _ string, task *wire.Task) (*value.Dict, error) {
		mu.Lock()
		defer mu.Unlock()
		raw, _ := task.Args.Str("_raw_params")
		sent = append(sent, task.Module+" "+raw)
		return value.DictOf("changed", false, "rc", int64(0)), nil
	}}
	_, out, err := run(t.Context(), t, "a\n", `- hosts: a
  gather_facts: false
  vars: {x: rendered}
  tasks:
    - shell: !unsafe "echo '{{.Names}}'"
    - command: !unsafe "echo {{ x }}"
    - action: !unsafe "command echo {{ x }}"
    - local_action: !unsafe "command echo {{ x }}"
    - command: "echo {{ x }}"
    - debug: !unsafe "msg={{ x }}"
    - set_fact: !unsafe "made='{{.No}}'"
    - debug: {msg: "{{ made }}"}
    - action: {module: debug, args: !unsafe "msg={{ x }}"}
    - debug: "msg={{ x }}"
`, s)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{`    "msg": "{{ x }}"`, `    "msg": "{{.No}}"`, `    "msg": "{{ x }}"`, `    "msg": "rendered"`}
	if got := lines(out, `    "msg"`); !slices.Equal(got, want) {
		t.Errorf("shown\n%q\nwant\n%q\n%s", got, want, out)
	}
	const command = "ansible.legacy.command echo "
	want = []string{command + "'{{.Names}}'", command + "{{ x }}", command + "{{ x }}", command + "{{ x }}", command + "rendered"}
	if !slices.Equal(sent, want) {
		t.Errorf("sent\n%q\nwant\n%q", sent, want)
	}
}
