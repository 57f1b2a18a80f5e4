// Package browser_test looks at the pages of `volant serve` with a real browser.
package browser_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	weblog "github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"volant/controller/server"
	"volant/controller/server/sample"
	"volant/controller/server/settings"
	"volant/e2e/harness"
	"volant/e2e/harness/inprocess"
	"volant/internal/testwait"
)

// programs are names of the browser.
var programs = []string{"chromium", "chromium-browser", "google-chrome", "chrome"}

// site is a server with the history of a fleet, and a browser.
type site struct {
	t       *testing.T
	ctx     context.Context //nolint:containedctx // chromedp keeps the browser in it
	address string
	records string
	runs    []string // the latest last
	first   string   // path of the first administrator's link

	mu       sync.Mutex
	problems []string // errors of scripts, and requests to elsewhere
}

func newSite(t *testing.T) *site {
	t.Helper()
	return newSiteWith(t, 2, func(*settings.Settings) {})
}

// newSiteWith is a site with the history of some days, 0 for none.
func newSiteWith(t *testing.T, days int, change func(*settings.Settings)) *site {
	t.Helper()
	program := browserProgram(t)
	set := settings.Defaults()
	set.Listen = "127.0.0.1:0"
	change(set)
	dir := t.TempDir()
	s := &site{t: t, records: filepath.Join(dir, "records")}
	var err error
	if days > 0 {
		if s.runs, err = sample.History(s.records, time.Now(), days, 1); err != nil {
			t.Fatal(err)
		}
	}
	served := inprocess.Start(t, server.Options{Dir: dir, Log: slog.New(slog.DiscardHandler), Settings: set, Environ: harness.ServerEnviron(t.TempDir())})
	t.Cleanup(served.Stop)
	s.address, s.first = served.URL, served.FirstLink
	s.browse(program)
	return s
}

// browserProgram finds the browser.
func browserProgram(t *testing.T) string {
	t.Helper()
	for _, name := range programs {
		if p, err := exec.LookPath(name); err == nil {
			return p
		}
	}
	t.Skip("there is no Chromium here (Debian: apt-get install chromium)")
	return ""
}

// browse starts the browser.
func (s *site) browse(program string) {
	s.t.Helper()
	t := s.t
	o := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.ExecPath(program), chromedp.Flag("lang", "en-GB"))
	browser, stop := chromedp.NewExecAllocator(context.Background(), o...)
	t.Cleanup(stop)
	browser, end := chromedp.NewContext(browser)
	t.Cleanup(end)
	browser, late := context.WithTimeout(browser, 5*time.Minute)
	t.Cleanup(late)
	s.ctx = browser
	if err := chromedp.Listen(browser, s.heard); err != nil {
		t.Fatal(err)
	}
	s.do(command(weblog.Enable, cdp.Empty{}), command(network.Enable, network.EnableParams{}), command(runtime.Enable, cdp.Empty{}))
}

// command sends the browser a command.
func command[P, R any](c cdp.Command[P, R], params P) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, c, params)
		return err
	})
}

// heard notes what no page may do.
func (s *site) heard(event any) {
	text := ""
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		text = "a script failed: " + e.ExceptionDetails.Text
	case *weblog.EventEntryAdded:
		if e.Entry.Level == "error" && !strings.Contains(e.Entry.Text, "status of 4") { // asked for by a test
			text = "the browser complains: " + e.Entry.Text + " " + e.Entry.URL
		}
	case *network.EventRequestWillBeSent:
		if u := e.Request.URL; !strings.HasPrefix(u, s.address+"/") && !strings.HasPrefix(u, "data:") && !strings.HasPrefix(u, "chrome") {
			text = "a page asks for " + u
		}
	}
	if text != "" {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.problems = append(s.problems, text)
	}
}

func (s *site) do(steps ...chromedp.Action[chromedp.Void]) {
	s.t.Helper()
	if err := chromedp.Do(s.ctx, steps...); err != nil {
		s.t.Fatal(err)
	}
}

