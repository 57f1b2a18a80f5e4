package importer

import (
	"strings"
	"testing"
)

func TestGitUserOfAWXCredential(t *testing.T) {
	for inputs, want := range map[string]bool{
		`"username": "deploy-7", "password": "$encrypted$"`:                                true,
		`"username": "deploy-7"`:                                                           false,
		`"username": "deploy-7` + strings.Repeat("x", 32) + `", "password": "$encrypted$"`: false,
	} {
		r := convert(t, `{"credentials": [{"name": "git", "inputs": {`+inputs+`}}],
			"projects": [{"name": "p", "scm_type": "git", "scm_url": "https://git.example.com/p.git", "credential": {"name": "git"}}],
			"job_templates": [{"name": "site", "playbook": "site.yml", "project": {"name": "p"}}]}`)
		if got := strings.Contains(string(r.Server), "username: deploy-7"); got != want {
			t.Errorf("%s: expected a user name: %v, got\n%s", inputs, want, all(r))
		}
	}
}
