package browser

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"volant/controller/server"
	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/e2e/harness/inprocess"
	"volant/internal/freeport"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

const formJobs = `defaults: {playbook: write.yml, inventory: hosts}
jobs:
  site:
    schedules: [{name: yearly, cron: 0 3 1 1 *, zone: UTC, check: true}]
  launch:
    prompts: {count: {type: number, default: 1}, api_token: {type: secret}, note: {type: textarea}}
  guarded: {approve: leads}
  watched: {playbook: site.yml, watch: true, remediate: true}
  converging: {playbook: site.yml, converge: true}
`

const formSettings = `listen: 127.0.0.1:0
relay: {listen: '%[1]s', address: '%[1]s'}
projects: {infra: {git: %[2]q}}
groups: {leads: [ana, ben]}
notify: {ops: {webhook: {url: "%[3]s/provider/login"}}}
oidc: {issuer: "%[3]s/provider", client_id: volant, groups: {ops: operator}}
`

// formSite is a server with all forms, and two tabs that reach it through a gateway.
type formSite struct {
	*Site
	other   *Site // the second tab
	gateway *gateway
	repo    *gittest.Remote
	direct  string      // the server's own address
	file    string      // that the playbook writes
	ben     http.Client // has the session of an operator
}

func newFormSite(t *testing.T) *formSite {
	t.Helper()
	harness.SystemTier(t)
	program, dir, g := browserProgram(t), t.TempDir(), &gateway{}
	g.Server = httptest.NewUnstartedServer(g)
	s := &formSite{gateway: g, repo: gittest.New(t), file: filepath.Join(t.TempDir(), "motd")}
	s.Site = &Site{t: t, address: "http://" + g.Listener.Addr().String(), Records: filepath.Join(dir, "records")}
	s.commit("first")
	set, err := settings.Parse(dir, fmt.Appendf(nil, formSettings, freeport.Address(t), s.repo.Dir, s.address))
	if err != nil {
		t.Fatal(err)
	}
	served := inprocess.Start(t, server.Options{Dir: dir, Log: slog.New(slog.DiscardHandler), Settings: set, Environ: harness.ServerEnviron(t.TempDir())})
	t.Cleanup(served.Stop)
	s.direct, s.first = served.URL, served.FirstLink
	if g.server, err = url.Parse(served.URL); err != nil {
		t.Fatal(err)
	}
	g.Start()
	t.Cleanup(g.Close)
	s.browse(program)

	tab, closeTab := chromedp.NewContext(s.Ctx)
	t.Cleanup(closeTab)
	s.other = &Site{t: t, address: s.address, Ctx: tab}
	for _, site := range []*Site{s.other, s.Site} { // a phone shows the least of a page
		site.do(chromedp.EmulateViewport(390, 600), command(emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true}))
	}
	return s
}

// commit commits a playbook that writes a text.
func (s *formSite) commit(text string) {
	writeFiles(s.t, s.repo.Dir, map[string]string{
		"hosts":     "web1 ansible_connection=local\n",
		"write.yml": fmt.Sprintf("- hosts: all\n  gather_facts: false\n  tasks:\n    - copy: {dest: %q, content: %s}\n", s.file, text),
	})
	s.repo.Git("add", ".")
	s.repo.Commit(formJobs)
}

// post submits a form as a program does, with the browser's session, and returns the next page.
func (s *formSite) post(path string, form url.Values) string {
	s.t.Helper()
	s.Open("/access/teams")
	return s.await(fmt.Sprintf(`fetch(%q, { method: "POST", body: new URLSearchParams(%q) }).then(r => r.text())`, path, form.Encode()))
}

// invite returns the path of an invitation.
func (s *formSite) invite(name string) string {
	s.t.Helper()
	return harness.ServerInvitation(s.post("/access/invitations", url.Values{"name": {name}, "role": {"operator"}}))
}

// request requests a run as the operator ben, and returns the path of the request.
func (s *formSite) request(job, options string) string {
	s.t.Helper()
	if s.ben.Jar == nil {
		harness.ServerLogin(s.t, &s.ben, s.direct+s.invite("ben"), "ben")
	}
	var q struct{ ID int64 }
	if err := harness.NewServerClient(s.t, &s.ben).Call(s.direct+"/api/v2/jobs/infra/"+job+"/launch", options, &q); err != nil {
		s.t.Fatal(err)
	}
	return fmt.Sprint("/requests/", q.ID)
}

// release runs the job site with a new text, and returns the path of the run.
func (s *formSite) release(text string) string {
	s.t.Helper()
	s.commit(text)
	s.post("/jobs/infra", nil)
	s.reloadUntil("/jobs", s.repo.Git("rev-parse", "HEAD")[:7])
	return s.run("{}")
}

// drift changes the file of the job site by hand, and lets a check find that.
func (s *formSite) drift() {
	s.t.Helper()
	writeFiles(s.t, filepath.Dir(s.file), map[string]string{filepath.Base(s.file): "edited"})
	s.run(`{"check": true}`)
	s.reloadUntil("/hosts/web1", "Drifted")
}

// run runs the job site, and returns the path of the run.
func (s *formSite) run(options string) string {
	s.t.Helper()
	request := s.request("site", options)
	var q struct{ Status string }
	testwait.Until(s.t, "the run to finish", func() bool {
		return harness.NewServerClient(s.t, &s.ben).Call(s.direct+"/api/v2"+request, "", &q) == nil && q.Status == "finished"
	})
	s.Open(request)
	return s.script("location.pathname")
}

// routeOf returns the POST route that handles a path.
func (s *formSite) routeOf(path string) string {
	mux := http.NewServeMux()
	for _, route := range routesOf(s.t, http.MethodPost) {
		mux.Handle("POST "+route, http.NotFoundHandler())
	}
	_, pattern := mux.Handler(httptest.NewRequest(http.MethodPost, path, nil))
	return strings.TrimPrefix(pattern, "POST ")
}
