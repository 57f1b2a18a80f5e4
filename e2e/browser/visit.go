package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"volant/e2e/harness"
)

// Visit starts a browser for a server that is running, and logs in as a user of the harness.
func Visit(t *testing.T, address, user string) *Site {
	t.Helper()
	s := &Site{t: t, address: address}
	s.browse(browserProgram(t))
	s.Open("/login")
	s.do(chromedp.SendKeys("input[name=name]", user), chromedp.SetValue("input[name=password]", harness.ServerPassword))
	s.click("Log in")
	s.says("Fleet")
	return s
}

// Expect opens a path, which must show some texts and a link whose address ends with link.
func (s *Site) Expect(path, link string, texts ...string) {
	s.t.Helper()
	s.Open(path)
	for _, text := range texts {
		s.says(text)
	}
	script := fmt.Sprintf(`[...document.querySelectorAll("a")].some(a => String(a.href).endsWith(%q) && a.checkVisibility())`, link)
	if found, err := chromedp.Run(s.Ctx, chromedp.Evaluate[bool](script)); !found {
		s.t.Errorf("expected a visible link to %s on %s (%v)", link, path, err)
	}
}

// Follow clicks the link or the button with a label, and waits until the page shows a text.
func (s *Site) Follow(label, text string) {
	s.t.Helper()
	s.click(label)
	s.says(text)
}

// Choose selects a radio button.
func (s *Site) Choose(name, value string) {
	s.t.Helper()
	s.do(chromedp.Click(fmt.Sprintf("input[name=%s][value=%s]", name, value)))
}
