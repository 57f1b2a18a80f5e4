package ui_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
)

func TestFiltersAcceptInvalidUTF8(t *testing.T) {
	s := newSite(t)
	id := s.add(sample.Run{Hosts: []string{"web1"}, Tasks: failOn("web1")})
	s.expect("/runs/"+id+"/log?q=%ff", "Nothing matches")
	for _, path := range []string{"/runs/" + id + "/log?host=%ff&at=%ff", "/runs?text=%ff", "/hosts?text=%ff", "/search?q=%ff"} {
		s.get(path, http.StatusOK)
	}
}

func TestRemediationSelectsHostsByName(t *testing.T) {
	for _, name := range []string{"!db1", "db*", "db1,db2"} {
		s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
		s.add(sample.Run{Job: "infra/site", Check: true, Hosts: []string{"db1", "db2", name}, Tasks: []sample.Task{{Name: "Configure", On: func(host string) sample.Outcome {
			if host == name {
				return sample.Outcome{Is: record.Changed}
			}
			return sample.Outcome{}
		}}}})
		links := s.rows("/", `href="([^"]*/remediate\?[^"]*)"`)
		if len(links) == 0 {
			t.Fatalf("want a link that remediates %q, got none", name)
		}
		s.expectRows(`name="selected" value="([^"]*)"`, map[string]string{links[0]: url.QueryEscape(name)})
		if page := s.expect(links[0], `action="/jobs/infra/site/remediate"`); strings.Contains(page, `name="limit"`) {
			t.Errorf("the form for %q has a limit, want only the selection", name)
		}
	}
}
