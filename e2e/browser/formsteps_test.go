package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/chromedp/chromedp"
)

// formCase is a form, with what a user enters.
type formCase struct {
	route   string        // as the server registers it
	page    func() string // prepares what the form needs, and returns the address of its page
	form    string        // its selector, if it is not the first of the page that posts to route
	values  entries
	wrong   entries // one field with a value that the server refuses
	sends   string  // a part of the request, which tells the button that Enter presses
	then    string  // a text of the page that follows
	session sessionUse
}

// entries are the values of fields, by name. That of a checkbox is the one to tick.
type entries map[string]string

// sessionUse is what a form has to do with the session.
type sessionUse int

const (
	needsSession sessionUse = iota
	beginsSession
	endsSession
)

// formScript defines form, field and button for an expression.
const formScript = `(() => {
	const form = %s, values = %s
	const field = name => [...form.elements].find(e => e.name === name && e.type !== "hidden" && (!tickable(e) || e.value === values[name]))
	const button = () => [...form.elements].find(e => e.type === "submit")
	const has = name => tickable(field(name)) ? field(name).checked : field(name).value === values[name]
	const inView = e => { const box = e.getBoundingClientRect(); return e.checkVisibility() && box.top >= 0 && box.bottom <= innerHeight }
	return %s
})()`

// on returns an expression about the form with some of its values.
func (c formCase) on(values entries, expression string) string {
	form := fmt.Sprintf("document.querySelector(%q)", c.form)
	if c.form == "" {
		form = fmt.Sprintf(`[...document.forms].find(f => f.method === "post" &&
			new RegExp("^" + %q.replace(/{\w+}/g, "[^/]+") + "$").test(new URL(f.getAttribute("action") || location, location).pathname))`, c.route)
	}
	text, _ := json.Marshal(values) // strings always encode
	return fmt.Sprintf(formScript, form, text, expression)
}

// fill waits for the form, brings it into view and enters values.
func (s *Site) fill(c formCase, values entries) {
	s.t.Helper()
	s.holds("the form", c.on(nil, "form"))
	s.script(c.on(values, `[form.closest("details")?.setAttribute("open", ""), Object.keys(values || {}).map(name => {
		Object.assign(field(name), tickable(field(name)) ? { checked: true } : { value: values[name] })
		field(name).dispatchEvent(new Event("input", { bubbles: true }))
	})]`))
}

// keeps expects the form to have its values. After a page load, it must have no secret.
func (s *Site) keeps(c formCase, after string, loaded bool) {
	s.t.Helper()
	s.holds("the values to stay after "+after, c.on(c.values, fmt.Sprintf(`!window.previous && Object.keys(values || {}).every(name =>
		%t && field(name).matches("[type=password], [autocomplete=off]") ? !field(name).value && !JSON.stringify(sessionStorage).includes(values[name]) : has(name))`, loaded)))
}

// leave runs a script that loads a page, and waits for that.
func (s *Site) leave(script string) {
	s.t.Helper()
	s.script("(window.previous = true, setTimeout(() => " + script + "))")
	s.holds("another page", `!window.previous && location.protocol !== "chrome-error:"`)
}

// pressEnter presses Enter in the last text field of the form, or on its button.
func (s *Site) pressEnter(c formCase) {
	s.t.Helper()
	s.holds("the focus in the form", c.on(nil, `(e => (e.focus(), document.activeElement === e))(
		[...form.elements].findLast(e => e.matches("input:not([type=hidden], [type=checkbox], [type=radio])")) || button())`))
	s.do(chromedp.KeyEvent("\r"))
}

