package browser

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/klauspost/compress/zstd"

	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/ldaptest"
	"volant/internal/testkit/testwait"
)

const (
	cloudToken   = "granite-teapot-41"
	teamPassword = "four green kettles"
)

const cloudPlugin = `import json
import urllib.request

from ansible.plugins.inventory import BaseInventoryPlugin

DOCUMENTATION = """
name: cloud
short_description: Hosts from an HTTP API
options:
  plugin: {description: The name of this plugin, required: true}
  url: {description: The address of the API, required: true}
  token: {description: The credentials, required: true, env: [{name: CLOUD_LOGIN}]}
"""


class InventoryModule(BaseInventoryPlugin):
    NAME = "cloud"

    def parse(self, inventory, loader, path, cache=True):
        super().parse(inventory, loader, path, cache)
        self._read_config_data(path)
        request = urllib.request.Request(self.get_option("url"), headers={"Authorization": "Bearer " + self.get_option("token")})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            for name in json.load(response):
                inventory.add_host(name)
                inventory.set_variable(name, "ansible_connection", "local")
`

const shopJobs = `defaults: {playbook: checkout.yml, inventory: cloud.yml}
jobs:
  rollout: {approve: shop-team, prompts: {version: {required: true}}, env: {CLOUD_LOGIN: {secret: cloud}}}
  expired: {env: {CLOUD_LOGIN: outdated, ANSIBLE_INVENTORY_UNPARSED_FAILED: true}}
`

const shopPlaybook = `- hosts: all
  gather_facts: false
  tasks:
    - {name: Open the till, command: "echo {{ version }} with {{ lookup('env', 'CLOUD_LOGIN') }}", register: out}
    - debug: {msg: "installed {{ out.stdout }}"}
`

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// serveTeams starts a server with the projects shop, of ana and ben, and bank, of cy.
func serveTeams(t *testing.T) (s *Site, dir, commit string) {
	t.Helper()
	program, directory := browserProgram(t), ldaptest.Start(t)
	directory.AddGroup("sellers", directory.AddUser("ana", teamPassword), directory.AddUser("ben", teamPassword))
	directory.AddGroup("bankers", directory.AddUser("cy", teamPassword))
	cloud := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+cloudToken {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		_, _ = w.Write([]byte(`["till-north", "till-south"]`)) // the run shows a failure
	}))
	t.Cleanup(cloud.Close)
	shop, bank := gittest.New(t), gittest.New(t)
	writeFiles(t, shop.Dir, map[string]string{
		"inventory_plugins/cloud.py": cloudPlugin, "cloud.yml": "plugin: cloud\nurl: " + cloud.URL + "\n", "checkout.yml": shopPlaybook,
	})
	shop.Git("add", ".")
	commit = shop.Commit(shopJobs)
	bank.Commit("jobs: {ledger: {playbook: site.yml}}")

	dir, secrets, c := t.TempDir(), t.TempDir(), directory.Config()
	writeFiles(t, secrets, map[string]string{"cloud": cloudToken + "\n"})
	writeFiles(t, dir, map[string]string{"server.yml": fmt.Sprintf(`
ldap: {url: %q, ca_file: %q, bind_dn: %q, bind_password_file: %q, user_base: %q}
teams: {shop-team: {ldap: [sellers]}, bank-team: {ldap: [bankers]}}
secrets: {cloud: {file: %q, projects: [shop]}}
projects:
  shop: {git: %q, trusted: true, access: {run: [shop-team], approve: [shop-team]}}
  bank: {git: %q, trusted: true, access: {run: [bank-team], approve: [bank-team]}}
`, c.URLs[0], c.CAFile, c.BindDN, c.PasswordFile, c.UserBase, filepath.Join(secrets, "cloud"), shop.Dir, bank.Dir)})
	cmd := harness.ServerCommand(dir, "--listen", "127.0.0.1:0")
	cmd.Env = harness.ServerEnviron(t.TempDir())
	server := harness.StartServer(t, cmd)
	t.Cleanup(func() {
		if strings.Contains(server.Log(), cloudToken) {
			t.Error("expected no secret in the server's log")
		}
	})
	s = &Site{t: t, address: server.URL}
	s.browse(program)
	return s, dir, commit
}

func (s *Site) evaluate(script string) string {
	s.t.Helper()
	text, err := chromedp.Run(s.Ctx, chromedp.Evaluate[string](script))
	if err != nil {
		s.t.Fatal(err)
	}
	return text
}

