// Package ui serves the web interface. Pages are rendered as HTML on the server, and need scripts
// only for live updates.
//
// Texts of hosts and users are never trusted: html/template escapes them, and the few
// places that make HTML themselves (draw.go) write numbers and fixed names alone.
//
// Package auth identifies the caller before a handler runs. The handlers call the same services as
// package api (see dispatch.Services). The status of hosts comes from runindex, runs in progress
// from live, and their logs from runlog.
package ui

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"io/fs"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/relay"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/damage"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/dispatch"
	"volant/controller/server/work/live"
	"volant/controller/server/work/notify"
	"volant/controller/server/work/scheduler"
)

//go:embed templates static
var files embed.FS

// Options are what pages need.
type Options struct {
	History   *runindex.History
	Live      *live.Watcher
	Services  *dispatch.Services
	Scheduler *scheduler.Scheduler
	Notifier  *notify.Notifier // nil without notifications
	Access    *auth.Access     // nil for pages without logins
	Relay     *relay.Relay     // nil without a relay
	Log       *slog.Logger

	Reload func() model.ReloadStatus // nil: the settings are never reloaded
}

// Pages serves all pages.
type Pages struct{ *renderer }

// renderer writes pages, with the navigation and the banners that all of them have.
type renderer struct {
	o         Options
	templates map[string]pageTemplate
	static    map[string]asset // by path, and by name
}

// pageTemplate reads the template of a page at its first use. Each has a copy of all shared parts.
type pageTemplate func() (*template.Template, error)

// New reads the layout and the shared parts of the pages.
func New(o Options) (*Pages, error) {
	p := &renderer{o: o, templates: map[string]pageTemplate{}, static: map[string]asset{}}
	hashed, err := p.loadAssets()
	if err != nil {
		return nil, err
	}
	funcs := functions()
	funcs["commitOf"] = func(project, hash string) model.Commit {
		return commitOf(context.Background(), o.Services.Projects, project, hash)
	}
	funcs["static"] = func(name string) string { return hashed[name] }
	layout, err := template.New("").Funcs(funcs).ParseFS(files, "templates/layout.html", "templates/*parts.html")
	if err != nil {
		return nil, fmt.Errorf("reading the templates of pages: %w", err)
	}
	all, err := fs.Glob(files, "templates/*.html")
	if err != nil {
		return nil, err
	}
	for _, f := range all {
		name := strings.TrimSuffix(path.Base(f), ".html")
		if name == "layout" || strings.HasSuffix(name, "parts") {
			continue
		}
		p.templates[name] = sync.OnceValues(func() (*template.Template, error) {
			t, err := layout.Clone()
			if err != nil {
				return nil, err
			}
			return t.ParseFS(files, f)
		})
	}
	return &Pages{p}, nil
}

// Page is what a template is given.
type Page struct {
	Title   string
	Section string // of the navigation, such as fleet, runs, admin or account
	Tab     string // within the section admin
	Admin   []adminTab
	// Live is the URL of the page's change events, or "" for a static page.
	Live      string
	Version   uint64 // of what it shows, where there is a Live
	Person    *model.User
	Query     string             // what was searched for
	Late      string             // for how long schedules have waited, "" while they are followed
	Outage    bool               // the database does not answer
	Reload    model.ReloadStatus // for administrators
	Approvals int                // the requests that the reader may approve
	Data      any
}

// partOnly is the header of requests for only the main part of a page, which scripts swap in.
const partOnly = "Volant-Part"

// Render writes a page.
func (p *renderer) Render(w http.ResponseWriter, r *http.Request, status int, name string, page *Page) {
	page.Person = auth.From(r.Context())
	page.Admin = p.adminTabs(page.Person)
	if r.Method == http.MethodPost { // an update would fetch another page from this address
		page.Live = ""
	}
	if page.Person != nil {
		if late := p.scheduleDelay(); late > scheduler.MaxDelay {
			page.Late = took(late)
		}
	}
	if _, down := p.o.History.Down(); page.Person != nil && !down && status < http.StatusInternalServerError {
		waiting, _ := p.o.Services.Reviews.AwaitingUser(r.Context()) // the page is of use without the count
		page.Approvals = len(waiting)
		w.Header().Set("Volant-Approvals", strconv.Itoa(page.Approvals)) // for live updates
	}
	if p.o.Reload != nil && isAdmin(r.Context()) {
		page.Reload = p.o.Reload()
	}
	body, err := p.execute(name, page, r.Header.Get(partOnly) != "")
	if err != nil {
		p.o.Log.Error("Rendering a page failed", "page", name, "error", err)
		http.Error(w, "The page could not be rendered. See the server log for details.", http.StatusInternalServerError)
		return
	}
	write(w, status, body)
}

