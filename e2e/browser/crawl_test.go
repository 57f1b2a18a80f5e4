package browser

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"volant/e2e/harness"
)

// routesOf returns the patterns of the pages for a method, from their source.
func routesOf(t *testing.T, method string) (routes []string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(harness.Root(t), "controller", "server", "web", "ui", "*.go")) // the pattern is valid
	route := regexp.MustCompile(`\.Handle(?:Func)?\("` + method + ` ([^"]*)"`)
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range route.FindAllSubmatch(source, -1) {
			routes = append(routes, string(m[1]))
		}
	}
	return routes
}

// await evaluates a script that returns a promise of a string.
func (s *Site) await(script string) string {
	s.t.Helper()
	text, err := chromedp.Run(s.Ctx, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
	if err != nil {
		s.t.Fatal(err)
	}
	return text
}

// crawl follows links from the seeds. It returns up to perRoute pages of each route, and one more
// for each set of query parameters; and the routes that it reached. Every link that it follows must work.
func (s *Site) crawl(perRoute int, seeds ...string) (pages []string, reached map[string]bool) {
	s.t.Helper()
	mux := http.NewServeMux()
	for _, route := range routesOf(s.t, http.MethodGet) {
		mux.Handle(route, http.NotFoundHandler())
	}
	reached = map[string]bool{}
	seen, counts := map[string]bool{}, map[string]int{}
	for queue := seeds; len(queue) > 0; queue = queue[1:] {
		u, err := url.Parse(queue[0])
		if err != nil {
			s.t.Fatal(err)
		}
		_, route := mux.Handler(&http.Request{Method: http.MethodGet, URL: u})
		query := u.Query()
		kind, limit := route+"?"+strings.Join(slices.Sorted(maps.Keys(query)), "&"), 1
		if len(query) == 0 {
			limit = perRoute
		}
		path := u.RequestURI()
		if route == "" || seen[path] || counts[kind] >= limit || strings.Contains(kind, "sort") || len(query) > 2 && counts[route] > 0 {
			continue
		}
		seen[path], reached[route] = true, true
		counts[kind]++
		counts[route]++
		links, html := s.links(path)
		if html {
			pages, queue = append(pages, path), append(queue, links...)
		}
	}
	return pages, reached
}

// links fetches an address with the browser's session, and returns the links of a page to the same server.
func (s *Site) links(path string) (links []string, html bool) {
	s.t.Helper()
	address, _ := json.Marshal(s.address + path) // a string
	var page struct {
		Status int
		HTML   bool
		Links  []string
	}
	text := s.await(`fetch(` + string(address) + `).then(async r => {
		const html = r.headers.get("Content-Type").startsWith("text/html")
		const page = new DOMParser().parseFromString(await r.text().then(text => html ? text : ""), "text/html")
		const links = [...page.querySelectorAll("a[href]")].map(a => new URL(a.getAttribute("href"), r.url))
		return JSON.stringify({ status: r.status, html, links: links.filter(u => u.origin === location.origin).map(u => u.pathname + u.search) })
	})`)
	if err := json.Unmarshal([]byte(text), &page); err != nil {
		s.t.Fatal(err)
	}
	if page.Status != http.StatusOK {
		s.t.Errorf("%s: expected status 200, got %d", path, page.Status)
	}
	return page.Links, page.HTML
}
