package browser

import (
	"crypto/ed25519"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/e2e/harness"
	"volant/internal/testkit/sample"
	"volant/wire"
)

var (
	screenshots = flag.String("screenshots", "", "TestEveryPage writes screenshots into this directory")
	onlyPages   = flag.String("pages", "", "TestEveryPage checks only the addresses that match this regular expression")
)

// notPages are the GET routes to which no page links, with the reason.
var notPages = map[string]string{
	"/static/":          "static files",
	"/live":             "an event stream",
	"/live/{run}":       "an event stream",
	"/results/{result}": "the page that answers a form",
	"/oidc/login":       "a redirect",
	"/oidc/callback":    "a redirect",
	"/first/{secret}":   "the same page as /invite/{secret}",
}

// TestEveryPage expects every page, with real runs, to have no serious accessibility finding and no
// layout fault, on a desktop and a phone, light and dark. A new route must be reachable by links.
func TestEveryPage(t *testing.T) {
	harness.SystemTier(t)
	checkEveryPage(t, false)
}

// TestAllViewsOfEveryPage is TestEveryPage with all rules of axe-core in each width and color
// scheme, also on pages that only repeat the markup of others.
func TestAllViewsOfEveryPage(t *testing.T) {
	harness.ReleaseTier(t)
	checkEveryPage(t, true)
}

