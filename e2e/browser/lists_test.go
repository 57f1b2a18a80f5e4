package browser

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/testwait"
)

// follow clicks on a link or button and waits for the next page to have a text.
func (s *Site) follow(text, then string) {
	s.t.Helper()
	s.evaluate("String(window.previous = true)")
	s.click(text)
	testwait.Until(s.t, "the next page", func() bool {
		loaded, _ := chromedp.Run(s.Ctx, chromedp.Evaluate[bool](`!window.previous && document.readyState === "complete"`)) // it fails during navigation
		return loaded
	})
	s.says(then)
}

func (s *Site) expectNoProblems() {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.problems {
		s.t.Error(p)
	}
}

// TestHostsArePagedSortedAndSelected goes from a job's inventory through the list of hosts to runs on some of them.
func TestHostsArePagedSortedAndSelected(t *testing.T) {
	harness.SystemTier(t)
	project := t.TempDir()
	writeFiles(t, project, map[string]string{
		"site.yml":   "- hosts: all\n  gather_facts: false\n  tasks:\n    - debug: {msg: hello}\n",
		"hosts":      "[web]\nweb[1:120]\n[db]\ndb1\n[all:vars]\nansible_connection=local\n",
		"volant.yml": "jobs:\n  site: {playbook: site.yml, inventory: hosts}\n  web: {playbook: site.yml, inventory: hosts, limit: web}\n",
	})
	s := serve(t, fmt.Sprintf("projects: {infra: {path: %q}}\n", project))
	s.look(1400, "light")
	s.Login()
	s.Open("/jobs/infra/site")
	s.do(chromedp.SendKeys("input[name=reason]", "First rollout"))
	s.click("Inventory")
	s.says("121 hosts in 2 groups") // without a reload, which would empty the field
	s.click("Overview")
	s.says("Preview")
	s.follow("Run", "Succeeded")
	s.reloadUntil("/runs", "121 hosts")
	s.says("First rollout")

	s.reloadUntil("/hosts", "1 to 100 of 121")
	s.follow("Next", "101 to 121 of 121")
	s.shows("#hosts tbody tr:last-child .name", "web120")
	s.follow("Host", "1 to 100 of 121")
	s.shows("#hosts th[aria-sort=descending], #hosts tbody tr:first-child .name", "Host", "web120")

	s.do(chromedp.SetValue("select[name=job]", "infra/web"))
	s.click("Run on selected hosts")
	s.says("No hosts are selected")
	s.Open("/hosts")
	s.do(chromedp.SetValue("select[name=job]", "infra/web"), chromedp.Click("input[value=db1]"), chromedp.Click("input[value=web2]"))
	s.follow("Run on selected hosts", "The run skips 1 host outside the job's inventory or limit: db1.")
	s.follow("Run on 2 hosts", "Succeeded")
	s.Open(s.evaluate("location.pathname") + "/text")
	if text := s.evaluate("document.body.innerText"); strings.Count(text, "ok=1") != 1 || !strings.Contains(text, "web2 ") {
		t.Errorf("expected a run on web2 alone, got:\n%s", text)
	}

	s.Open("/hosts?sort=-name")
	s.do(chromedp.SendKeys("input[name=text]", "web11"))
	s.follow("Filter", "1 to 11 of 11")
	s.shows("#hosts tbody tr:first-child .name", "web119")
	s.do(chromedp.SetValue("select[name=job]", "infra/site"), chromedp.Click("#select-page"))
	if checked := s.collect("input[name=host]:checked", "e.value"); len(checked) != 11 {
		t.Errorf("expected the 11 hosts of the page to be selected, got %q", checked)
	}
	s.follow("Run on all 11 matching", "11 selected hosts")
	s.follow("Preview", "Succeeded")
	s.reloadUntil("/runs?check=yes", "11 hosts")
	s.expectNoProblems()
}