func (p *renderer) scheduleDelay() time.Duration {
	return max(p.o.Services.Queue.Late(), p.o.Scheduler.Delay())
}

func (p *renderer) execute(name string, page *Page, part bool) ([]byte, error) {
	load := p.templates[name]
	if load == nil {
		return nil, fmt.Errorf("there is no page %q", name)
	}
	t, err := load()
	if err != nil {
		return nil, fmt.Errorf("reading the template of the page %q: %w", name, err)
	}
	_, page.Outage = p.o.History.Down()
	from := "layout"
	if part {
		from = "part"
	}
	var b bytes.Buffer
	err = t.ExecuteTemplate(&b, from, page)
	return bytes.Map(visible, b.Bytes()), err
}

// visible replaces bidirectional control characters, because names and messages come from hosts.
func visible(r rune) rune {
	if r < 0x80 && r >= ' ' || r == '\n' || r == '\t' || r == '\r' {
		return r
	}
	if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
		return '?'
	}
	return r
}

func write(w http.ResponseWriter, status int, body []byte) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write(withSubmissionKeys(body)) // the client disconnected
}

// Error writes an error page. err is logged if it is a server error, and shown to the reader otherwise.
func (p *renderer) Error(w http.ResponseWriter, r *http.Request, status int, err error) {
	if r.Context().Err() != nil { // the client disconnected
		return
	}
	if _, down := p.o.History.Down(); status >= http.StatusInternalServerError && (down || errors.Is(err, store.ErrUnavailable)) {
		p.outage(w, r)
		return
	}
	text := map[int]string{http.StatusNotFound: errNoPage.Error(), http.StatusForbidden: errRole.Error()}[status]
	switch {
	case status >= http.StatusInternalServerError:
		p.o.Log.Error("A request for a page failed", "path", r.URL.Path, "error", err)
		text = "The server could not complete the request. See the server log for details."
		if code, message := damage.Explain(err); message != "" {
			status, text = code, message
		}
	case err != nil:
		text = err.Error()
	}
	p.refuse(w, r, status, errorPage(cmp.Or(errorTitles[status], http.StatusText(status)), text), err)
}

// refuse answers with an error page. The script that submitted a form gets only the text and the
// field of the cause, and shows them in the form.
func (p *renderer) refuse(w http.ResponseWriter, r *http.Request, status int, page *Page, cause error) {
	if a, ok := w.(*answer); ok {
		a.refused = true
	}
	if r.Header.Get(byScript) == "" {
		p.Render(w, r, status, "error", page)
		return
	}
	if at, ok := errors.AsType[*model.FieldError](cause); ok {
		w.Header().Set("Volant-Field", url.PathEscape(at.Field))
	}
	text, _ := page.Data.(errorText) // as errorPage has set it
	auth.Problem(w, status, strings.Map(visible, text.Text))
}

var errorTitles = map[int]string{
	http.StatusBadRequest:            "Invalid request",
	http.StatusUnprocessableEntity:   "Invalid request",
	http.StatusInternalServerError:   "Server error",
	http.StatusForbidden:             "Access denied",
	http.StatusNotFound:              "Not found",
	http.StatusRequestEntityTooLarge: "Request too large",
}

type errorText struct{ Title, Text string }

func errorPage(title, text string) *Page {
	return &Page{Title: title, Data: errorText{title, text}}
}

// outage answers for a page that needs the database. The page reloads when the database is back.
func (p *renderer) outage(w http.ResponseWriter, r *http.Request) {
	page := errorPage("Database unavailable", "This page requires the database. Try again when it is available.")
	if r.Method == http.MethodGet && auth.From(r.Context()) != nil {
		page.Live = "/live"
		page.Version, _ = p.o.History.Changes.Value()
	}
	w.Header().Set("Volant-Outage", "database") // the script shows this error, and no other
	p.refuse(w, r, http.StatusServiceUnavailable, page, nil)
}