func (s *Site) logInAs(name string) {
	s.t.Helper()
	s.Open("/login")
	s.do(chromedp.SendKeys("input[name=name]", name), chromedp.SetValue("input[name=password]", teamPassword), chromedp.Submit("input[name=password]"))
	s.says("/\n")
}

func (s *Site) logOut() {
	s.t.Helper()
	s.Open("/account")
	s.click("Log out")
	s.says("/login")
}

// lacks expects the source of some pages to have none of the texts.
func (s *Site) lacks(paths []string, texts ...string) {
	s.t.Helper()
	for _, path := range paths {
		s.Open(path)
		page := s.evaluate("document.documentElement.outerHTML")
		for _, text := range texts {
			if strings.Contains(page, text) {
				s.t.Errorf("expected %s not to have %q:\n%s", path, text, page)
			}
		}
	}
}

// expectNoSecret searches the files of a directory, and the content of its compressed records.
func expectNoSecret(t *testing.T, dir string) {
	t.Helper()
	decoder, err := zstd.NewReader(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer decoder.Close()
	recorded := false
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		if err == nil && strings.HasSuffix(path, ".zst") {
			data, err = decoder.DecodeAll(data, nil)
			recorded = recorded || bytes.Contains(data, []byte("Open the till"))
		}
		if bytes.Contains(data, []byte(cloudToken)) {
			t.Errorf("expected no secret in %s", path)
		}
		return err
	})
	if err != nil || !recorded {
		t.Errorf("expected to search the record of the run: %v", err)
	}
}

// TestTwoTeams goes from an LDAP login to an approved run whose inventory plugin needs a secret.
func TestTwoTeams(t *testing.T) {
	harness.SystemTier(t)
	if os.Getenv("VOLANT_BIN") == "" {
		t.Skip("VOLANT_BIN names no directory with volant")
	}
	if os.Getenv("VOLANT_ANSIBLE_CORE") == "" {
		t.Skip("VOLANT_ANSIBLE_CORE names no ansible-core (make reference)")
	}
	s, dir, commit := serveTeams(t)
	lists := []string{"/", "/jobs", "/runs", "/hosts", "/api/v2/runs", "/api/v2/requests"}
	s.logInAs("ana")
	s.lacks(lists, "/bank", "ledger")
	s.reloadUntil("/jobs", "rollout")
	s.follow("rollout", "rollout")
	s.do(chromedp.SendKeys(`input[name="prompt.version"]`, "release-1.2.3"), chromedp.Click("button[name=what][value=run]"))
	s.says("/requests/")
	s.says("release-1.2.3")
	request := s.evaluate("location.pathname")
	s.lacks([]string{request}, request+"/approve", cloudToken)
	s.logOut()

	s.logInAs("ben")
	s.reloadUntil(request, "till-north")
	for _, text := range []string{"till-south", commit, "release-1.2.3"} {
		s.says(text)
	}
	s.lacks([]string{request}, cloudToken)
	s.click("Approve")
	s.says("2 hosts changed")
	s.says("approved by ben")
	run := s.evaluate("location.pathname")
	s.reloadUntil(run+"/text", "failed=0")
	s.says("installed release-1.2.3 with ********")
	s.reloadUntil("/hosts", "till-north")
	own := []string{request, run, run + "/text", "/api/v2" + run, "/api/v2" + request, "/jobs/shop/rollout", "/hosts/till-north"}
	s.lacks(append(own, lists...), cloudToken)

	s.Open("/jobs/shop/expired")
	s.do(chromedp.Click("button[name=what][value=run]"))
	s.says("HTTP Error 401")
	s.logOut()

	s.logInAs("cy")
	s.reloadUntil("/jobs", "ledger")
	s.lacks(append(lists, "/search?q=.yml"), "shop", "rollout", "till-", "release-1.2.3", commit[:7])
	for _, path := range own {
		s.Open(path)
		if status := s.evaluate(`String(performance.getEntriesByType("navigation")[0].responseStatus)`); status != "404" {
			t.Errorf("expected 404 for %s, got %s", path, status)
		}
	}
	expectNoSecret(t, dir)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.problems {
		t.Error(p)
	}
}

// reloadUntil opens a page until it has a text.
func (s *Site) reloadUntil(path, text string) {
	s.t.Helper()
	testwait.Poll(testwait.Timeout, func() bool {
		s.Open(path)
		return strings.Contains(s.evaluate("document.body.innerText"), text)
	})
	s.says(text)
}
