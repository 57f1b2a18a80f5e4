// Package browser tests the pages of `volant serve` with a real browser.
package browser

import (
	"context"
	"fmt"
	"log/slog"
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
	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/e2e/harness/inprocess"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/testwait"
)

// Site is a server with the history of a fleet, and a browser.
type Site struct {
	t       *testing.T
	Ctx     context.Context //nolint:containedctx // chromedp keeps the browser in it
	address string
	Records string
	runs    []string // the latest last
	first   string   // path of the first administrator's link

	exhaustive bool            // see checkPage
	audited    map[string]bool // the kinds of elements that axe-core has checked

	mu       sync.Mutex
	problems []string // errors of scripts, and requests to elsewhere
}

// NewSite starts a site with the history of two days.
func NewSite(t *testing.T) *Site {
	t.Helper()
	return newSiteWith(t, 2, func(*settings.Settings) {})
}

// newSiteWith is a site with the history of some days, 0 for none.
func newSiteWith(t *testing.T, days int, change func(*settings.Settings)) *Site {
	t.Helper()
	return newSiteIn(t, t.TempDir(), days, change)
}

// newSiteIn is newSiteWith for a data directory that may already have records.
func newSiteIn(t *testing.T, dir string, days int, change func(*settings.Settings)) *Site {
	t.Helper()
	program := browserProgram(t)
	set := settings.Defaults()
	set.Listen = "127.0.0.1:0"
	change(set)
	s := &Site{t: t, Records: filepath.Join(dir, "records")}
	var err error
	if days > 0 {
		if s.runs, err = sample.History(s.Records, time.Now(), days, 1); err != nil {
			t.Fatal(err)
		}
	}
	served := inprocess.Start(t, server.Options{Dir: dir, Log: slog.New(slog.DiscardHandler), Settings: set, Environ: harness.ServerEnviron(t.TempDir())})
	t.Cleanup(served.Stop)
	s.address, s.first = served.URL, served.FirstLink
	s.browse(program)
	return s
}

// browse starts the browser.
func (s *Site) browse(program string) {
	s.t.Helper()
	t := s.t
	browser, stop := chromedp.NewExecAllocator(context.Background(), browserOptions(t, program)...)
	t.Cleanup(stop)
	browser, end := chromedp.NewContext(browser)
	t.Cleanup(end)
	if deadline, ok := t.Deadline(); ok { // a fixed limit would depend on the machine's load
		var late context.CancelFunc
		browser, late = context.WithDeadline(browser, deadline.Add(-10*time.Second))
		t.Cleanup(late)
	}
	s.Ctx = browser
	s.startWithoutNetlink()
	if err := chromedp.Listen(browser, s.recordProblem); err != nil {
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

// recordProblem records browser events that no page may cause, such as script errors.
func (s *Site) recordProblem(event any) {
	text := ""
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		text = "a script failed: " + e.ExceptionDetails.Text
		if thrown := e.ExceptionDetails.Exception; thrown != nil {
			text += " " + thrown.Description
		}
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

func (s *Site) do(steps ...chromedp.Action[chromedp.Void]) {
	s.t.Helper()
	if err := chromedp.Do(s.Ctx, steps...); err != nil {
		s.t.Fatal(err)
	}
}

// Open goes to a path.
func (s *Site) Open(path string) {
	s.t.Helper()
	if strings.Contains(path, "#") { // or the open page might only scroll
		s.do(chromedp.Navigate("about:blank"))
	}
	s.do(chromedp.Navigate(s.address + path))
}

// says waits until the page has a text.
func (s *Site) says(text string) {
	s.t.Helper()
	var body string
	if !testwait.Poll(testwait.Timeout, func() bool {
		// While the browser goes to another page, this fails.
		body, _ = chromedp.Run(s.Ctx, chromedp.Evaluate[string]("location.pathname + location.search + '\\n' + document.body.innerText + [...document.querySelectorAll('input[readonly]')].map(i => i.value).join(' ')"))
		return strings.Contains(body, text)
	}) {
		s.t.Fatalf("expected %q on the page:\n%s", text, body)
	}
}

// click clicks on the first link or button whose text is or begins with text.
func (s *Site) click(text string) {
	s.t.Helper()
	found, err := chromedp.Run(s.Ctx, chromedp.Evaluate[bool](fmt.Sprintf(
		`(() => { const all = [...document.querySelectorAll("a, button, summary")].filter(e => e instanceof HTMLElement && e.checkVisibility()), text = %q
			const e = all.find(e => e.innerText.trim() === text) || all.find(e => e.innerText.trim().startsWith(text)); if (e) e.click(); return Boolean(e) })()`, text)))
	if err != nil || !found {
		s.t.Fatalf("there is nothing to click on with %q: %v", text, err)
	}
}

// Login makes the first account.
func (s *Site) Login() {
	s.t.Helper()
	const password = harness.ServerPassword
	s.Open(s.first)
	s.do(chromedp.SendKeys("input[name=name]", "ana"), chromedp.SetValue("input[name=password]", password), chromedp.SetValue("input[name=again]", password))
	s.click("Save and log in")
	s.says("Fleet")
}

// look sets the width of the window and the color scheme.
func (s *Site) look(width int64, scheme string) {
	s.t.Helper()
	s.do(chromedp.EmulateViewport(width, 900), command(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	}))
}
