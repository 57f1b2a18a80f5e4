package jobruns_test

import (
	"net/url"
	"testing"

	"volant/controller/server/setup/settings"
)

func TestHostIsUnknownIfItsFirstTaskIsCanceled(t *testing.T) {
	t.Parallel()
	f, dir := bareFixture(t), t.TempDir()
	play := func(task string) string { return "[{hosts: all, gather_facts: false, tasks: [" + task + "]}]" }
	writeTree(t, dir, map[string]string{
		"volant.yml": "jobs: {site: {playbook: site.yml, inventory: hosts}}",
		"hosts":      "h1 ansible_connection=local\n",
		"site.yml":   play("{debug: {}}"),
	})
	f.with = func(s *settings.Settings) { s.Projects = map[string]settings.Project{"infra": {Path: dir}} }
	f.start()
	t.Cleanup(func() { f.stop() })
	f.says("/jobs", "/jobs/infra/site")
	at, _ := f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	f.recap(at)
	f.says("/api/v2/hosts/h1", `"status":"in_sync"`)

	writeTree(t, dir, map[string]string{"site.yml": play("{name: Take a while, command: sleep 30}")})
	at, _ = f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	f.during(at, "Take a while")
	f.post("ana", at+"/cancel", nil)
	f.says("/api/v2/hosts/h1", `"status":"unknown"`)
	f.says("/hosts/h1", "The run ended before")
}
