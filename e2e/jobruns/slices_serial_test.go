package jobruns_test

import (
	"fmt"
	"path/filepath"
	"testing"
)

func TestResumeRunsTheHostsThatSerialLeftOut(t *testing.T) {
	s := newStagesSite(t, map[string]string{
		"volant.yml": "jobs:\n  site: {inventory: hosts, playbook: site.yml, slices: 2}\n",
		"site.yml": `- hosts: all
  gather_facts: false
  serial: 1
  tasks:
    - assert: {that: "inventory_hostname != 'h1' or 'WORK/fixed' is exists"}
    - shell: echo {{ inventory_hostname }} >> WORK/log
`,
	})
	id := s.launch("site", "{}")
	s.reaches(id, "failed")
	s.expectLog("h2")
	s.putFile(filepath.Join(s.work, "fixed"), "")
	s.api("ana", fmt.Sprint("/pipelines/", id, "/resume"), "{}", nil)
	s.reaches(id, "succeeded")
	s.expectLog("h1", "h3")
}