// takeThrough takes a form through all that people do to it.
func (s *formSite) takeThrough(c formCase) {
	page := c.page()
	s.gateway.takePosts()
	s.Open(page)
	s.fill(c, c.values)
	if c.session == needsSession {
		s.interrupt(c)
	}
	s.makeMistake(c)

	s.other.Open(page)
	s.other.fill(c, c.values)
	s.submitOverBadNetwork(c)

	s.leave("location.reload()")
	s.says(c.then)
	s.leave("history.back()")
	if posts := s.gateway.takePosts(); len(posts) > 0 {
		s.t.Errorf("expected a reload and Back to submit nothing, got %+v", posts)
	}

	// The page of the second tab is out of date. Its form works, or says why it does not.
	s.other.script(c.on(nil, "(window.previous = true, button().click())"))
	s.other.holds("an answer in the second tab", `!window.previous || document.querySelector(".refusal")?.checkVisibility()`)
	if posts := s.gateway.takePosts(); len(posts) != 1 || posts[0].status >= http.StatusInternalServerError {
		s.t.Errorf("expected the second tab to get one answer that is no server error, got %+v", posts)
	}
}

// interrupt expects the values to survive a live update, a reload, Back and the end of the session.
func (s *formSite) interrupt(c formCase) {
	if len(c.values) > 0 {
		s.await(`(main.dataset.live ? refresh() : Promise.resolve()).then(String)`)
		s.keeps(c, "a live update", false)
		s.leave("location.reload()")
		s.keeps(c, "a reload", true)
		s.leave(`location.assign("/access/teams")`)
		s.leave("history.back()")
		s.keeps(c, "Back", true)
		s.fill(c, c.values)
	}

	s.gateway.loggedOut.Store(true)
	s.leave(c.on(nil, "button().click()"))
	s.says("Log in")
	s.gateway.loggedOut.Store(false)
	s.leave("location.reload()") // a user who is logged in continues from the login page
	s.keeps(c, "a login", true)
	s.holds("a note in view that the form was not submitted", c.on(nil, `inView(form.querySelector(".refusal"))`))
	s.fill(c, c.values)
}

// makeMistake expects an error at its field, in view and with the focus, and all values to stay.
func (s *formSite) makeMistake(c formCase) {
	for name := range c.wrong {
		s.fill(c, c.wrong)
		s.script(c.on(nil, "(scrollTo(0, 0), button().click())"))
		s.holds("an error at the field "+name, c.on(c.wrong, fmt.Sprintf(`(e => e.ariaInvalid && document.activeElement === e && has(e.name) &&
			inView(e) && inView(document.getElementById(e.getAttribute("aria-errormessage"))))(field(%q))`, name)))
		s.fill(c, entries{name: c.values[name]})
		s.keeps(c, "an error", false)
	}
}

// submitOverBadNetwork submits the form with Enter and loses the answer. Then it double-clicks on a
// slow network, which must get the answer to the first attempt.
func (s *formSite) submitOverBadNetwork(c formCase) {
	g := s.gateway
	g.takePosts()
	g.lossy.Store(true)
	s.script(`document.querySelector(".refusal")?.remove()`)
	s.pressEnter(c)
	s.holds("a note in view that there was no answer", c.on(nil, `inView(form.querySelector(".refusal"))`))
	g.lossy.Store(false)
	s.keeps(c, "a lost answer", false)

	g.slow.Lock()
	busy, err := chromedp.Run(s.Ctx, chromedp.Evaluate[string](c.on(nil, "(window.previous = true, button().click(), button().click(), String(form.ariaBusy))")))
	g.slow.Unlock()
	if busy != "true" {
		s.t.Errorf("expected the form to show that it is busy (%v)", err)
	}
	s.holds("the next page", "!window.previous")
	s.says(c.then)

	posts := g.takePosts()
	if len(posts) != 2 || posts[0].status != http.StatusNoContent || (c.session != endsSession && posts[0] != posts[1]) {
		s.t.Fatalf("expected Enter and the double click to send the same and to get the same answer, got %+v", posts)
	}
	if route := s.routeOf(posts[0].path); route != c.route || !strings.Contains(posts[0].body, c.sends) {
		s.t.Errorf("expected a request to %s with %q, got one to %s: %s", c.route, c.sends, route, posts[0].body)
	}
}
