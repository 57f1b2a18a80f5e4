package strategy_test

import (
	"strings"
	"testing"
)

func TestFailedTaskHasRenderedArguments(t *testing.T) {
	_, out, err := run(t.Context(), t, "a x=host\n", play+`
    - block:
        - fail: {msg: "{{ y }}"}
          vars: {y: local}
      rescue:
        - debug: {msg: "{{ ansible_failed_task.args.msg }}"}
    - block:
        - fail: {msg: "{{ x }}"}
          loop: [1]
      rescue:
        - debug: {msg: "{{ ansible_failed_task.args.msg }}"}
    - block:
        - name: undefined
          fail: {msg: "{{ missing }}"}
      rescue:
        - debug: {msg: "{{ ansible_failed_task.name }} {{ ansible_failed_task.args.msg | default('default') }}"}
`, &scripted{answer: good})
	wantMessages(t, out, err, "local", "host", "undefined default")
}

func TestInvalidRoleOptionCanBeRescued(t *testing.T) {
	for _, option := range []string{"rescuable", "public", "allow_duplicates", "rolespec_validate"} {
		_, out, err := run(t.Context(), t, "a\n", play+`
    - block:
        - include_role: {name: missing, `+option+`: maybe}
      rescue:
        - debug: {msg: "{{ ansible_failed_result.msg }}"}
`, &scripted{answer: good})
		wantMessages(t, out, err, "Task failed: Error processing keyword '"+option+"': The value 'maybe' could not be converted to 'bool'.")
	}
}

func TestTemplateInStaticKeywordWarns(t *testing.T) {
	_, out, err := run(t.Context(), t, "a\n", play+`
    - debug:
      register: {a: "'{{ x }}'"}
      changed_when: true
      notify: h
    - debug:
      collections: ["{{ x }}"]
  handlers:
    - {name: h, debug: {}, listen: "{{ x }}"}
`, &scripted{answer: good})
	for _, want := range []string{
		`"register" is not templatable, but we found: {'a': "'{{ x }}'"}, it will not be templated and will be used "as is".`,
		`"collections" is not templatable, but we found: ['{{ x }}', 'ansible.legacy'], it`,
		`"listen" is not templatable, but we found: ['{{ x }}'], it`,
	} {
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("want the warning %s, got error %v and:\n%s", want, err, out)
		}
	}
}
