package jobruns_test

import (
	"fmt"
	"path/filepath"
	"testing"
)

// With two slices, h2 would be changed although the first batch has failed.
func TestSerialHoldsAcrossASlicedJob(t *testing.T) { testSerialHolds(t, "slices: 2") }

func TestSerialHoldsAcrossSlicesBySize(t *testing.T) {
	t.Parallel()
	testSerialHolds(t, "slice_size: 1")
}

func testSerialHolds(t *testing.T, key string) {
	s := newStagesSite(t, map[string]string{
		"volant.yml": "jobs:\n  site: {inventory: hosts, playbook: site.yml, " + key + "}\n",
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
	s.expectLog()
	s.putFile(filepath.Join(s.work, "fixed"), "")
	s.api("ana", fmt.Sprint("/pipelines/", id, "/resume"), "{}", nil)
	s.reaches(id, "succeeded")
	s.expectLog("h1", "h2", "h3")
}

func TestSliceRefusesToReadWhatOtherSlicesProduce(t *testing.T) {
	t.Parallel()
	s := newStagesSite(t, map[string]string{
		"volant.yml": "defaults: {inventory: hosts, playbook: site.yml}\njobs: {sliced: {slices: 2}, plain: {slices: 2, playbook: plain.yml}}\n",
		"site.yml": `- hosts: all
  gather_facts: false
  tasks:
    - set_fact: {weight: 1}
    - shell: echo {{ groups.all | map('extract', hostvars) | map(attribute='weight', default=0) | sum }} >> WORK/log
`,
		"plain.yml": `- hosts: all
  gather_facts: false
  tasks:
    - shell: echo {{ groups.all | map('extract', hostvars, 'inventory_hostname') | length }} >> WORK/log
`,
	})
	s.reaches(s.launch("sliced", "{}"), "failed")
	s.expectLog()
	s.reaches(s.launch("plain", "{}"), "succeeded")
	s.expectLog("3", "3", "3")
}
