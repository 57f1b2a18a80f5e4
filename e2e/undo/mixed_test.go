package undo

import (
	"regexp"
	"strings"
	"testing"

	"volant/controller/report/record"
)

const mixedPlay = `
- hosts: all
  vars: {db_password: tiny}
  tasks:
    - {name: Silent, shell: "echo {{ db_password }} >OUTSIDE/silent", changed_when: false, when: inventory_hostname == 'h2'}
    - {name: Edit, lineinfile: {path: "{{ dir }}/conf", regexp: ^port, line: port 2}, register: edit}
    - {name: Read, command: "cat {{ dir }}/conf", when: edit is changed}
    - when: edit is changed and inventory_hostname == 'h2'
      block:
        - {name: Migrate, shell: "TOKEN=literal touch OUTSIDE/{{ item }}", loop: [one, two]}
        - {name: Private, command: touch OUTSIDE/private-name, no_log: true}
`

func TestMixedHostsNeedConsent(t *testing.T) {
	t.Parallel()
	l, root := trackedLab(t, "2")
	outside := t.TempDir()
	wantPorts := func(h1, h2 string) {
		t.Helper()
		wantFile(t, root+"/h1/conf", "port "+h1+"\n")
		wantFile(t, root+"/h2/conf", "port "+h2+"\n")
	}
	putFile(t, root+"/h1/conf", "port 1\n")
	putFile(t, root+"/h2/conf", "port 1\n")
	play := strings.ReplaceAll(mixedPlay, "OUTSIDE", outside)
	wantVolant(l, "undo last --allow-mixed h1", 2, "requires --exact")
	run := applyPlay(l, play)

	out := wantVolant(l, "undo --check "+run, 2, "EXACT (1 host)", "would be undone: h1", "MIXED (1 host)", "A rollback may be",
		"program [task: Silent]", "touch "+outside+"/one`", "touch "+outside+"/two`", "[task: Private]")
	out += wantVolant(l, "runs events --format record last", 0)
	if found := regexp.MustCompile(`tiny|literal|private-name|To reverse`).FindString(out); found != "" {
		t.Errorf("expected no %q in a preview and its record:\n%s", found, out)
	}

	const exactQuestion, mixedQuestion = "without the mixed ones? [y/N] ", "never existed? [y/N] "
	typed(l, "exec volant undo "+run, 1, exactQuestion, "\n")
	wantPorts("2", "2")
	out = typed(l, "exec volant undo "+run, 2, exactQuestion, "y\n", mixedQuestion, "\n")
	l.Want(out, 0, 0, "may depend on", "Hosts: 1 undone, 1 left alone.", "To reverse this undo: volant undo ")
	wantPorts("1", "2")
	if list := wantVolant(l, "runs", 0, "  partly undone", "would be partly undone"); strings.Contains(list, "failed") {
		t.Errorf("expected no failed run:\n%s", list)
	}
	wantVolant(l, "runs --json", 0, `"outcome": "some failed"`, `"undo_result": "partly_undone"`)

	reverse := printed(l, out, "To reverse this undo")
	wantVolant(l, reverse+" --json", 0, `"reverse_command": "volant undo `, `"exact": true`)
	wantPorts("2", "2")
	wantVolant(l, "undo "+applyPlay(l, play), 0, "changed nothing")

	putFile(t, root+"/h1/conf", "port 3\n")
	for host, result := range undoResults(l, 2, run, "--exact") {
		if result.State != record.HostLeftAlone {
			t.Errorf("expected %s to be left alone, got %+v", host, result)
		}
	}
	wantPorts("3", "2")

	// No answer overrides the edit on h1.
	typed(l, "exec volant undo "+run, 1, mixedQuestion, "\n")
	wantPorts("3", "2")
	typed(l, "exec volant undo "+run, 2, mixedQuestion, "y\n")
	wantPorts("3", "1")
}
