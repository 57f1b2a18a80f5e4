package rollouts

import (
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

const nginxPlaybook = `- hosts: all
  gather_facts: false
  become: true
  tasks:
    - name: Configure the site
      template: {src: app.j2, dest: /etc/nginx/conf.d/app.conf, mode: "0644"}
      notify: Reload nginx
  handlers:
    - name: Reload nginx
      service: {name: nginx, state: reloaded}
`

// services returns the addresses of systemd hosts, and a function that says what one serves on port 8080.
func services(l *harness.Lab) (addresses map[string]string, fetch func(host string) string) {
	addresses = map[string]string{}
	for _, m := range regexp.MustCompile(`(\S+) ansible_host=(\S+)`).FindAllStringSubmatch(read(l.T, l.Inventory()), -1) {
		addresses[m[1]] = m[2]
	}
	web := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	return addresses, func(host string) string {
		resp, err := web.Get("http://" + addresses[host] + ":8080/")
		if err != nil {
			return "error"
		}
		defer resp.Body.Close() //nolint:errcheck // only read
		body, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != http.StatusOK {
			return "error"
		}
		return string(body)
	}
}

func TestNginx(t *testing.T) {
	harness.ReleaseTier(t)
	l := harness.NewLab(t, "systemd", "3")
	serving := func(text string) string { return "server { listen 8080; return 200 " + text + "; }\n" }
	l.File("app.j2", serving("v1"))
	out, code := l.Playbook(`- hosts: all
  gather_facts: false
  become: true
  tasks:
    - apt: {name: nginx, update_cache: true, install_recommends: false}
    - service: {name: nginx, state: started}
` + nginxPlaybook)
	l.Want(out, code, 0)
	addresses, fetch := services(l)
	s := newSite(l, map[string]string{"volant.yml": jobs("3s"), "site.yml": nginxPlaybook}, map[string]string{"h3": addresses["h3"]}, fetch)
	s.startPrometheus()
	// A write changes the file's inode or change time, and a reload replaces the workers.
	state := func(host string) string {
		return l.MustExec(host, "stat -c '%i %z' /etc/nginx/conf.d/app.conf; cat /proc/$(cat /run/nginx.pid)/task/*/children")
	}
	before := map[string]string{}
	for _, host := range hosts {
		before[host] = state(host)
	}

	// The status is 200, so the baseline passes, and only the probe of Prometheus sees the error.
	p := s.expectUndone(serving("error"), "v1")
	for _, host := range hosts {
		if touched := state(host) != before[host]; touched != slices.Contains(p.Stages[0].Hosts, host) {
			t.Errorf("expected only the canary to be touched; %s: %t", host, touched)
		}
	}

	p, _ = s.await(s.rollOut(serving("v2")), model.PipelineSucceeded)
	s.expectServed(p, "v2", "v2")

	s.prometheus.Stop()
	s.expectPause(serving("v3"), "v2", "v3")
}

// TestFailedGateUndoesTheCanary is TestNginx on process hosts that have no agent yet. The probe reads a file.
func TestFailedGateUndoesTheCanary(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "process", "3")
	root := filepath.Join(l.Home, "hosts")
	for _, host := range hosts {
		l.File("hosts/"+host, "v1")
	}
	pins := func() (found bool) {
		_ = filepath.WalkDir(l.Dir, func(path string, _ fs.DirEntry, _ error) error { // files come and go
			found = found || filepath.Ext(path) == ".rollout"
			return nil
		})
		return found
	}
	var pinned atomic.Bool
	s := newSite(l, map[string]string{
		"volant.yml":  jobs("1s"),
		"ansible.cfg": "[volant]\nundo_tracked = " + root + "\n",
		"site.yml":    "- hosts: all\n  gather_facts: false\n  tasks:\n    - template: {src: app.j2, dest: '" + root + "/{{ inventory_hostname }}'}\n",
	}, nil, func(host string) string {
		if !pinned.Load() && pins() { // a gate waits for a probe
			pinned.Store(true)
		}
		text, err := os.ReadFile(filepath.Join(root, host))
		if err != nil {
			return "error"
		}
		return string(text)
	})
	s.expectPause("v2", "v1", "v2")
	s.expectUndone("error", "v2")
	if !pinned.Load() {
		t.Error("expected the hosts to protect the undo data of the open rollouts")
	}
	testwait.Until(t, "the server to release the undo data", func() bool { return !pins() })
}
