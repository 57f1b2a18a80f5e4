package plans

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The command makes the converged task report a change at apply.
func TestStatusOfAConvergedTaskIsUnknownWhereverItIsRead(t *testing.T) {
	t.Parallel()
	for name, task := range map[string]string{
		"template":              `template: {src: status.j2, dest: "{{ dir }}/status"}`,
		"included template":     `template: {src: outer.j2, dest: "{{ dir }}/status"}`,
		"variable in arguments": `copy: {content: "{{ rewritten }}\n", dest: "{{ dir }}/status"}`,
		"variable in when":      `copy: {content: "True\n", dest: "{{ dir }}/status"}, when: rewritten`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := localSite(t)
			s.File("status.j2", "{{ conf.changed }}\n")
			s.File("outer.j2", "{% include 'status.j2' %}\n")
			s.File("site.yml", `
- hosts: h1
  vars: {rewritten: "{{ conf is changed }}"}
  tasks:
  - script: edit.sh
  - {copy: {content: "old\n", dest: "{{ dir }}/conf"}, register: conf}
  - {`+task+`}
`)
			s.File("edit.sh", "#!/bin/sh\necho edited > "+s.root+"/h1/conf\n")
			s.volant("plan site.yml --out site.plan", 0)
			s.volant("apply site.plan", 0)
			status, err := os.ReadFile(filepath.Join(s.root, "h1/status"))
			if strings.TrimSpace(string(status)) != "True" {
				t.Errorf("expected the status True, got %q, %v", status, err)
			}
		})
	}
}
