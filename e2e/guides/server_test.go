package guides

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

var shopHosts = []string{"web1", "web2", "web3"}

// TestServerGuides follows a new user from the first start of a server to its restore. Each page continues with
// what the earlier ones have left.
func TestServerGuides(t *testing.T) {
	testneed.SystemTier(t)
	t.Parallel()
	s := newSite(t, newShop(t, "process", shopHosts...))
	for i, host := range shopHosts {
		s.alias("/srv/shop", s.hostHome(i))
		s.alias("ssh "+host, fmt.Sprintf("ssh -F %s h%d", filepath.Join(s.lab.Dir, "ssh_config"), i+1))
	}
	s.alias("/srv/shop", "$HOME") // the hosts share a file system, and plans group them only if their paths are equal
	s.followJobs()
	s.followAPI()
	s.followProjects()
	s.vary(`pid \d+`)
	s.open("upgrade.md").rest()
	s.followDrift()
	s.followAccess()
	s.followApprovals()
	s.followRecovery()
}

func (s *site) hostHome(i int) string {
	return filepath.Join(s.lab.Dir, "hosts", fmt.Sprint("h", i+1), "home")
}

func (s *site) followJobs() {
	chat := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.t.Cleanup(chat.Close)
	s.write("~/slack-url", chat.URL+"\n")
	s.must("install -D -m 600 " + filepath.Join(s.lab.Dir, "keys", "id") + " ~/.ssh/deploy")

	p := s.open("jobs.md")
	p.after("jobs/shop/site", "site.yml", "volant playbook")
	p.after("jobs/shop/deploy", "deploy.yml", "volant playbook")
	p.after("jobs/shop/release", "steps", "volant playbook")
	p.after("jobs/shop/adhoc", "adhoc", "volant adhoc")
	p.after("jobs/shop/site", "Europe/Berlin", "volant jobs")
	p.through("volant notifications test", 0)
	p.after("notifications", `"status":"sent"`, "volant notifications")
	p.rest()
}

func (s *site) followAPI() {
	s.write("~/password", harness.ServerPassword)
	p := s.open("api.md")
	p.through("api jobs/shop/deploy/launch", 22) // curl's code for an HTTP error
	p.rest()
	s.await("queue", `"items":\[\]`)
}

func (s *site) followProjects() {
	s.createRepository()
	s.must("cp ~/.ssh/deploy ~/.ssh/shop-git")
	s.write("~/sudo-password", "correct horse\n")
	s.open("projects.md").rest()
}

func (s *site) followDrift() {
	// Agents watch only absolute paths.
	home := filepath.Join(s.lab.Dir, "hosts", "h{{ inventory_hostname[-1] }}", "home")
	s.must(`sed -i 's|$HOME|` + home + `|' site.yml`)
	s.alias("grace: 10m", "grace: 0s")
	p := s.open("drift.md")
	p.after("hosts/web2/watches", `"watched_count":1`, "ssh web2")
	p.after("findings", `"status":"drifted"`, "volant findings")
	p.after("requests?requested_by=remediation&status=finished", `Check after request[^\n]*"run_status":"succeeded"`, "volant requests")
	p.rest()
}

func (s *site) followAccess() {
	s.invite("ben", "operator")
	s.invite("cem", "member")
	p := s.open("access.md")
	p.until("volant jobs")
	s.await("jobs/shop/deploy", "deploy.yml")
	s.as("cem", func() { p.through("volant jobs", 0) })
	p.rest()
}

func (s *site) followApprovals() {
	p := s.open("approvals.md")
	p.awaitingApproval("volant playbook", func() {
		s.as("ben", func() { p.through("volant requests approve", 0, "[y/N]", "y\n") })
	})
	p.rest()
}

func (s *site) followRecovery() {
	s.alias("/srv/volant", filepath.Join(s.t.TempDir(), "volant"))
	p := s.open("recovery.md")
	p.until("volant serve restore")
	s.stop()
	s.check(os.Rename(s.dataDir, s.dataDir+".lost"))
	p.through("volant serve restore", 0)
	p.ranElsewhere("volant serve", func(command string) string {
		s.start(command)
		return s.serverOutput()
	})
	p.through("volant serve confirm-users", 0)
	p.after("jobs/shop/site", "site.yml", "volant playbook")
	s.await("queue", `"items":\[\]`)
	s.stop()
	s.vary(`\d+ of \d+ runs`)
	p.rest()
}
