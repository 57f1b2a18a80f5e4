package harness

import (
	"iter"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"volant/internal/testkit/testwait"
)

// Tab is a browser tab without scripts. It finds links and buttons by their labels, and sends the
// fields that a page shows, so a test need not know routes or hidden fields.
type Tab struct {
	ServerResponse

	client *ServerClient
	main   *html.Node
}

// Open loads a page in a new tab.
func (c *ServerClient) Open(target string) *Tab {
	c.t.Helper()
	tab := &Tab{client: c}
	tab.show(c.Get(target))
	return tab
}

func (tab *Tab) show(r ServerResponse) {
	t := tab.client.t
	t.Helper()
	document, err := html.Parse(strings.NewReader(r.Body))
	if err != nil {
		t.Fatalf("parsing %s: %v", r.URL, err)
	}
	tab.ServerResponse, tab.main = r, document
	for main := range elements(document, "main") {
		tab.main = main
	}
}

// Text returns the words of the page without its header, separated by single spaces.
func (tab *Tab) Text() string { return textOf(tab.main) }

// State returns the status next to the page's heading, or "".
func (tab *Tab) State() string {
	for title := range elements(tab.main, "div") {
		if !hasClass(title, "title") {
			continue
		}
		for n := range title.Descendants() {
			if hasClass(n, "state") {
				return textOf(n)
			}
		}
	}
	return ""
}

// Expect fails the test unless the page has every text.
func (tab *Tab) Expect(texts ...string) *Tab {
	tab.client.t.Helper()
	if !tab.has(texts) {
		tab.fail("the texts", texts...)
	}
	return tab
}

// ExpectNo fails the test if the page has the text.
func (tab *Tab) ExpectNo(text string) *Tab {
	tab.client.t.Helper()
	if tab.has([]string{text}) {
		tab.fail("no text", text)
	}
	return tab
}

// Await reloads the page until it has every text.
func (tab *Tab) Await(texts ...string) *Tab {
	tab.client.t.Helper()
	if !tab.reloadUntil(func() bool { return tab.has(texts) }) {
		tab.fail("the texts", texts...)
	}
	return tab
}

// AwaitState reloads the page until it has a status next to its heading.
func (tab *Tab) AwaitState(state string) *Tab {
	tab.client.t.Helper()
	if !tab.reloadUntil(func() bool { return tab.State() == state }) {
		tab.fail("the status", state)
	}
	return tab
}

func (tab *Tab) reloadUntil(done func() bool) bool {
	return done() || testwait.Poll(Patience*testwait.Timeout, func() bool {
		tab.show(tab.client.Get(tab.URL.String()))
		return done()
	})
}

func (tab *Tab) has(texts []string) bool {
	page := tab.Text()
	return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(page, text) })
}

func (tab *Tab) fail(kind string, wanted ...string) {
	t := tab.client.t
	t.Helper()
	t.Fatalf("expected %s %q on %s, got status %d:\n%s", kind, wanted, tab.URL, tab.Status, tab.Text())
}

// Offers reports whether the page has a button with the label.
func (tab *Tab) Offers(label string) bool { return tab.find("button", label) != nil }

// Follow opens the link with the label.
func (tab *Tab) Follow(label string) *Tab {
	tab.client.t.Helper()
	link := tab.find("a", label)
	if link == nil {
		tab.fail("the link", label)
	}
	tab.show(tab.client.Get(tab.resolve(attribute(link, "href")).String()))
	return tab
}

// find returns the first element with the label. Without one, it returns the first whose label
// starts with these words, as "Run on 2 hosts" starts with "Run". Otherwise it returns nil.
func (tab *Tab) find(tag, label string) (found *html.Node) {
	for n := range elements(tab.main, tag) {
		text := strings.TrimSuffix(textOf(n), "…")
		switch {
		case hasAttribute(n, "disabled"):
		case text == label:
			return n
		case found == nil && strings.HasPrefix(text, label+" "):
			found = n
		}
	}
	return found
}

func (tab *Tab) resolve(reference string) *url.URL {
	t := tab.client.t
	t.Helper()
	target, err := tab.URL.Parse(reference)
	if err != nil {
		t.Fatalf("%s has an invalid address: %v", tab.URL, err)
	}
	return target
}

// elements returns the elements below root that have one of the tags.
func elements(root *html.Node, tags ...string) iter.Seq[*html.Node] {
	return func(yield func(*html.Node) bool) {
		for n := range root.Descendants() {
			if n.Type == html.ElementNode && slices.Contains(tags, n.Data) && !yield(n) {
				return
			}
		}
	}
}

func textOf(root *html.Node) string {
	var text strings.Builder
	for n := range root.Descendants() {
		switch {
		case n.Type == html.TextNode:
			text.WriteString(n.Data)
		case !slices.Contains([]string{"a", "b", "code"}, n.Data):
			text.WriteString(" ")
		}
	}
	return strings.Join(strings.Fields(text.String()), " ")
}

func attribute(n *html.Node, name string) string {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

func hasAttribute(n *html.Node, name string) bool {
	return slices.ContainsFunc(n.Attr, func(a html.Attribute) bool { return a.Key == name })
}

func hasClass(n *html.Node, class string) bool {
	return slices.Contains(strings.Fields(attribute(n, "class")), class)
}
