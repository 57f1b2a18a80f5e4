package jobs

import (
	"slices"
	"strings"
	"testing"
)

// TestAdhocSectionIsReadWithDefaults reads who may run ad hoc commands, together with the defaults of all jobs.
func TestAdhocSectionIsReadWithDefaults(t *testing.T) {
	f, mistakes, err := Read(project(t, "defaults: {inventory: hosts, ssh_key: deploy, playbook: site.yml}\nadhoc: {groups: ops, limit: web, modules: [my.own.module]}\n"))
	if err != nil || len(mistakes) > 0 || len(f.Jobs) != 1 {
		t.Fatalf("%v, %v, %+v", err, mistakes, f)
	}
	j := f.Jobs[0]
	if j.Name != AdhocName || j.SSHKey != "deploy" || j.Limit != "web" || len(j.Inventory) != 1 || len(j.Playbook) != 0 || !slices.Equal(j.Adhoc.Groups, []string{"ops"}) {
		t.Errorf("the job is %+v, %+v", j, j.Adhoc)
	}
	for module, want := range map[string]bool{"command": true, "ansible.builtin.shell": true, "my.own.module": true, "copy": false, "debug": false, "other.own.shell": false, "ansible.builtin.template": false} {
		if got := j.Adhoc.May(module); got != want {
			t.Errorf("commands may have %s: %v", module, got)
		}
	}
	if f, mistakes, err := Read(project(t, "adhoc:\n")); err != nil || len(mistakes) > 0 || len(f.Jobs) != 1 || f.Jobs[0].Adhoc == nil {
		t.Errorf("without anything: %v, %v, %+v", err, mistakes, f)
	}
}

// TestRequirementsFilesAreFound: requirements are the files that are named, or that have a conventional name.
func TestRequirementsFilesAreFound(t *testing.T) {
	for text, want := range map[string]string{
		"jobs: {site: {playbook: site.yml}}\nrequirements: [hosts]\n": "hosts",
		"jobs: {site: {playbook: site.yml}}\nrequirements: []\n":      "",
		"jobs: {site: {playbook: site.yml}}\n":                        "",
	} {
		f, mistakes, err := Read(project(t, text))
		if err != nil || len(mistakes) > 0 || strings.Join(f.Requirements, " ") != want {
			t.Errorf("%s: %v, %v, %v", text, err, mistakes, f.Requirements)
		}
	}
	for text, want := range map[string]string{
		"jobs: {site: {playbook: site.yml}}\nrequirements: [gone.yml]\n":    "volant.yml:2:16: The requirements file gone.yml does not exist.",
		"adhoc: {playbook: site.yml}\n":                                     "volant.yml:1:9: Unknown key adhoc.playbook",
		"adhoc: {}\njobs: {adhoc: {playbook: site.yml}}\n":                  "The job name adhoc is reserved",
		"adhoc: {inventory: gone}\n":                                        "The inventory gone of the job adhoc does not exist.",
		"jobs: {site: {playbook: site.yml}}\nrequirements: [/etc/passwd]\n": "is outside the project",
	} {
		_, mistakes, err := Read(project(t, text))
		if err != nil || len(mistakes) != 1 || !strings.Contains(Line(mistakes[0]), want) {
			t.Errorf("%s: %v, %v; want %q", text, err, mistakes, want)
		}
	}
}
