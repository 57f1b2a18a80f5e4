package playbookcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/jobenv"
)

func TestPartialRunStopsAtRunOnceOnlyIfThePlayHasOtherHosts(t *testing.T) {
	for name, c := range map[string]struct {
		limit, jobLimit string
		stops           bool
	}{
		"some hosts of the play":        {limit: "web2", stops: true},
		"some hosts of the job's limit": {limit: "web2", jobLimit: "web1,web2", stops: true},
		"all hosts of the play":         {limit: "web"},
		"all hosts of the job's limit":  {limit: "web2", jobLimit: "web2"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newServerProject(t, map[string]string{
				"hosts":    "db\n[web]\nweb[1:3]\n[all:vars]\nansible_connection=local\n",
				"site.yml": "- hosts: web\n  gather_facts: false\n  tasks: [{command: 'touch {{ playbook_dir }}/migrated', run_once: true}]\n",
			})
			p.env[jobenv.Partial], p.env[jobenv.JobLimit] = string(jobenv.PartialRepair), c.jobLimit
			output, err := p.try("playbook", "-i", "hosts", "site.yml", "--limit", c.limit)

			_, missing := os.Stat(filepath.Join(p.dir, "migrated"))
			if (err != nil) != c.stops || (missing != nil) != c.stops {
				t.Errorf("expected the run to stop: %t, got %v and %v:\n%s", c.stops, err, missing, output)
			}
			if c.stops && !strings.Contains(output+err.Error(), "remediate.skip_tags") {
				t.Errorf("expected the remedy, got %v:\n%s", err, output)
			}
		})
	}
}
