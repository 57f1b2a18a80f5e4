// Package pageflows uses the server's pages as a person does, and compares what they say with the
// state of real hosts.
package pageflows

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// site is a server whose project infra has the job site.
type site struct {
	url   string
	admin *harness.ServerClient
}

// newSite starts the server. jobKeys are more keys of the job, and settings are more lines of
// server.yml.
func newSite(l *harness.Lab, playbook, jobKeys, settings string) *site {
	t := l.T
	t.Helper()
	inventory, err := os.ReadFile(l.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	l.File("project/hosts", string(inventory))
	l.File("project/site.yml", playbook)
	project := filepath.Dir(l.File("project/volant.yml", "jobs: {site: {playbook: site.yml, inventory: hosts, "+jobKeys+"}}\n"))

	config := l.File("server/server.yml", fmt.Sprintf("listen: 127.0.0.1:0\nprojects: {infra: {path: %q}}\n%s", project, settings))
	cmd := harness.ServerCommand(filepath.Dir(config))
	cmd.Env = append(harness.ServerEnviron(t.TempDir()), harness.RemoteTmp)
	server := harness.StartServer(t, cmd)
	return &site{url: server.URL, admin: harness.ServerLogin(t, &http.Client{}, server.URL+server.FirstLink(), "ana")}
}

// job opens the page of the job.
func (s *site) job(user *harness.ServerClient) *harness.Tab {
	return user.Open(s.url + "/jobs/infra/site").Await("site.yml")
}

// host opens the page of a host.
func (s *site) host(name string) *harness.Tab { return s.admin.Open(s.url + "/hosts/" + name) }
