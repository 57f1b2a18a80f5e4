package ui

import (
	"net/http"

	"volant/controller/server/model"
)

// adminTab is one of the Admin pages.
type adminTab struct{ Name, Path string }

// adminTabs returns the Admin pages that this server has and the user may open.
func (p *renderer) adminTabs(u *model.User) (tabs []adminTab) {
	if u == nil {
		return nil
	}
	add := func(shown bool, name, path string) {
		if shown {
			tabs = append(tabs, adminTab{name, path})
		}
	}
	admin, viewer := p.o.Access != nil && u.Role.May(model.Administrator), u.Role.May(model.Viewer)
	add(admin, "Users", "/access")
	add(admin, "Teams", "/access/teams")
	add(admin, "Tokens", "/access/tokens")
	add(admin, "Audit log", "/access/log")
	add(admin && p.o.Relay != nil, "Enrolled hosts", "/access/callers")
	add(viewer, "Servers", "/servers")
	add(viewer && p.o.Notifier != nil, "Notifications", "/notices")
	return tabs
}

// adminPage returns the Admin page of a tab.
func adminPage(tab string, data any) *Page {
	return &Page{Title: tab, Section: "admin", Tab: tab, Data: data}
}

// listOn returns a list of the page at path, which may also be the response to a form with
// another path. anchor is the id of the list's heading, or "".
func listOn(r *http.Request, path, prefix, hint, anchor string) *List {
	l := newList(r, prefix, hint)
	l.path, l.Anchor = path, anchor
	delete(l.query, "done") // the message is shown once
	return l
}