func TestListsShowRealRuns(t *testing.T) {
	s, fleet := NewFleetSite(t)
	runs := func() []string { return s.collect(`#runs .name a[href^="/runs/"]`, `e.pathname.split("/").pop()`) }
	s.Open("/runs")
	for _, text := range []string{"scheduled drift check", "Prepare for the sale", "Raise worker limits and install git-backup"} {
		s.says(text)
	}
	if want := []string{fleet.Unreachable, fleet.Failed, fleet.CleanCheck, fleet.Converged, fleet.First}; !slices.Equal(runs(), want) {
		t.Errorf("expected the runs %q, got %q", want, runs())
	}
	if got := s.collect("#runs .name a", "e.pathname")[0]; got != fmt.Sprint("/requests/", fleet.Pending) {
		t.Errorf("expected the request that awaits approval before the runs, got %s", got)
	}
	s.follow("Show all runs", "Prepare for the sale")
	s.follow("Started", "Prepare for the sale")
	if got := runs(); got[0] != fleet.First || got[len(got)-1] != fleet.DriftCheck {
		t.Errorf("expected the runs from %s to the drift check %s, got %q", fleet.First, fleet.DriftCheck, got)
	}
	s.Open("/hosts")
	s.follow("Status", "In sync")
	s.shows("#hosts .state", "Failed", "Drifted", "Unreachable", "In sync")
	s.Open("/jobs?status=never")
	s.shows("#jobs .name b", "deploy")
	s.Open("/jobs/infra/site")
	s.shows("#inventory td.name", "db1", "web1", "web2", "web3")
	s.expectNoProblems()
}

// TestLongListsOpenInASecond measures lists of 10,000 hosts, jobs and runs in the browser.
func TestLongListsOpenInASecond(t *testing.T) {
	harness.ReleaseTier(t)
	const n = 10_000
	project, hosts := t.TempDir(), sample.Names("web", n)
	var jobs strings.Builder
	for i := range n {
		fmt.Fprintf(&jobs, "  job%d: {playbook: site.yml, inventory: hosts, description: Job number %[1]d, schedules: [{cron: 0 3 29 2 *, zone: UTC}]}\n", i)
	}
	writeFiles(t, project, map[string]string{"site.yml": "- hosts: all\n", "hosts": fmt.Sprintf("[web]\nweb[1:%d]\n", n), "volant.yml": "jobs:\n" + jobs.String()})
	dir, started := t.TempDir(), time.Now()
	for i := range n {
		r := sample.Run{Job: fmt.Sprint("infra/job", i), Begun: time.Now().Add(time.Duration(i-n) * time.Minute), Hosts: hosts[i : i+1], Tasks: []sample.Task{{Name: "Install"}}}
		if i == 0 {
			r.Hosts = hosts
		}
		// A run replaces the groups that its hosts have in its inventory, so every record lists them.
		r.Inventory, r.Groups = fmt.Sprint("hosts", i), map[string][]string{"web": r.Hosts}
		if _, err := sample.Write(filepath.Join(dir, "records"), r); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("records written after %v", time.Since(started).Round(time.Second))
	s := newSiteIn(t, dir, 0, func(set *settings.Settings) { set.Projects = map[string]settings.Project{"infra": {Path: project}} })
	testwait.Within(t, 10*time.Minute, "all runs to be indexed", func() bool {
		answer, err := http.Get(s.address + "/metrics") //nolint:noctx // the test's own server
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close() //nolint:errcheck // only read
		text, err := io.ReadAll(answer.Body)
		return err == nil && strings.Contains(string(text), fmt.Sprintf(`volant_server_runs{state="ok"} %d`, n))
	})
	t.Logf("runs indexed after %v", time.Since(started).Round(time.Second))
	s.Login()
	texts := map[string]string{"/": "9,994 more", "/search?q=web": "Show all matching hosts", "/search?q=job": "Only the first 200", "/search?q=install": "Only the first 200"}
	texts["/runs"], texts["/runs?text=job"], texts["/runs?sort=-duration&page=100"] = "of more than 1000", "of more than 1000", "4951 to 5000"
	for _, path := range []string{
		"/", "/search?q=web", "/search?q=job", "/search?q=install",
		"/hosts", "/hosts?sort=-last_seen&page=50", "/hosts?state=ok", "/hosts?text=web&group=web&state=ok&sort=-status",
		"/jobs", "/jobs?sort=-last_run&page=100", "/jobs?text=number&status=succeeded",
		"/runs", "/runs?sort=-duration&page=100", "/runs?text=job", "/jobs/infra/job0#tab-inventory",
	} {
		s.reloadUntil(path, cmp.Or(texts[path], fmt.Sprint(" of ", n))) // statuses are cached briefly
		var all []float64
		for range 7 {
			s.Open(path)
			took, err := chromedp.Run(s.Ctx, chromedp.Evaluate[float64]("performance.getEntriesByType('navigation')[0].loadEventEnd"))
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, took)
		}
		slices.Sort(all)
		median := all[len(all)/2]
		t.Logf("%-40s median %4.0f ms, slowest %4.0f ms", path, median, slices.Max(all))
		if limit := harness.LatencyLimit(time.Second); median <= 0 || median >= float64(limit.Milliseconds()) {
			t.Errorf("expected %s to load in under %v, got %.0f ms", path, limit, median)
		}
	}
}