// open goes to a path.
func (s *site) open(path string) {
	s.t.Helper()
	s.do(chromedp.Navigate(s.address + path))
}

// says waits until the page has a text.
func (s *site) says(text string) {
	s.t.Helper()
	var body string
	if !testwait.Poll(testwait.Timeout, func() bool {
		// While the browser goes to another page, this fails.
		body, _ = chromedp.Run(s.ctx, chromedp.Evaluate[string]("location.pathname + location.search + '\\n' + document.body.innerText + [...document.querySelectorAll('input[readonly]')].map(i => i.value).join(' ')"))
		return strings.Contains(body, text)
	}) {
		s.t.Fatalf("expected %q on the page:\n%s", text, body)
	}
}

// click clicks on the first link or button with a text, or that begins so.
func (s *site) click(text string) {
	s.t.Helper()
	found, err := chromedp.Run(s.ctx, chromedp.Evaluate[bool](fmt.Sprintf(
		`(() => { const all = [...document.querySelectorAll("a, button, summary")].filter(e => e.checkVisibility()), text = %q
			const e = all.find(e => e.innerText.trim() === text) || all.find(e => e.innerText.trim().startsWith(text)); if (e) e.click(); return Boolean(e) })()`, text)))
	if err != nil || !found {
		s.t.Fatalf("there is nothing to click on with %q: %v", text, err)
	}
}

// login makes the first account.
func (s *site) login() {
	s.t.Helper()
	const password = harness.ServerPassword
	s.open(s.first)
	s.do(chromedp.SendKeys("input[name=name]", "ana"), chromedp.SendKeys("input[name=password]", password), chromedp.SendKeys("input[name=again]", password))
	s.click("Save and log in")
	s.says("Fleet")
}

// look says how the pages are shown: on a phone, or dark.
func (s *site) look(width int64, scheme string) {
	s.t.Helper()
	s.do(chromedp.EmulateViewport(width, 900), command(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	}))
}

// TestPages is a morning with the pages: the first login, a live run, a failed run to its
// cause, a search, and how pages look.
func TestPages(t *testing.T) {
	s := newSite(t)
	s.look(1280, "light")
	s.login()
	s.says("The replica is 4 hours behind") // the whole history is there

	// From a failed run to its cause in three clicks.
	s.click("Runs")
	s.says("3 of 75 hosts not done")
	s.click("infra/postgres.yml")
	s.says("What went wrong")
	s.click("Cause")
	s.says("The replica is 4 hours behind its primary.")
	s.says("db7")

	// The search has the focus after a stroke of the key "/".
	focus, err := chromedp.Run(s.ctx, chromedp.Evaluate[string](`document.body.dispatchEvent(new KeyboardEvent("keydown", { key: "/", bubbles: true })), document.activeElement.name`))
	if err != nil || focus != "q" {
		t.Errorf("after / the focus is on %q: %v", focus, err)
	}
	s.do(chromedp.KeyEvent("free space\r"))
	s.says("base : Upgrade packages")

	s.watch()
	s.behind()
	s.shapes()
	s.plain()

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.problems {
		t.Error(p)
	}
}

// watch looks at a run while it goes on: its page follows without being loaded again.
func (s *site) watch() {
	s.t.Helper()
	run, err := sample.Begin(s.records, sample.Run{Playbook: "slow.yml", Hosts: sample.Names("web", 50), Tasks: []sample.Task{{Name: "First step"}, {Name: "Second step"}, {Name: "Third step"}}})
	if err != nil {
		s.t.Fatal(err)
	}
	run.Step()
	s.open("/")
	s.says("Running now")
	s.click("Watch")
	s.says("First step")
	if _, err := chromedp.Run(s.ctx, chromedp.Evaluate[bool]("window.here = true")); err != nil {
		s.t.Fatal(err)
	}
	run.Step()
	s.says("Second step")
	for run.Step() {
	}
	if err := run.End(); err != nil {
		s.t.Fatal(err)
	}
	s.says("50 hosts ok")
	if same, err := chromedp.Run(s.ctx, chromedp.Evaluate[bool]("window.here === true")); err != nil || !same {
		s.t.Errorf("the page was loaded again: %v", err)
	}
}

