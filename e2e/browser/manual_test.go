package browser

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// firstResults is a script that returns the links of the first three pages that a search found.
const firstResults = `[...document.querySelectorAll(".md-search-result__item")].slice(0, 3)
	.flatMap(item => [...item.querySelectorAll("a")].filter(a => a.checkVisibility()).map(a => a.href))`

// TestManualSearchLeadsToAnswers opens the site as files, as `volant manual` does. For each
// question, one of the first results must have the answer. The site must load nothing else.
func TestManualSearchLeadsToAnswers(t *testing.T) {
	testneed.SystemTier(t)
	dir := filepath.Join(t.TempDir(), "html")
	build := exec.CommandContext(t.Context(), filepath.Join(harness.Root(t), "scripts/site.sh"), "build", dir)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("expected the site to build: %v\n%s", err, out)
	}
	s := &Site{t: t, address: "file://" + dir}
	s.browse(browserProgram(t))
	s.look(1400, "light")

	for _, c := range []struct{ words, answer string }{
		{"install package", "apt install"},
		{"uninstall agent", "volant agent uninstall"},
		{"undo a run", "volant undo last"},
		{"firewall ports", "UDP"},
		{"vault password", "--vault-password-file"},
		{"dynamic inventory", "works unchanged"},
		{"add a user", "Admin > Users"},
		{"backup server", "volant serve backup"},
		{"security updates reboot", "patch_security_only"},
		{"web login password", "first administrator"},
		{"email on failure", "smtp:"},
		{"undo disk space", "14 days"},
		{"migrate from AWX", "volant serve convert"},
	} {
		if links := s.searchManual(c.words); !s.anySays(links, c.answer) {
			t.Errorf("%s: expected %q on one of the pages %q", c.words, c.answer, links)
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, problem := range s.problems {
		isSearchWorker := strings.HasPrefix(problem, "a page asks for blob:")
		if !isSearchWorker {
			t.Errorf("expected no script errors and no other requests, but %s", problem)
		}
	}
}

// searchManual enters words in the search field and returns the links of the first results.
func (s *Site) searchManual(words string) []string {
	s.t.Helper()
	s.Open("/index.html?q=" + strings.ReplaceAll(words, " ", "+"))

	var links []string
	testwait.Until(s.t, "results for "+words, func() bool {
		links, _ = chromedp.Run(s.Ctx, chromedp.Evaluate[[]string](firstResults))
		return len(links) > 0
	})
	return links
}

// anySays reports whether one of the linked pages has a text.
func (s *Site) anySays(links []string, text string) bool {
	s.t.Helper()
	for _, link := range links {
		s.Open(strings.TrimPrefix(link, s.address))
		body, err := chromedp.Run(s.Ctx, chromedp.Evaluate[string](`document.querySelector("article").innerText`))
		if err != nil {
			s.t.Fatal(err)
		}
		if strings.Contains(body, text) {
			return true
		}
	}
	return false
}
