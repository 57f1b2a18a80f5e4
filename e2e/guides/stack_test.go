package guides

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/promtest"
	"volant/internal/wait"
)

// publicRoles are those of testdata/stack and of goodRollouts.
var publicRoles = strings.Fields(`geerlingguy.apache,4.2.1 geerlingguy.firewall,2.8.0 geerlingguy.haproxy,1.3.3
	geerlingguy.memcached,2.2.0 geerlingguy.nginx,3.3.1 geerlingguy.php,6.2.1 geerlingguy.postfix,2.1.0
	geerlingguy.postgresql,4.3.0 geerlingguy.redis,2.1.0 geerlingguy.security,3.0.2`)

// newRolesSite returns a server with systemd hosts, whose project can use publicRoles.
func newRolesSite(t *testing.T, hosts ...string) *site {
	t.Helper()
	harness.ReleaseTier(t)
	root := harness.Root(t)
	roles, collections := filepath.Join(root, ".cache/stack/roles"), filepath.Join(root, ".cache/stack/collections")
	if out, err := exec.CommandContext(t.Context(), filepath.Join(root, "bench/roles.sh"), append([]string{roles}, publicRoles...)...).CombinedOutput(); err != nil {
		t.Skipf("the public roles cannot be fetched: %s", out)
	}
	harness.Must(t, nil, filepath.Join(root, "scripts/collections.sh"), harness.Reference(t), collections, "community/general", "community/postgresql")

	s := newSite(t, newShop(t, "systemd", hosts...))
	s.patience = 10 * time.Minute
	s.write("ansible.cfg", fmt.Sprintf("[defaults]\ninterpreter_python = auto_silent\nroles_path = %s\ncollections_path = %s\n", roles, collections))
	s.must("volant adhoc -i inventory all -b -m apt -a update_cache=true")
	return s
}

// serveProject makes the current directory the git project shop.
func (s *site) serveProject() {
	s.t.Helper()
	s.createRepository()
	s.merge("server.yml", `projects: {shop: {git: "git@git.example.com:ops/shop.git", ref: main}}`)
	s.must("volant serve secret set deploy --projects shop < " + filepath.Join(s.lab.Dir, "keys", "id"))
}

// addressOf returns the address of a host of the inventory.
func (s *site) addressOf(host string) string {
	s.t.Helper()
	inventory, err := os.ReadFile(filepath.Join(s.dir, "inventory"))
	s.check(err)
	return regexp.MustCompile(`(?m)^` + host + ` ansible_host=(\S+)`).FindStringSubmatch(string(inventory))[1]
}

// newStack returns a site whose shop has a balancer, two application hosts and a database.
func newStack(t *testing.T) *site {
	t.Helper()
	s := newRolesSite(t, "lb1", "app1", "app2", "db1")
	s.check(os.CopyFS(s.dir, os.DirFS("testdata/stack")))
	s.must("volant playbook -i inventory site.yml")
	s.write("volant.yml", "defaults: {inventory: inventory, ssh_key: deploy}\njobs: {site: {playbook: site.yml}}\n")
	s.serveProject()

	config := "global: {scrape_interval: 1s}\nscrape_configs:\n  - job_name: shop\n    static_configs:\n"
	for _, host := range []string{"app1", "app2"} {
		config += fmt.Sprintf("      - {targets: ['%s:80'], labels: {instance: %s}}\n", s.addressOf(host), host)
	}
	prometheus := promtest.New(t, config, "")
	prometheus.Start()
	s.alias("prometheus.example.com:9090", prometheus.Address)
	return s
}

// customers send ten requests a second through the balancer.
type customers struct {
	mu       sync.Mutex
	sent     int
	failures []error
}

func startCustomers(t *testing.T, url string) *customers {
	c := &customers{}
	web := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	var client sync.WaitGroup
	client.Go(func() { // ends with the test's context
		for wait.Sleep(t.Context(), 100*time.Millisecond) {
			err := get(t.Context(), web, url)
			c.mu.Lock()
			c.sent++
			if err != nil {
				c.failures = append(c.failures, fmt.Errorf("at %s: %w", time.Now().Format(time.TimeOnly), err))
			}
			c.mu.Unlock()
		}
	})
	t.Cleanup(client.Wait)
	return c
}

func get(ctx context.Context, web *http.Client, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := web.Do(req)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = errors.New(resp.Status)
	}
	return errors.Join(err, resp.Body.Close())
}

// expectServed fails unless all requests since the last call have succeeded.
func (c *customers) expectServed(t *testing.T, during string) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	t.Logf("%s: %d of %d requests failed", during, len(c.failures), c.sent)
	if c.sent == 0 || len(c.failures) > 0 {
		t.Errorf("%s: expected requests and no failure, got %v", during, c.failures[:min(len(c.failures), 5)])
	}
	c.sent, c.failures = 0, nil
}