func checkEveryPage(t *testing.T, exhaustive bool) {
	t.Helper()
	axe := axeSource(t)
	s, fleet := NewFleetSite(t)
	s.exhaustive = exhaustive
	only := regexp.MustCompile(*onlyPages)
	check := func(name string) {
		if only.MatchString(name) {
			s.checkPage(name, axe)
		}
	}

	s.Open("/access")
	s.do(chromedp.SendKeys("form[method=post] input[name=name]", "dee\r"))
	s.says("/invite/")
	invitation := harness.ServerInvitation(s.evaluate(`document.querySelector("input[readonly]").value`))
	check("/access/invitations")

	// The undo below ends the drift, and with it the links to this page.
	s.Open("/hosts/web1")
	s.follow("Remediate on this host…", "Remediate on web1")
	check("/jobs/infra/site/remediate")

	s.Open("/runs/" + s.addUndo(fleet.Failed, true))
	s.says("Would restart or reload on top of that")
	s.says("With an override")
	check("/runs/undo-preview")

	s.addHolds(fleet.Failed)
	s.addEnrolledHost()
	pages, reached := s.crawl(2, "/runs/"+fleet.Failed, "/runs/"+s.addUndo(fleet.Failed, false), "/runs/"+fleet.DriftCheck, s.addPlan(), s.addUpdates(), "/", "/hosts/web1", "/hosts/db1", "/search?q=nginx", s.addRollout(fleet), invitation, "/requests", "/pipelines", "/requests/1")
	for _, path := range append(pages, "/no-such-page") {
		if only.MatchString(path) {
			s.Open(path)
			check(path)
		}
	}
	s.logOut()
	check("/login")
	reached["/login"], reached["/jobs/{project}/{job}/remediate"] = true, true

	s.evaluate(axe + `;document.querySelector("h1").style.color = getComputedStyle(document.querySelector("header")).borderBottomColor`)
	if found := s.await(fmt.Sprintf(axeScript, colorRules)); !strings.Contains(found, "color-contrast") {
		t.Errorf("expected axe-core to find a heading without contrast, got %q", found)
	}

	for _, route := range routesOf(t, http.MethodGet) {
		if !reached[route] && notPages[route] == "" {
			t.Errorf("expected a link to the route %s; add a seed to the crawl, or the route to notPages", route)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.problems {
		t.Error(p)
	}
}

// addPlan adds the record of a plan, and returns the address of its tab. As a check of infra/site, it would replace the drift.
func (s *Site) addPlan() string {
	s.t.Helper()
	hosts := []string{"web1", "web2"}
	lines, _ := sample.Plan(plan.Report{
		Hosts: append(hosts, "db1"), Failures: []plan.Failure{{Hosts: []string{"db1"}, Message: "no route to host", Unreachable: true}},
		Entries: []plan.Entry{
			{Class: plan.ClassChange, Task: plan.Task{Name: "Write nginx.conf", Module: "template", Path: "site.yml:9"}, Hosts: hosts, Diff: "-worker_processes 2;\n+worker_processes 4;\n"},
			{Class: plan.ClassUnevaluated, Task: plan.Task{Name: "Test it", Module: "command", Path: "site.yml:14"}, Hosts: hosts, Args: `{"cmd": "nginx -t"}`},
			{Class: plan.ClassAtApply, Task: plan.Task{Name: "Reload nginx", Module: "service", Path: "site.yml:20", Handler: true}, Hosts: hosts},
		},
	})
	id, err := sample.Write(s.Records, sample.Run{Command: "plan", Job: "infra/deploy", Check: true, Hosts: hosts, Tasks: []sample.Task{{Name: "Write nginx.conf"}}, Lines: lines})
	if err != nil {
		s.t.Fatal(err)
	}
	return "/runs/" + id + "/plan"
}

// addUndo adds the record of an undo or its preview, since the hosts are gone, and returns its ID.
func (s *Site) addUndo(run string, check bool) string {
	s.t.Helper()
	item := wire.UndoItem{Task: "Write nginx.conf", Change: wire.Change{Kind: wire.ChangeFile, Name: "/etc/nginx/nginx.conf"}, Status: wire.UndoRestored}
	restart := wire.UndoItem{Task: "Restart nginx", Change: wire.Change{Kind: wire.ChangeRestart, Name: "nginx"}, Status: wire.UndoRestored}
	migration := wire.UndoItem{Task: "Migrate", Change: wire.Change{Kind: wire.ChangeProgram, Name: "migrate"}, Status: wire.UndoNotReversed}
	commands := []record.UndoneCommand{{Task: "Migrate", Program: "migrate", Text: "/srv/shop/bin/migrate --to 42"}}
	id, err := sample.Write(s.Records, sample.Run{
		Begun: time.Now(), Command: "undo", Check: check, Job: "infra/site", Hosts: []string{"web1", "web2", "web3"}, Tasks: []sample.Task{{Name: "Undo run " + run, On: func(host string) sample.Outcome {
			is := map[string]byte{"web1": record.Failed, "web2": record.Changed, "web3": record.Failed}[host]
			return sample.Outcome{Is: is, File: "/etc/nginx/nginx.conf", Before: "workers 8;\n", After: "workers 4;\n"}
		}}},
		Lines: []record.Line{
			&record.Undone{Run: run, Host: "web1", State: record.HostPartlyUndone, UnknownEffects: true, Items: []wire.UndoItem{item, migration, restart}, Commands: commands},
			sample.LeftAlone(run, "web3"),
			&record.Undone{Run: run, Host: "web2", State: record.HostUndone, Items: []wire.UndoItem{item, restart}},
		},
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return id
}

// addHolds stores a hold of each kind. Their job is not in the project, so no change of its files ends them.
func (s *Site) addHolds(run string) {
	s.t.Helper()
	ctx := s.t.Context()
	s.updateDatabase(func(tx *store.Tx) error {
		undo := model.Hold{Project: "infra", Job: "harden", Hosts: []string{"web1", "web2"}, Run: run, Request: 1, User: "ana", Since: time.Now()}
		lockout := model.Hold{Project: "infra", Job: "harden", Hosts: []string{"db1"}, Run: run, Since: time.Now()}
		return errors.Join(tx.AddHold(ctx, &undo, nil), tx.AddHold(ctx, &lockout, nil))
	})
	s.Open("/#holds")
	s.says("ana started to undo")
	s.Open("/hosts/db1")
	s.says("caused a lockout")
}

// addEnrolledHost stores an enrolled host that is disconnected, so that its pages exist.
func (s *Site) addEnrolledHost() {
	s.t.Helper()
	agent, _, err := ed25519.GenerateKey(nil)
	if err != nil {
		s.t.Fatal(err)
	}
	host := model.EnrolledHost{
		Name: "laptop1", Agent: agent, Groups: []string{"laptops"}, Variables: model.HostVariables{"zone": "a"},
		Address: "192.0.2.7", System: "linux/amd64", Release: "0.5.0", Seen: time.Now(), Enrolled: time.Now(),
	}
	s.updateDatabase(func(tx *store.Tx) error { return tx.AddEnrolledHost(s.t.Context(), host) })
	s.Open("/access/callers")
	s.says("laptop1")
}

// updateDatabase changes the database of the running server.
func (s *Site) updateDatabase(change func(*store.Tx) error) {
	s.t.Helper()
	db, err := store.Open(s.t.Context(), filepath.Join(filepath.Dir(s.Records), "volant.db"))
	if err != nil {
		s.t.Fatal(err)
	}
	err = db.Update(s.t.Context(), change)
	if err = errors.Join(err, db.Close()); err != nil {
		s.t.Fatal(err)
	}
}

// shapes checks the layout of one page of each kind on a small phone, in the dark.
func (s *Site) shapes() {
	s.t.Helper()
	s.look(360, "dark")
	s.Open("/")
	pages, _ := s.crawl(1, "/runs/"+s.runs[len(s.runs)-4], "/hosts/db3", "/")
	pages = slices.DeleteFunc(pages, func(path string) bool { return strings.Contains(path, "?") })
	for _, path := range append(pages, "/search?q=nginx") {
		s.Open(path)
		s.evaluate(allPanelsScript)
		if faults := s.evaluate(layoutScript); faults != "" {
			s.t.Errorf("%s: expected no layout fault, got:\n%s", path, faults)
		}
	}

	// The check finds each kind of fault.
	for style, want := range map[string]string{
		"width: 20px; overflow: hidden; white-space: nowrap": "clipped: h1",
		"margin-left: 340px; white-space: nowrap":            "outside the viewport: h1",
		"position: absolute; top: 10px; left: 16px":          "overlap:",
	} {
		s.evaluate(fmt.Sprintf(`document.querySelector("h1").style.cssText = %q`, style))
		if faults := s.evaluate(layoutScript); !strings.Contains(faults, want) {
			s.t.Errorf("with %q: expected the fault %q, got %q", style, want, faults)
		}
	}
	s.look(1280, "light")
}
