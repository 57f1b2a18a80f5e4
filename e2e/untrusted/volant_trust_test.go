package untrusted

import (
	"strings"
	"testing"

	"volant/e2e/hostile"
)

// TestTrustedByTheTask: a refusal names the variable with a host's text, its origin, and how to
// allow it. The operator then allows it for one task.
func TestTrustedByTheTask(t *testing.T) {
	var named string
	l, agents := newEvil(t, func(tk *hostile.Talk) error {
		for _, f := range tk.Task.Files {
			if _, _, err := tk.Want(f.Hash); err != nil {
				return err
			}
		}
		return tk.Result("changed", false, "rc", 0, "stdout", named, "dest", "/x", "checksum", "1")
	})
	named = l.File("report.txt", "CONTENT\n")
	const read = `
  - command: id
    register: answer
  - name: read it
    debug: {msg: "{{ lookup('file', answer.stdout) }}"}
`
	out, code := l.playbook("- hosts: all\n  tasks:" + read)
	l.Want(out, code, 2, named, "named by a managed host", `The variable 'answer' (registered by the task 'command' at `+l.Home+`/site.yml:3`,
		"add `volant_trust: [answer]` to the vars of this task")
	for _, allowed := range []string{"[answer]", "answer", "[other, answer]"} {
		out, code = l.playbook("- hosts: all\n  tasks:" + read + "    vars: {volant_trust: " + allowed + "}\n")
		l.Want(out, code, 0, `"msg": "CONTENT"`)
	}
	out, code = l.playbook("- hosts: all\n  tasks:" + read + "    ignore_errors: true\n" +
		"  - {copy: {src: \"{{ answer.stdout }}\", dest: /x}, vars: {volant_trust: [answer]}}\n")
	l.Want(out, code, 0, "failed=0", "ignored=1")
	if sent := agents[0].Blobs(); len(sent) != 1 || string(sent[0]) != "CONTENT\n" {
		t.Errorf("sent: %q", sent)
	}
	for _, elsewhere := range []string{
		"- hosts: all\n  vars: {volant_trust: [answer]}\n  tasks:" + read,
		"- hosts: all\n  tasks:" + read + "    vars: {volant_trust: [other]}\n",
		"- hosts: all\n  tasks:" + read + "    vars: {volant_trust: \"{{ [answer.stdout, 'answer'] }}\"}\n",
		"- hosts: all\n  tasks:" + strings.Replace(read, "  - name", "  - set_fact: {volant_trust: [answer]}\n  - name", 1),
	} {
		out, code = l.playbook(elsewhere)
		l.Want(out, code, 2, "named by a managed host")
	}
}