// behind looks at a run through a proxy that holds events back: the page asks for them.
func (s *site) behind() {
	s.t.Helper()
	to, err := url.Parse(s.address)
	if err != nil {
		s.t.Fatal(err)
	}
	through := httputil.NewSingleHostReverseProxy(to)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/live") && !r.URL.Query().Has("poll") {
			<-r.Context().Done()
			return
		}
		through.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	s.mu.Lock()
	direct := s.address
	s.address = proxy.URL
	s.mu.Unlock()
	run, err := sample.Begin(s.records, sample.Run{Playbook: "proxied.yml", Hosts: sample.Names("web", 50), Tasks: []sample.Task{{Name: "First step"}, {Name: "Second step"}}})
	if err != nil {
		s.t.Fatal(err)
	}
	run.Step()
	s.open("/runs/" + run.ID())
	s.says("First step")
	run.Step()
	s.says("Second step")
	if err := run.End(); err != nil {
		s.t.Fatal(err)
	}
	s.says("50 hosts ok")
	s.do(chromedp.Navigate("about:blank")) // nothing asks the proxy any more
	s.mu.Lock()
	defer s.mu.Unlock()
	s.address = direct
}

// shapes looks at each page on a phone and in the dark.
func (s *site) shapes() {
	s.t.Helper()
	patch := s.runs[len(s.runs)-4]
	paths := []string{"/", "/runs", "/runs/" + patch, "/runs/" + patch + "/tasks/5", "/runs/" + patch + "/hosts/db3", "/hosts", "/hosts/db3", "/search?q=nginx", "/account", "/access", "/access/log"}
	for _, path := range paths {
		s.look(360, "dark")
		s.open(path)
		wide, err := chromedp.Run(s.ctx, chromedp.Evaluate[int]("document.scrollingElement.scrollWidth"))
		if err != nil || wide > 360 {
			s.t.Errorf("%s is %d wide on a phone of 360: %v", path, wide, err)
		}
		back, err := chromedp.Run(s.ctx, chromedp.Evaluate[string]("getComputedStyle(document.body).backgroundColor"))
		if err != nil || back != "rgb(21, 23, 26)" {
			s.t.Errorf("%s in the dark has the background %s: %v", path, back, err)
		}
		// What people who do not see the page need.
		missing, err := chromedp.Run(s.ctx, chromedp.Evaluate[string](`[...document.querySelectorAll("input:not([type=hidden]), select, textarea, button")]
			.filter(e => !(e.labels && e.labels.length) && !e.getAttribute("aria-label") && !e.textContent.trim()).map(e => e.outerHTML).join("\n")`))
		if err != nil || missing != "" {
			s.t.Errorf("%s has fields without a name: %s, %v", path, missing, err)
		}
		if heads, err := chromedp.Run(s.ctx, chromedp.Evaluate[int](`document.querySelectorAll("h1").length`)); err != nil || heads != 1 {
			s.t.Errorf("%s has %d main headings: %v", path, heads, err)
		}
	}
	s.look(1280, "light")
}

// plain looks at pages without scripts.
func (s *site) plain() {
	s.t.Helper()
	s.do(command(emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true}))
	for path, text := range map[string]string{"/": "Needs a look", "/runs": "infra/patch.yml", "/hosts/db3": "Last result of each playbook"} {
		s.open(path)
		body, err := chromedp.Run(s.ctx, chromedp.Text("main"))
		if err != nil || !strings.Contains(body, text) {
			s.t.Errorf("%s without scripts: %v, %s", path, err, body)
		}
	}
	s.do(command(emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{}))
}
