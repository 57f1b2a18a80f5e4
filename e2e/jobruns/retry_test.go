package jobruns_test

import (
	"net/url"
	"testing"
)

// TestKilledRunIsRetried: a single server runs a job with retry again when its process was killed.
func TestKilledRunIsRetried(t *testing.T) {
	f := newFixture(t)
	f.write(map[string]string{
		"volant.yml": "jobs: {site: {playbook: dies.yml, inventory: hosts, retry: true}}\n",
		"dies.yml":   "- hosts: localhost\n  gather_facts: false\n  tasks:\n    - shell: test -e once || { touch once; kill -9 $PPID; }\n",
	})
	first, _ := f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	f.until(first, "interrupted")
	f.until("/requests/2", "1 changed")
}
