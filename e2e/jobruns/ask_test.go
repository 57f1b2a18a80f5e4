package jobruns_test

import (
	"html"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestRunAfterQueryHasOnlyTheMatchingHosts(t *testing.T) {
	f := bareFixture(t)
	for name, text := range map[string]string{
		"volant.yml": "jobs: {site: {playbook: site.yml, inventory: hosts}}",
		"site.yml":   "- {hosts: all, gather_facts: false, tasks: [debug: {}]}",
		// The host db has the name of a group, and web* is a pattern. Only they and app can answer.
		"hosts": "db ansible_connection=local\nweb* ansible_connection=local\napp ansible_connection=local\n[db]\nweb1 ansible_connection=missing\n",
	} {
		write(t, filepath.Join(f.project, name), text)
	}
	f.start()
	defer f.stop()
	hidden := func(body, action string) url.Values {
		t.Helper()
		_, form, found := strings.Cut(body, `method="post" action="`+action+`"`)
		if !found {
			t.Fatalf("want a form for %s:\n%s", action, body)
		}
		form, _, _ = strings.Cut(form, "</form>")
		values := url.Values{}
		for _, m := range regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`).FindAllStringSubmatch(form, -1) {
			values.Add(m[1], html.UnescapeString(m[2]))
		}
		return values
	}
	_, body := f.post("ana", "/ask", url.Values{"job": {"infra/site"}, "question": {"file /"}})
	_, body = f.post("ana", "/jobs", hidden(body, "/jobs"))
	form := hidden(body, "/jobs/infra/site/hosts")
	form.Set("what", "run")
	at, _ := f.post("ana", "/jobs/infra/site/hosts", form)
	text := f.recap(at)
	if strings.Count(text, ": ok=1") != 3 || strings.Contains(text, "web1") {
		t.Errorf("want a run on app, db and web* only:\n%s", text)
	}
}
