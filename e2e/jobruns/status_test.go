package jobruns_test

import (
	"fmt"
	"net/url"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
)

// statusSite is a server whose job site writes one file for each local host.
type statusSite struct {
	*fixture
	repository *gittest.Remote
	root       string
}

// newStatusSite runs the job on the host a. ahead moves the server's clock.
func newStatusSite(t *testing.T, keys, content string, files map[string]string, ahead *atomic.Int64) statusSite {
	harness.SystemTier(t)
	t.Parallel()
	s := statusSite{bareFixture(t), gittest.New(t), t.TempDir()}
	files["volant.yml"] = fmt.Sprintf("jobs: {site: {playbook: site.yml, inventory: hosts, vars: {root: %q}, %s}}\n", s.root, keys)
	files["site.yml"] = fmt.Sprintf("- {hosts: all, gather_facts: false, tasks: [{name: Write, copy: {content: %q, dest: '{{ root }}/{{ inventory_hostname }}'}}]}\n", content)
	files["hosts"] = "a ansible_connection=local\n"
	commitFiles(t, s.repository, files)
	s.with = func(set *settings.Settings) {
		set.Projects = map[string]settings.Project{"infra": {Git: s.repository.Dir}}
	}
	s.now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	s.start()
	t.Cleanup(func() { s.stop() })
	s.says("/jobs", "/jobs/infra/site")
	s.run(map[string]any{})
	s.has("a", "in_sync")
	return s
}

func (s statusSite) run(options map[string]any) {
	s.t.Helper()
	at, text := s.api("ana", "/api/v2/jobs/infra/site/launch", options)
	if at == "" {
		s.t.Fatal(text)
	}
	s.until(at, "")
}

func (s statusSite) has(host, status string) {
	s.t.Helper()
	s.says("/api/v2/hosts/"+host, `{"job":"infra/site","status":"`+status+`"`)
}

func TestHostThatACommitAddsShowsItsDriftBeforeTheRelease(t *testing.T) {
	s := newStatusSite(t, "converge: true", "managed", map[string]string{}, new(atomic.Int64))
	s.says("/api/v2/convergence?host=a", `"converged"`)
	commit := commitFiles(t, s.repository, map[string]string{"hosts": "a ansible_connection=local\nb ansible_connection=local\n"})
	s.post("ana", "/jobs/infra", url.Values{})
	s.says("/jobs", commit[:7])
	s.run(map[string]any{"limit": "b"})

	write(t, filepath.Join(s.root, "b"), "edited")
	s.run(map[string]any{"check": true})
	s.has("b", "drifted")

	s.run(map[string]any{})
	s.has("b", "in_sync")
	s.says("/api/v2/convergence?host=b", `"converged"`)
}

const storeLookup = `from ansible.plugins.lookup import LookupBase

class LookupModule(LookupBase):
    def run(self, terms, variables=None, **kwargs):
        with open(terms[0]) as f:
            return [f.read()]
`

func TestRotationBehindALookupIsFoundAfterADay(t *testing.T) {
	stored, ahead := filepath.Join(t.TempDir(), "stored"), new(atomic.Int64)
	write(t, stored, "the first value")
	files := map[string]string{"lookup_plugins/team_secret.py": storeLookup}
	s := newStatusSite(t, "", "{{ lookup('team_secret', '"+stored+"') }}", files, ahead)

	write(t, stored, "the second value")
	ahead.Store(int64(25 * time.Hour))
	s.has("a", "unknown")
	s.says("/hosts/a", "the lookup team_secret")

	ahead.Store(0) // a run has the real clock
	s.run(map[string]any{"check": true})
	s.has("a", "drifted")
}
